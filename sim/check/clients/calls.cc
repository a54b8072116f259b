#include "sim/check/clients/calls.h"

#include <fmt/format.h>

namespace vesper::sim {

void CallChecker::begin_with(Instant at, LogPosition last, const kv::Store& store) {
  model_.begin_with(store);
  first_ = last.index;
  moments_ = {model_.now()};
  // Each lease gets its whole TTL again, because a backup lacks the later renewals.
  for (const kv::Record& each : store.all_leases()) {
    const kv::Lease lease = kv::lease_in(each);
    leases_.on_done(at, NodeId(), last, {kv::Grant{lease.id, lease.seconds}}, true);
    if (listener_ != nullptr) listener_->on_inherited(lease.id);
  }
}

void CallChecker::on_submitted(Instant at, NodeId /*node*/, RequestId id,
                               const node::Request& request, OperationId /*operation*/) {
  if (const auto* call = std::get_if<node::Call>(&request)) {
    submitted_ = copy_call(call->operation, call->caller, request_limits_);
    // A list has no single place in the log.
    if (submitted_ && !is_any_of<kv::List>(submitted_->operation.what))
      taken_.emplace(id, Taken{.request = id, .call = submitted_, .newest = last()});
  } else if (const auto* asked = std::get_if<node::KeepAlive>(&request)) {
    leases_.on_taken(at, id, *asked, last());
  } else if (const auto* get = std::get_if<node::Get>(&request)) {
    if (model_.now().rules > 0 || !get->caller.user.empty())
      gets_[id] = {std::string(get->key), kv::KeptCaller::of(get->caller)};
  }
}

void CallChecker::report(const char* invariant, NodeId node, const Taken& taken,
                         const std::string& what, const Witnesses& others) {
  Evidence evidence{.nodes = {node},
                    .witnesses = Witnesses{{taken.request, "gets a wrong answer"}} + others};
  if (taken.entry != Index()) evidence.entries = {taken.entry};
  violations_.report(invariant,
                     fmt::format("{}{}: {} {}", kv::describe(taken.call->operation),
                                 kv::describe(taken.call->caller), name_of(node), what),
                     std::move(evidence));
}

void CallChecker::judge_rights(NodeId node, OperationRef asked, const kv::Operation& operation,
                               kv::Caller caller, StoreModel::Moment at, bool is_denied) {
  if (model_.refusal(operation, caller, at).has_value() == is_denied) return;
  violations_.report(
      "rights",
      fmt::format("{} {} {}{}, but the model does not", name_of(node),
                  is_denied ? "denies" : "allows", kv::describe(operation), kv::describe(caller)),
      {.nodes = {node},
       .witnesses = Witnesses{{asked, is_denied ? "is denied" : "is allowed"}} +
                    deciding_rule(model_, operation, caller, at)});
}

// --- The log ---

void CallChecker::tell_change(Instant at, const kv::Operation& operation) const {
  if (!audience_.is_heard<&WorldObserver::on_store_change>()) return;
  const StoreModel::Moment now = model_.now();
  const kv::Revision from = state_after(last().previous()).revision + 1;
  audience_.tell<&WorldObserver::on_store_change>(
      at, StoreChange{last(), operation, now.revision, now.rules,
                      model_.events({{{}, kv::kNoEnd}}, from, now.revision)});
}

void CallChecker::on_applied(Instant at, const node::NodeView& view, const raft::Entry& entry,
                             const node::Applied& applied) {
  applied_[view.id] = entry.index();
  if (view.role == node::Role::kLeader) leases_.on_entry(at, entry.term());
  if (entry.index() == last().next()) apply_first(at, view, entry, applied);
}

void CallChecker::apply_first(Instant at, const node::NodeView& view, const raft::Entry& entry,
                              const node::Applied& applied) {
  term_ = entry.term();
  violations_.set_now(at);
  moments_.push_back(model_.now());
  if (std::exchange(awaits_new_revision_, false)) return raise_revision(at, view.id, entry);
  if (const auto checkpoint = kv::decode_lease_checkpoint(entry.payload());
      checkpoint && entry.kind() == raft::EntryKind::kCommand)
    return model_.apply(*checkpoint);
  const bool is_denied = applied.verdict == kv::Verdict::kDenied;
  if (is_denied || (model_.now().rules > 0 && !kv::is_call(entry.payload()))) {
    if (const auto put = kv::decode_put(entry.payload()); put.ok()) {
      judge_rights(view.id, last(), {kv::Put{as_text(put.value().key)}}, put.value().caller,
                   model_.now(), is_denied);
    }
  }
  const auto report_put = [&](const char* what) {
    violations_.report("store-model", fmt::format("the put of entry {} {}", last().value(), what),
                       {.nodes = {view.id}, .entries = {last()}, .witnesses = {{last(), what}}});
  };
  const bool has_alarm = !model_.alarms(model_.now()).empty();
  if (has_alarm != (applied.verdict == kv::Verdict::kStopped) && !is_denied &&
      entry.kind() == raft::EntryKind::kCommand && kv::decode_put(entry.payload()).ok()) {
    report_put(has_alarm ? "passes an alarm" : "is stopped without an alarm");
  }
  const bool lacks_space = applied.verdict == kv::Verdict::kNoSpace;
  if ((applied.verdict != kv::Verdict::kApplied && !lacks_space) || kv::registers(entry.payload()))
    return;
  if (const auto call = kv::decode_call(entry.payload())) {
    call->origin ? apply_write(at, view.id, *call) : apply_upkeep(at, view.id, call->operation);
  } else {
    const kv::PutCommand put = kv::decode_put(entry.payload()).value();
    const bool fits =
        model_.put({as_text(put.key), as_text(entry.payload().subspan(put.value_offset))}, put.form,
                   std::min(memory_max_, put.memory_max));
    if (fits == lacks_space && !altered_.is_altered(view.id))
      report_put(fits ? "is refused, although it fits" : "exceeds the quota");
    if (fits) tell_change(at, {kv::Put{as_text(put.key)}});
  }
  follow_own_leases(at, view.id);
  moments_.back() = model_.now();
  if (view.keys == model_.keys() || altered_.is_altered(view.id)) return;
  violations_.report("store-model",
                     fmt::format("{} has {} keys after entry {}, the model has {}",
                                 name_of(view.id), view.keys, last().value(), model_.keys()),
                     {.nodes = {view.id},
                      .entries = {last()},
                      .witnesses = {{last(), "leaves a wrong number of keys"}}});
}

// A write or a delete may end a key's own lease at any time, as a client's revocation may.
void CallChecker::follow_own_leases(Instant at, NodeId node) {
  for (const auto& [id, seconds, has_ended] : model_.take_own_leases()) {
    has_ended ? marks_.hit("own lease ended with its key") : marks_.hit("own lease begun");
    const auto change =
        has_ended ? kv::Operation{kv::Revoke{id}} : kv::Operation{kv::Grant{id, seconds}};
    leases_.on_done(at, node, {term_, last()}, change, true);
    if (listener_ != nullptr) listener_->on_own_lease(id, has_ended);
  }
}

void CallChecker::raise_revision(Instant at, NodeId node, const raft::Entry& entry) {
  const std::uint64_t time = kv::decode_raise(entry.payload()).value_or(kv::RaiseCommand()).time;
  std::vector<std::byte> skip;
  kv::encode_operation({kv::Skip{kv::revision_after_restore(model_.now().revision, time)}}, skip);
  apply_upkeep(at, node, skip);
  moments_.back() = model_.now();
}

void CallChecker::apply_write(Instant at, NodeId node, const kv::CallCommand& call) {
  const auto found = taken_.find(call.origin->request);
  if (found == taken_.end() || found->second.entry != Index()) {
    return violations_.report(
        "exactly-once",
        fmt::format("{} applies entry {}, a write that has taken effect before or was never sent",
                    name_of(node), last().value()),
        {.nodes = {node}, .entries = {last()}, .witnesses = {{last(), "takes effect again"}}});
  }
  Taken& taken = found->second;
  const kv::Operation& operation = taken.call->operation;
  // A node that knows no rule yet leaves out the user, and sends the write again if that matters.
  if (call.caller.user.empty() && !taken.call->caller.user.empty() &&
      model_.refusal(operation, {}, model_.now())) {
    return;
  }
  taken.entry = last();
  auto refusal = model_.refusal(operation, taken.call->caller, model_.now());
  if (!refusal) refusal = model_.stopped_by_alarm(operation);
  const std::uint64_t memory_max = std::min(memory_max_, call.memory_max);  // see memory.h
  taken.expected = refusal ? *refusal : model_.write(operation, memory_max);
  if (listener_ != nullptr) listener_->on_write(operation, taken.expected);
  if (taken.is_rejected) report("rejected-write", node, taken, "applies it after it was rejected");
  if (!std::holds_alternative<kv::Outcome>(taken.expected)) return;
  tell_change(at, operation);
  leases_.on_done(at, node, {term_, last()}, operation, true);
}

void CallChecker::apply_upkeep(Instant at, NodeId node, ByteView bytes) {
  kv::Operation operation;
  VESPER_CHECK(!kv::decode_operation(bytes, operation));
  const StoreModel::Expected result = model_.write(operation, 0);
  if (listener_ != nullptr) listener_->on_write(operation, result);
  if (!std::holds_alternative<kv::Outcome>(result)) return;
  tell_change(at, operation);
  leases_.on_done(at, node, {term_, last()}, operation, false);
}

// --- The answers ---

void CallChecker::on_request_answered(Instant at, NodeId node, RequestId request,
                                      const node::Answer& answer) {
  violations_.set_now(at);
  leases_.on_answer(at, node, request, answer);
  if (const auto get = gets_.extract(request)) {
    const bool is_denied = std::holds_alternative<node::Failed>(answer);
    const auto& [key, caller] = get.mapped();
    if (is_denied || std::holds_alternative<node::Got>(answer))
      judge_rights(node, request, {kv::Range{{key, {}}}}, caller.view(), state_of(node), is_denied);
  }
  const auto found = taken_.find(request);
  if (found == taken_.end()) return;
  Taken& taken = found->second;
  if (const auto* called = std::get_if<node::Called>(&answer)) {
    judge(node, taken, called->applied, *called->outcome);
  } else if (const auto* failed = std::get_if<node::Failed>(&answer)) {
    judge(node, taken, failed->applied, failed->why);
  } else if (StoreModel::writes(taken.call->operation)) {
    taken.is_rejected = !std::holds_alternative<node::Unknown>(answer);
    if (taken.entry == Index()) return;
    if (taken.is_rejected) report("rejected-write", node, taken, "rejects it, but it is applied");
  }
  taken_.erase(found);
}

void CallChecker::judge(NodeId node, Taken& taken, Index place,
                        const StoreModel::Expected& answer) {
  const kv::Operation& operation = taken.call->operation;
  if (place > last() || StoreModel::writes(operation)) {
    if (taken.entry == Index() || taken.entry != place) {
      return report("lost-write", node, taken,
                    fmt::format("answers {} after entry {}, which is not its place in the log",
                                StoreModel::describe(answer), place.value()));
    }
  } else if (place < taken.newest && !StoreModel::may_be_stale(operation)) {
    return report("stale-read", node, taken,
                  fmt::format("returns the old state after entry {}, although a node had applied "
                              "entry {} before the read began",
                              place.value(), taken.newest.value()),
                  {{taken.newest, "was applied before the read began"}});
  } else {
    const StoreModel::Moment then = state_after(place);
    const auto refusal = model_.refusal(operation, taken.call->caller, then);
    taken.expected = refusal ? *refusal : model_.read(operation, then);
  }
  if (altered_.is_altered(node)) return;
  if (!StoreModel::may_be_stale(operation)) marks_.hit("checked: answer to a client");
  if (StoreModel::is_same(answer, taken.expected)) return;
  const StoreModel::Moment before = state_after(taken.entry == Index() ? place : place.previous());
  const auto* failure = std::get_if<kv::Failure>(&answer);
  const bool is_of_rights = (failure && *failure == kv::Failure::kDenied) ||
                            model_.refusal(operation, taken.call->caller, before);
  report(
      "store-model", node, taken,
      fmt::format("answers {}; after entry {} the model answers {}", StoreModel::describe(answer),
                  place.value(), StoreModel::describe(taken.expected)),
      is_of_rights ? deciding_rule(model_, operation, taken.call->caller, before)
                   : last_write(model_, operation, before.revision));
}

}  // namespace vesper::sim
