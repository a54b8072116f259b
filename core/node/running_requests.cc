// How a running node handles the requests of clients and operators.
#include "core/node/node.h"

namespace vesper::node {

void Running::on_request(RequestId id, const Request& request) {
  std::visit([&](const auto& each) { take(id, each); }, request);
}

bool Running::may_serve(RequestId id) {
  if (raft_.is_leader()) return has_place(id);
  if (const auto leader = raft_.leader()) {
    node_.waiters().answer(id, Elsewhere{*leader});
  } else {
    node_.waiters().answer(id, Rejected());
  }
  return false;
}

bool Running::has_place(RequestId id) {
  const std::size_t waiting = node_.waiters().size() + writes_.size() + reads_.size();
  if (waiting < node_.config().waiting_requests_max) return true;
  node_.waiters().answer(id, Overloaded());
  return false;
}

// --- Calls ---

void Running::take(RequestId id, const Call& call) {
  const ByteView bytes = as_bytes(call.operation);
  kv::Operation operation;
  std::optional<kv::Failure> failure = kv::decode_operation(bytes, operation);
  if (!failure && kv::has_duplicate_key(operation)) failure = kv::Failure::kDuplicateKey;
  if (failure) return node_.waiters().answer(id, Failed{*failure, applied_});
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
  node_.waiters().answer(id, Cancelled());
}

// --- Writes ---

void Running::take(RequestId id, const Put& put) {
  VESPER_CHECK(!put.key.empty() && put.key.size() <= limits::kKeyBytes);
  VESPER_CHECK(put.value.size() <= limits::kValueBytes);
  if (!may_serve(id)) return;
  const kv::Store& store = machine_.store();
  const std::uint64_t most = node_.config().store.memory_max;
  // A sweep is making room. How much can overtake it is bounded.
  if (store.memory() + limits::kOperationBytes > most && !store.keys().is_sweeping()) {
    const std::uint64_t growth = store.growth(put.key, put.value.size());
    if (growth > 0 && store.memory() + growth > most) {
      return node_.waiters().answer(id, Failed{kv::Failure::kNoSpace, applied_});
    }
  }
  scratch_.clear();
  kv::encode_put(as_bytes(put.key), as_bytes(put.value), scratch_, put.once,
                 put.is_json ? kv::Form::kJson : kv::Form::kText,
                 store.users().for_log(put.caller));
  propose(id, Waiters::Proposed::kPut);
}

void Running::take(RequestId id, const Register& request) {
  if (!may_serve(id)) return;
  scratch_.clear();
  kv::encode_register(scratch_, request.owner);
  propose(id, Waiters::Proposed::kRegister);
}

std::optional<Answer> Running::propose(ByteView command, Instant now) {
  // Once committed, it would stop every member.
  if (!kv::decode_command(command).ok()) return Failed{kv::Failure::kMalformed, applied_};
  if (auto refusal = append_raise(now)) return refusal;
  return append(command, now);
}

std::optional<Answer> Running::append(ByteView command, Instant now) {
  // A new proposal would wait at least as long.
  const Duration wait = backlog_.wait(raft_.term(), raft_.commit(), now);
  // The others may commit without this node's disk, so Raft's own limit is not enough here.
  const bool is_behind = wal_.pending_bytes() > node_.config().unwritten_bytes_max ||
                         unapplied_.size() > limits::kWaitingRequests;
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

bool Running::propose(const kv::Operation& operation, Instant now) {
  std::vector<std::byte> bytes;
  kv::encode_operation(operation, bytes);
  scratch_.clear();
  kv::encode_call({.operation = bytes}, scratch_);
  return !propose(scratch_, now);
}

// Proposes the command in scratch_.
void Running::propose(RequestId id, Waiters::Proposed what) {
  const Instant now = node_.now();
  if (auto refusal = propose(scratch_, now)) return node_.waiters().answer(id, std::move(*refusal));
  const LogPosition position{raft_.term(), raft_.log().last_index()};
  node_.waiters().add_proposal(id, what, position, now + node_.config().request_timeout);
}

// --- Reads ---

void Running::take(RequestId id, const Get& get) {
  VESPER_CHECK(!get.key.empty() && get.key.size() <= limits::kKeyBytes);
  const bool may_follow = get.at_follower && raft_.leader();
  if (may_follow ? has_place(id) : may_serve(id)) read(id, get.key, get.caller);
}

// Begins a linearizable read of this key. An empty key asks for a snapshot instead.
void Running::read(RequestId id, std::string_view key, kv::Caller caller) {
  // Read the clock again: the process may have been paused, and the lease may be over.
  const Instant now = node_.now();
  Waiters& waiters = node_.waiters();
  if (!ask_read_index(waiters.next_read(), now)) return waiters.answer(id, Overloaded());
  waiters.add_read(id, key, now + node_.config().request_timeout, caller);
}

bool Running::ask_read_index(RequestId read, Instant now) {
  if (raft_.read_by_lease(now, read)) {
    ++counts_.lease_reads;
    return true;
  }
  if (raft_.is_leader()) return raft_.read_index(read).ok();
  if (!raft_.ask_read_index(now, read).ok()) return false;
  ++counts_.follower_reads;
  return true;
}

// --- Snapshots for a backup: any node makes them, and continues to serve ---

void Running::take(RequestId id, const MakeSnapshot& /*request*/) {
  if (raft_.leader() ? has_place(id) : may_serve(id)) read(id, {});
}

void Running::take(RequestId id, const ReadSnapshot& request) {
  if (!has_place(id)) return;
  const Instant now = node_.now();
  if (!snapshots_.read_part(id, request.snapshot, request.offset, now)) {
    return node_.waiters().answer(id, SnapshotRead());
  }
  node_.waiters().add_part(id, now + node_.config().request_timeout);
}

// A request for a snapshot has waited like a read, so the state applied now is recent enough.
void Running::serve_snapshots() {
  if (node_.waiters().take_snapshot_wanted()) snapshots_.want(applied_);
  if (!snapshots_.has_parts()) return;
  for (Snapshots::Part& part : snapshots_.take_parts()) {
    node_.waiters().end_part(part.request, SnapshotRead{std::move(part.bytes)});
  }
}

// --- Leadership transfer: the request waits until another node leads, or until the transfer has
// timed out and this node serves again ---

void Running::take(RequestId id, const MoveLeader& request) {
  if (!may_serve(id)) return;
  Waiters& waiters = node_.waiters();
  const Instant now = node_.now();
  // A request may still wait for an earlier transfer, if this node was elected again since.
  if (waiters.has(Pending::kTransfer) && !raft_.transfer_target())
    waiters.end(Pending::kTransfer, Unknown());
  if (const Status begun = raft_.transfer(now, request.to); !begun.ok()) {
    return waiters.answer(id, Impossible{.why = begun.error().message});
  }
  waiters.add(Pending::kTransfer, id, now + node_.config().request_timeout);
  node_.emit(HandsOver{*raft_.transfer_target()});
}

void Running::follow_transfer() {
  if (raft_.transfer_target()) return;
  if (raft_.is_leader()) {
    // A TimeoutNow may still arrive, so the result is unknown.
    node_.emit(HandOverFailed());
    return node_.waiters().end(Pending::kTransfer, Unknown());
  }
  if (const auto leader = raft_.leader())
    node_.waiters().end(Pending::kTransfer, LeaderMoved{*leader});
}

}  // namespace vesper::node
