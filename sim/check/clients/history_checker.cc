#include "sim/check/clients/history_checker.h"

#include <utility>

#include "core/store/command.h"

#include "sim/world/answers.h"

namespace vesper::sim {

namespace {

// Witness::settle visits every key, so it is called only once in this many operations.
constexpr std::uint64_t kSettleEach = 4096;

}  // namespace

void HistoryChecker::begin_with(Index last, const kv::Store& store) {
  applied_ = last;
  for (auto place = store.keys().tree().find({}); place.get() != nullptr; place.advance()) {
    if (place.get()->is_live())
      witness_.begin_with(place.get()->key(), place.get()->newest().value());
  }
}

// Only the first node that applies an entry counts here. AppliedChecker checks that the other nodes
// apply the same.
void HistoryChecker::on_applied(Instant at, const node::NodeView& /*view*/,
                                const raft::Entry& entry, const node::Applied& applied) {
  if (entry.index() != applied_.next()) return;
  applied_ = entry.index();
  if (applied.verdict != kv::Verdict::kApplied) return;  // a no-op, or a put without effect
  if (kv::is_call(entry.payload())) return;              // see calls.h
  const auto put = kv::decode_put(entry.payload());
  if (!put.ok()) return;  // a registration
  violations_.set_now(at);
  const ByteView value = entry.payload().subspan(put.value().value_offset);
  witness_.on_applied(as_text(put.value().key), as_text(value));
  judge();
}

void HistoryChecker::on_invoke(Instant at, const Operation& operation) {
  if (operations_.empty()) first_open_ = operation.id.value();
  VESPER_CHECK(operation.id.value() == first_open_ + operations_.size());
  HistoryOperation& added = operations_.emplace_back().operation;
  added.id = operation.id;
  added.client = operation.client.value();
  added.kind = operation.kind;
  added.key = operation.key;
  if (operation.kind == OperationKind::kPut) added.value = operation.value;
  added.start = at;
  added.end = Instant::never();
}

void HistoryChecker::end(Instant at, OperationId id, const node::Answer* answer) {
  violations_.set_now(at);
  Recorded& recorded = operations_[id.value() - first_open_];
  HistoryOperation& operation = recorded.operation;
  operation.end = at;
  if (answer != nullptr) {
    operation.outcome = outcome_of(*answer);
    if (const SharedBytes* value = value_of(*answer)) operation.value = std::string(value->text());
  }
  recorded.is_open = false;
  if (operation.outcome == HistoryOutcome::kOk) marks_.hit("checked: answer to a client");
  witness_.add(operation);
  while (!operations_.empty() && !operations_.front().is_open) {
    operations_.pop_front();
    ++first_open_;
  }
  if (++ended_ >= kSettleEach) {
    ended_ = 0;
    witness_.settle(operations_.empty() ? at : operations_.front().operation.start);
  }
  judge();
}

void HistoryChecker::judge() {
  const Linearizability& found = witness_.found();
  if (found.ok()) return;
  violations_.report("linearizability", found.detail, {.operations = found.operations});
}

Linearizability HistoryChecker::judged() const {
  Witness whole = witness_;
  for (const Recorded& each : operations_) {
    if (each.is_open) whole.add(each.operation);
  }
  return whole.judged();
}

}  // namespace vesper::sim
