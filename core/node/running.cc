#include "core/node/running.h"

namespace vesper::node {

namespace {

// What a node needs to take a request. Each includes those before it.
enum class Prerequisite : std::uint8_t { kNothing, kRoomToWait, kKnownLeader, kLeadership };

Prerequisite prerequisite_of(const Request& request) {
  using enum Prerequisite;
  if (is_any_of<Call, ReadSnapshot, ReplaceMember>(request)) return kRoomToWait;
  if (const auto* get = std::get_if<Get>(&request))
    return get->at_follower ? kKnownLeader : kLeadership;
  if (const auto* snapshot = std::get_if<MakeSnapshot>(&request))
    return snapshot->is_local ? kNothing : kKnownLeader;
  const bool is_for_leader =
      is_any_of<Put, Register, MoveLeader, RaiseVersion, AddMember, MoveMember, ChangeMembers>(
          request);
  return is_for_leader ? kLeadership : kNothing;
}

}  // namespace

Running::Running(Context& context, StoredState stored)
    : context_(context),
      state_{std::move(stored.machine), stored.snapshots.newest().last.index},
      replication_(context, state_, stored),
      driver_(context, state_, replication_) {}

void Running::look(NodeView& view) const {
  view.phase = Phase::kRunning;
  replication_.look(view);
  if (!is_stranded()) return;
  // Raft's last state no longer holds.
  view.role = Role::kFollower;
  view.leader.reset();
  view.commit = view.applied;
  view.is_current = true;
}

void Running::stamp(Frame& frame) const {
  VESPER_CHECK(context_.identity().formed());
  const bool is_plain = std::holds_alternative<Form>(frame.body);
  frame.cluster = is_plain ? context_.identity().cluster : replication_.frame_cluster();
  frame.version = replication_.format();
}

bool Running::is_stranded() const {
  return context_.stopped() && context_.stop_reason().code == ErrorCode::kVanished &&
         !replication_.is_reloading();
}

void Running::on_frame(Frame& frame) {
  if (!replication_.admits(frame)) return;
  if (!driver_.on_frame(frame.from, frame.body)) replication_.on_frame(frame);
}

std::optional<Answer> Running::refusal_of(const Request& request) const {
  if (replication_.has_forked()) return Rejected();
  const Prerequisite needed = prerequisite_of(request);
  if (needed == Prerequisite::kNothing) return std::nullopt;
  const raft::Raft& raft = replication_.raft();
  if (needed >= Prerequisite::kKnownLeader && !raft.leader()) return Rejected();
  if (needed == Prerequisite::kLeadership && !raft.is_leader()) return Elsewhere{*raft.leader()};
  const std::size_t waiting = replication_.waiting_requests() + driver_.waiting_requests();
  if (waiting >= context_.config().waiting_requests_max) return Overloaded{Overload::kRequests};
  return std::nullopt;
}

void Running::on_request(RequestId id, const Request& request) {
  if (auto refusal = refusal_of(request)) return context_.answers().add(id, std::move(*refusal));
  const auto take = [&](const auto& each) {
    if constexpr (std::is_same_v<decltype(each), const Bootstrap&>) {
      context_.answers().add(
          id, Impossible{name_of(context_.config().id) + " already belongs to a cluster"});
    } else if constexpr (requires(Replication & half) { half.take(RequestId(), each); }) {
      replication_.take(id, each);
    } else {
      driver_.take(id, each);
    }
  };
  std::visit(take, request);
}

void Running::on_request_while_stranded(RequestId id, const Request& request) {
  if (is_any_of<ListMembers, OpenBackup, ReadBackup, CloseBackup, ReadSnapshot>(request))
    return on_request(id, request);
  context_.answers().add(id, Rejected());
}

void Running::end_requests() {
  replication_.end_requests();
  driver_.end_requests();
}

void Running::run_turn(Instant now) {
  if (replication_.has_forked()) {
    end_requests();
    return replication_.report_fork(now);
  }

  // Decide. Raft's timers come first, because they may change who leads. All proposals and reads
  // come before the Ready, so that they share its write and its messages.
  replication_.decide(now);
  driver_.decide(now);

  // Replicate. One Ready a turn: after a restart there may be many committed entries to apply, and
  // a leader must send heartbeats in between. (next_deadline says that more is due.)
  raft::Ready* const ready = replication_.replicate(now, driver_.room_to_apply());

  // Apply. A leader's snapshot comes after the entries, because it drops those that are left.
  driver_.apply(ready);
  driver_.follow(replication_.transfer_snapshots(now));

  // Persist. Nothing is added to the WAL after this, and the disk works while clients are served.
  replication_.persist(now);

  // Serve. Reads and watchers see what this turn has applied.
  driver_.serve(now);

  // Conclude. Only here may the node stop, so no other phase runs in a stopped node.
  replication_.conclude(now);
}

}  // namespace vesper::node
