// How a running node handles the requests of clients and operators.
#include "core/node/node.h"

namespace vesper::node {

namespace {

// Requires: the operation is a range of one key.
Answer answer_to_get(kv::Execution& execution, Index applied) {
  if (const auto failure = execution.failure()) return Failed{*failure, applied};
  const kv::Outcome outcome = execution.take_outcome();
  const std::vector<kv::Record>& found = std::get<kv::Ranged>(outcome.parts.front()).records;
  if (found.empty()) return Got();
  return Got{found.front().shared_value(), found.front().form() == kv::Form::kJson};
}

bool needs_memory(const kv::Command& command) {
  const auto* call = std::get_if<kv::DecodedCall>(&command);
  return call ? kv::has_put(call->operation) : std::holds_alternative<kv::PutCommand>(command);
}

}  // namespace

void Running::on_request(RequestId id, const Request& request) {
  std::visit([&](const auto& each) { take(id, each); }, request);
}

bool Running::may_serve(RequestId id) {
  if (raft_.is_leader()) return has_place(id);
  if (const auto leader = raft_.leader()) {
    answers_.add(id, Elsewhere{*leader});
  } else {
    answers_.add(id, Rejected());
  }
  return false;
}

bool Running::has_place(RequestId id) {
  const std::size_t waiting = waiters_.size() + writes_.size() + reads_.size();
  if (waiting < node_.config().waiting_requests_max) return true;
  answers_.add(id, Overloaded());
  return false;
}

// --- Calls ---

void Running::take(RequestId id, const Call& call) {
  const ByteView bytes = as_bytes(call.operation);
  kv::Operation operation;
  // Members of version 2 read no more than the defaults.
  const RequestLimits most = node_.config().store.request_limits().within(
      machine_.version() >= kVersion3 ? RequestLimits::widest() : RequestLimits());
  std::optional<kv::Failure> failure = kv::decode_operation(bytes, operation, most);
  if (!failure && kv::has_duplicate_key(operation)) failure = kv::Failure::kDuplicateKey;
  if (!failure) failure = budget_.early_refusal(operation);
  if (failure) return answers_.add(id, Failed{*failure, applied_});
  if (std::holds_alternative<kv::SetAlarm>(operation.what) && machine_.version() < kVersion3)
    return answers_.add(id,
                        Impossible{"alarms need cluster version 3: run vesperctl raise-version"});
  if (!has_place(id)) return;
  const kv::Access access = kv::access_of(operation);
  if (access == kv::Access::kWrite) return writes_.add(id, bytes, call.caller);
  // In version 1 a revision does not name a state, so every read waits for a leader.
  const bool has_revisions = machine_.version() > kVersion1;
  reads_.add(id, bytes, has_revisions ? access : kv::Access::kRead, call.caller);
}

void Running::take(RequestId id, const Cancel& cancel) {
  writes_.cancel(cancel.call);
  reads_.cancel(cancel.call);
  answers_.add(id, Cancelled());
}

void Running::take(RequestId id, const DelayLongReads& request) {
  reads_.delay_long_reads(request.is_on);
  answers_.add(id, Cancelled());
}

void Running::take(RequestId id, const ReportFragmentation& report) {
  budget_.on_fragmentation(report.bytes);
  answers_.add(id, Cancelled());
}

void Running::take(RequestId id, const OpenStream& request) {
  if (!freshness_.is_current()) return answers_.add(id, Rejected());
  watches_.take(id, request);
}

void Running::take(RequestId id, const PrepareStop& /*request*/) {
  if (waiters_.has(Pending::kStop)) return answers_.add(id, Overloaded());
  waiters_.add(Pending::kStop, id, node_.now() + node_.config().request_timeout);
}

// --- /request: its clients find the leader and retry by themselves ---

void Running::take(RequestId id, const Get& get) {
  VESPER_CHECK(!get.key.empty() && get.key.size() <= limits::kKeyBytes);
  const bool may_follow = get.at_follower && raft_.leader();
  if (!(may_follow ? has_place(id) : may_serve(id))) return;
  reads_.add_without_retry(id, {kv::Range{{get.key, {}}}}, get.caller,
                           node_.config().request_timeout, answer_to_get);
}

void Running::take(RequestId id, const Put& put) {
  VESPER_CHECK(!put.key.empty() && put.key.size() <= limits::kKeyBytes);
  VESPER_CHECK(put.value.size() <= limits::kValueBytes);
  if (!may_serve(id)) return;
  const kv::Store& store = machine_.store();
  // The command does not carry the quota, so the leader checks it. It does not wait for a sweep:
  // how much can overtake one is bounded.
  const auto growth = [&] { return store.growth(put.key, put.value.size()); };
  if (store.check_quota(budget_.keys_max(), 1, growth) == kv::Quota::kExceeded) {
    return answers_.add(id, Failed{kv::Failure::kNoSpace, applied_});
  }
  scratch_.clear();
  kv::encode_put(as_bytes(put.key), as_bytes(put.value), scratch_, put.once,
                 put.is_json ? kv::Form::kJson : kv::Form::kText,
                 store.users().for_log(put.caller));
  writes_.add_without_retry(id, scratch_, node_.config().request_timeout,
                            [](Index) -> Answer { return PutDone(); });
}

void Running::take(RequestId id, const Register& request) {
  if (!may_serve(id)) return;
  scratch_.clear();
  kv::encode_register(scratch_, request.owner);
  const auto success = [](Index entry) -> Answer { return Registered{SessionId(entry.value())}; };
  writes_.add_without_retry(id, scratch_, node_.config().request_timeout, success);
}

// --- Proposals ---

std::optional<Answer> Running::propose(ByteView command, Instant now) {
  // Once committed, it would stop every member.
  const Result<kv::Command> decoded = kv::decode_command(command);
  if (!decoded.ok()) return Failed{kv::Failure::kMalformed, applied_};
  // A leader compacts only what it has applied, so its followers must not get far ahead of that.
  const bool lags = raft_.commit() > applied_.plus(unapplied_.size()) &&
                    (room_to_apply() == 0 || !raft_.has_more_committed());
  if ((lags || budget_.is_tight()) && needs_memory(decoded.value())) return Overloaded();
  const auto* call = std::get_if<kv::DecodedCall>(&decoded.value());
  if (call != nullptr && !budget_.reserve_copies(call->operation, applied_)) return Overloaded();
  if (auto refusal = append_raise(now)) return refusal;
  return append(command, now);
}

std::optional<Answer> Running::append(ByteView command, Instant now) {
  // A new proposal would wait at least as long.
  const Duration wait = backlog_.wait(raft_.term(), raft_.commit(), now);
  // The others may commit without this node's disk, so Raft's own limit is not enough here.
  const bool is_behind = wal_.pending_bytes() > node_.config().unwritten_bytes_max ||
                         raft_.commit() > applied_.plus(limits::kWaitingRequests);
  if (is_behind || wait > node_.config().request_timeout * 3 / 4) return Overloaded();
  if (!wal_.has_room(storage::Wal::Use::kClientWrite, command.size())) {
    return disk_health_.refuse_write();
  }
  const auto position = raft_.propose(command);
  if (!position.ok()) {
    // A leader that is handing over answers as if there were no leader. The client retries at once
    // and finds the next one.
    return position.error().code == ErrorCode::kLimit ? Answer(Overloaded()) : Answer(Rejected());
  }
  wal_.promise(command.size());
  backlog_.add(position.value().index, now);
  return std::nullopt;
}

// --- Snapshots for a backup: any node makes them, and continues to serve ---

void Running::take(RequestId id, const MakeSnapshot& request) {
  if (request.is_local) {
    if (!freshness_.is_current()) return answers_.add(id, Rejected());
    snapshots_.want(applied_);
    return answers_.add(id, SnapshotPromised{applied_});
  }
  if (!(raft_.leader() ? has_place(id) : may_serve(id))) return;
  // After any linearizable read, even one that the rules deny, the state is recent enough.
  const auto promise = [this](kv::Execution&, Index applied) {
    snapshots_.want(applied);
    return SnapshotPromised{applied};
  };
  reads_.add_without_retry(id, {kv::Transaction()}, {}, node_.config().request_timeout, promise);
}

void Running::take(RequestId id, const ReadSnapshot& request) {
  if (!has_place(id)) return;
  const Instant now = node_.now();
  if (!snapshots_.read_part(id, request.snapshot, request.offset, now)) {
    return answers_.add(id, SnapshotRead());
  }
  waiters_.add_part(id, now + node_.config().request_timeout);
}

void Running::serve_snapshots() {
  for (Snapshots::Part& part : snapshots_.take_parts()) {
    waiters_.end_part(part.request, SnapshotRead{std::move(part.bytes)});
  }
}

// --- Leadership transfer: the request waits until another node leads, or until the transfer has
// timed out and this node serves again ---

void Running::take(RequestId id, const MoveLeader& request) {
  if (!may_serve(id)) return;
  const Instant now = node_.now();
  // A request may still wait for an earlier transfer, if this node was elected again since.
  if (waiters_.has(Pending::kTransfer) && !raft_.transfer_target())
    waiters_.end(Pending::kTransfer, Unknown());
  if (const Status begun = raft_.transfer(now, request.to); !begun.ok()) {
    return answers_.add(id, Impossible{.why = begun.error().message});
  }
  waiters_.add(Pending::kTransfer, id, now + node_.config().request_timeout);
  node_.emit(HandsOver{*raft_.transfer_target()});
}

void Running::follow_transfer() {
  if (raft_.transfer_target()) return;
  if (raft_.is_leader()) {
    // A TimeoutNow may still arrive, so the result is unknown.
    node_.emit(HandOverFailed());
    return waiters_.end(Pending::kTransfer, Unknown());
  }
  if (const auto leader = raft_.leader()) waiters_.end(Pending::kTransfer, LeaderMoved{*leader});
}

}  // namespace vesper::node
