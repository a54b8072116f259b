#include "sim/check/safety/applied.h"

#include <fmt/format.h>

#include <algorithm>

#include "sim/world/answers.h"

namespace vesper::sim {

void AppliedChecker::begin_with(LogPosition last, const kv::StateMachine& machine) {
  settled_ = last.index;
  snapshots_[last.index] = {.term = last.term, .state_hash = machine.state_hash()};
  sessions_.begin_with(machine.sessions());
}

void AppliedChecker::on_recovered(const node::NodeView& view, std::uint64_t life,
                                  const raft::Log* log) {
  applied_by_[view.id.value()] = view.applied;
  if (view.applied > Index()) {
    match_snapshot(view, {log->term_at(view.applied), view.applied}, view.state_hash);
  }
  if (life != 1 || log == nullptr) return;
  for (Index index = log->first_index(); index <= log->last_index(); index = index.next()) {
    const auto put = kv::decode_put(log->at(index).payload());
    if (!put.ok()) continue;
    const ByteView value = log->at(index).payload().subspan(put.value().value_offset);
    puts_.add(name_of(put.value().key, value));
  }
}

void AppliedChecker::on_restored(const node::NodeView& view, LogPosition last,
                                 std::uint64_t state_hash) {
  if (last.index <= applied_by_[view.id.value()]) {
    violations_.blame({view.id, last.index}, "snapshot",
                      " goes back from entry {} to a snapshot up to entry {}",
                      applied_by_[view.id.value()].value(), last.index.value());
  }
  applied_by_[view.id.value()] = last.index;
  altered_.on_restored(view.id);
  match_snapshot(view, last, state_hash);
}

void AppliedChecker::match_snapshot(const node::NodeView& view, LogPosition last,
                                    std::uint64_t state_hash) {
  const Applied* const applied = applied_at(last.index);
  const bool is_known = applied != nullptr;
  // If the entry has no hash, the next one that has shows a wrong snapshot.
  const bool fits =
      is_known && (applied->state_hash ? applied->state_hash == state_hash : !altered_.any());
  if (fits && applied->term == last.term) {
    return on_snapshot(last.index);
  }
  if (is_known && altered_.any()) return altered_.on_inherited(view.id);
  if (last.index <= applied_again_) return;
  violations_.blame({view.id, last.index}, "snapshot",
                    " restores a snapshot up to entry {} of term {}, {}", last.index.value(),
                    last.term.value(),
                    is_known                ? "but the entries give another state"
                    : last.index > settled_ ? "but no node has applied that entry"
                                            : "but all nodes have newer snapshots");
}

void AppliedChecker::on_applied(const node::NodeView& view, const raft::Entry& entry,
                                const node::Applied& applied) {
  Index& last = applied_by_[view.id.value()];
  if (entry.index() != last.next()) {
    violations_.blame({view.id, entry.index()}, "state-machine-safety",
                      " applies entry {} after entry {}", entry.index().value(), last.value());
    return;
  }
  last = entry.index();
  // The node applies a settled entry again. Its state is checked from the first unsettled entry on.
  if (entry.index() <= settled_) {
    applied_again_ = std::max(applied_again_, entry.index());
    return;
  }
  if (entry.index() > this->last()) {
    applied_.push_back({entry.term(), entry.checksum(), {}, applied.verdict});
    if (!altered_.is_altered(view.id)) applied_.back().state_hash = applied.state_hash;
    if (entry.kind() == raft::EntryKind::kCommand) on_first_applied(view, entry, applied.verdict);
    return;
  }
  marks_.hit("checked: entry applied again");
  Applied& first = applied_[entry.index().value() - settled_.value() - 1];
  const bool is_altered = altered_.is_altered(view.id);
  if (!first.state_hash && !is_altered) first.state_hash = applied.state_hash;
  const bool has_same_state =
      is_altered || !applied.state_hash || first.state_hash == applied.state_hash;
  if (first.term == entry.term() && first.checksum == entry.checksum() && has_same_state &&
      first.verdict == applied.verdict) {
    return;
  }
  violations_.blame({view.id, entry.index()}, "state-machine-safety",
                    " applies entry {} of term {} where another node applied {} of term {}{}",
                    entry.index().value(), entry.term().value(), entry.index().value(),
                    first.term.value(),
                    first.checksum == entry.checksum() ? ": the states differ" : "");
}

void AppliedChecker::on_first_applied(const node::NodeView& view, const raft::Entry& entry,
                                      kv::Verdict verdict) {
  if (!are_puts_unique_ || kv::is_check_point(entry.payload())) return;
  if (kv::is_call(entry.payload())) return;  // see calls.h
  if (kv::raises_to(entry.payload()) || kv::decode_lease_checkpoint(entry.payload())) return;
  const auto owner = kv::registers(entry.payload());
  if (!owner) return on_first_put(view, entry, verdict);
  sessions_.on_opened(entry.index(), *owner);
  if (++registrations_applied_ <= registrations_asked_) return;
  violations_.blame({view.id, entry.index()}, "only-client-commands",
                    " applies entry {}, a registration, but clients asked only for {}",
                    entry.index().value(), registrations_asked_);
}

void AppliedChecker::on_first_put(const node::NodeView& view, const raft::Entry& entry,
                                  kv::Verdict verdict) {
  const auto command = kv::decode_put(entry.payload());
  Put* put = nullptr;
  std::uint64_t name = 0;
  if (command.ok()) {
    name = name_of(command.value().key, entry.payload().subspan(command.value().value_offset));
    put = puts_.find(name);
  }
  if (put == nullptr || put->once != command.value().once) {
    violations_.blame({view.id, entry.index()}, "only-client-commands",
                      " applies entry {}, which no client sent", entry.index().value());
    return;
  }
  if (verdict == kv::Verdict::kDenied || verdict == kv::Verdict::kStopped) return;  // see calls.h
  if (put->once) sessions_.on_judged(entry.index(), *put->once, name, verdict);
  if (verdict != kv::Verdict::kApplied) return;
  put->is_applied = true;
  if (put->is_rejected) {
    violations_.report("rejected-write",
                       fmt::format("n{} applies entry {}, a put, but its client was told that it "
                                   "will never take effect",
                                   view.id.value(), entry.index().value()),
                       {.nodes = {view.id},
                        .entries = {entry.index()},
                        .witnesses = {{entry.index(), "is rejected, but takes effect"}}});
  }
}

void AppliedChecker::on_invoke(const Operation& operation) {
  if (operations_.empty()) first_open_ = operation.id.value();
  VESPER_CHECK(operation.id.value() == first_open_ + operations_.size());
  Open& open = operations_.emplace_back();
  if (operation.kind != OperationKind::kPut || !are_puts_unique_) return;
  open.name = name_of(as_bytes(operation.key), as_bytes(operation.value));
  puts_.add(open.name).once = operation.once;
}

AppliedChecker::Open& AppliedChecker::operation(OperationId id) {
  VESPER_CHECK(id.value() >= first_open_ && id.value() < first_open_ + operations_.size());
  return operations_[id.value() - first_open_];
}

void AppliedChecker::reject(OperationId id, Put& put) {
  put.is_rejected = true;
  if (!put.is_applied) return;
  violations_.report("rejected-write",
                     fmt::format("operation {} was told that its put will never take effect, but "
                                 "it is applied",
                                 id.value()),
                     {.operations = {id}});
}

void AppliedChecker::on_answer(OperationId id, const node::Answer& answer) {
  Open& open = operation(id);
  open.is_over = true;
  if (open.name == 0) return;
  Put& put = puts_.add(open.name);
  if (std::holds_alternative<node::PutDone>(answer)) {
    if (put.is_applied) return;
    violations_.report("lost-write",
                       fmt::format("operation {} was successful, but no node has "
                                   "applied its put",
                                   id.value()),
                       {.operations = {id}});
  } else if (const auto* refused = std::get_if<node::PutRefused>(&answer)) {
    sessions_.on_told(id, refused->verdict);
    if (!may_take_effect(answer)) reject(id, put);
  } else if (is_done(answer) || std::holds_alternative<node::Impossible>(answer)) {
    violations_.report(
        "lost-write",
        fmt::format("operation {}, a put, got the answer to another kind of request", id.value()),
        {.operations = {id}});
  } else if (!may_take_effect(answer)) {
    reject(id, put);
  }
}

// --- Settled history ---

const AppliedChecker::Applied* AppliedChecker::applied_at(Index index) const {
  if (index > last()) return nullptr;
  if (index > settled_) return &applied_[index.value() - settled_.value() - 1];
  const auto found = snapshots_.find(index);
  return found == snapshots_.end() ? nullptr : &found->second;
}

// Never discarded: a node that loses data may return to an old snapshot.
void AppliedChecker::on_snapshot(Index last) {
  if (const Applied* applied = applied_at(last)) snapshots_.emplace(last, *applied);
}

void AppliedChecker::on_try_end(OperationId id, Index newest) {
  --operation(id).tries;
  while (!operations_.empty() && operations_.front().is_over && operations_.front().tries == 0) {
    if (operations_.front().name != 0) past_.push_back({operations_.front().name, newest});
    operations_.pop_front();
    ++first_open_;
  }
}

void AppliedChecker::settle(Index to, Index newest) {
  for (; settled_ < std::min(to, last()); settled_ = settled_.next()) applied_.pop_front();
  for (; !shown_.empty() && std::max(shown_.front().newest, awaited_) <= to; shown_.pop_front()) {
    forget(shown_.front().name);
  }
  for (; !past_.empty() && past_.front().newest < to; past_.pop_front()) {
    shown_.push_back({past_.front().name, newest});
  }
}

void AppliedChecker::forget(std::uint64_t name) {
  const Put* const put = puts_.find(name);
  if (put == nullptr) return;
  if (put->once) sessions_.forget(*put->once);
  puts_.erase(name);
}

}  // namespace vesper::sim
