#include "core/node/flow/disk_limits.h"

#include <algorithm>
#include <utility>

#include "core/raft/peer_view.h"

namespace vesper::node {

namespace {

// Whether the member accepts no entries now, because it is not answering or is receiving a
// snapshot. Returns false if this node is not the leader.
bool is_silent(const raft::Raft& raft, NodeId member) {
  const auto* leader = std::get_if<raft::Leader>(&raft.role());
  if (leader == nullptr || member == raft.id()) return false;
  const auto own = std::ranges::find(leader->progress, member, &raft::Progress::member);
  if (own == leader->progress.end()) return true;
  const raft::Silence silence =
      own->match() == Index() ? raft::Silence::kOverTwoHeartbeats : raft::Silence::kOverElection;
  return own->sending ||
         !raft::PeerView::at_newest_message(raft.config(), *leader).is_heard(*own, silence);
}

}  // namespace

// A stuck member has no disk space for more entries, so it cannot receive the deletes that have
// shrunk the store. The leader then makes a new, smaller snapshot, which the member can install
// instead of the entries.
void DiskLimits::on_limit(NodeId from, DiskLimit limit) {
  peers_.on_limit(from, limit);
  if (!limit.is_stuck || !in_.raft.is_leader()) {
    offered_.erase(from);
    return;
  }
  std::uint64_t& offered = offered_.try_emplace(from, UINT64_MAX).first->second;
  const std::uint64_t bytes = in_.budget.use().next_snapshot;
  if (bytes > std::min({limit.bytes, in_.budget.use().snapshot_max, offered / 8 * 7})) return;
  offered = bytes;
  in_.snapshots.want(in_.applied, SnapshotCause::kPeerDiskSpace);
  in_.snapshots.shorten_trail(in_.applied);
  in_.snapshots.abandon_readers(in_.applied);
}

void DiskLimits::run_turn(Instant now) {
  if (in_.budget.is_limited() && in_.raft.leader()) {
    const DiskLimit own = in_.budget.limit();
    peers_.tell(own, now, /*is_news=*/std::exchange(told_, own) != own);
  }
  derive();
}

void DiskLimits::derive() {
  using storage::left_of;
  if (!in_.budget.is_limited() && peers_.heard().empty()) return;
  const DiskUse& use = in_.budget.use();
  const DiskLimit own = in_.budget.limit();
  std::uint64_t least = SizeLimit::kNone;  // the smallest room of a voter that is not ignored
  std::size_t full = 0;
  std::size_t silent = 0;
  rooms_.clear();
  for (const raft::Member& each : in_.raft.configuration().members()) {
    if (!raft::is_old_voter(each.standing) && !raft::is_new_voter(each.standing)) continue;
    const auto heard = peers_.heard().find(each.id);
    const DiskLimit& limit = heard == peers_.heard().end() ? own : heard->second;
    rooms_.push_back(limit.bytes);
    if (limit.bytes < use.least_snapshot) {
      ++full;
    } else if (is_silent(in_.raft, each.id)) {
      ++silent;
    }
    if (!limit.is_crowded && limit.bytes >= use.least_snapshot)
      least = std::min(least, limit.bytes);
  }
  VESPER_CHECK(!rooms_.empty());
  std::ranges::sort(rooms_);
  const std::uint64_t room = std::min(least, rooms_[(rooms_.size() - 1) / 2]);
  // Puts are refused if the quorum needs a voter with a full disk. Otherwise the puts would use up
  // the space that this voter reserves for deletes.
  const bool needs_full_disk =
      full > 0 && rooms_.size() - full - silent < raft::majority_of(rooms_.size());
  // History gets half of the room that the keys leave. The other half is for puts that are applied
  // before a compaction takes effect, and for the WAL, so that snapshots are rarer. The history of
  // deleted keys may use a part of that other half too.
  const std::uint64_t half = left_of(room, use.least_snapshot) / 2;
  const std::uint64_t deleted = in_.machine.store().keys().deleted_memory();
  const std::uint64_t history =
      half + std::min(deleted, left_of(half, room / policy::kFreeOfDeletedDivisor));
  store_ = {.size = {.keys = left_of(least - least / policy::kFreeOfKeysDivisor, use.metadata),
                     .all = in_.machine.store().live_bytes() + history},
            .put = needs_full_disk ? 0 : room / policy::kLargestPutDivisor,
            .uncommitted = room / policy::kUncommittedDivisor};
}

void DiskLimits::verify() const {
  peers_.verify();
  for (const auto& [member, bytes] : offered_) VESPER_CHECK(peers_.heard().at(member).is_stuck);
}

}  // namespace vesper::node
