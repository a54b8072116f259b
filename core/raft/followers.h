// Questions about a leader's followers. Each function only reads Raft's public state.
#pragma once

#include "core/raft/config.h"
#include "core/raft/role.h"

namespace vesper::raft {

// --- These require that `raft` is the leader. ---

// Whether the member has answered this leader within an election timeout. The leader itself has.
bool has_answered(const Raft& raft, NodeId member, Instant now);
// Whether a quorum of `members` has answered this round of heartbeats or a later one. Only members
// that have the entries up to `held` count. Requires: the round was sent, and all of `members` are
// in the leader's configuration.
bool is_confirmed_by(const Raft& raft, const Configuration& members, Round round, Index held = {});
// Whether the cluster would keep committing with `next`: each incoming voter has caught up, and a
// quorum has answered. Errors: kUnavailable, with the names of the members that are late.
Status may_switch_to(const Raft& raft, const Configuration& next, Instant now);
// Whether this member could take over: it is another voter that is intact and was heard recently.
bool may_succeed(const Raft& raft, const Progress& progress, Instant now);

// --- These take any role. ---

// The target of the leadership transfer in progress.
std::optional<NodeId> transfer_target(const Raft& raft);
// Whether this snapshot is being sent to a follower, so that it must be kept.
bool sends_snapshot(const Raft& raft, const SnapshotId& snapshot);
// Members that needed a snapshot catch up with the entries after the returned index, which is the
// last index if there are no such members. Members that need entries up to `floor` do not count:
// once those entries are removed, such a member starts over with the newest snapshot.
Index needed_after(const Raft& raft, Index floor);

}  // namespace vesper::raft
