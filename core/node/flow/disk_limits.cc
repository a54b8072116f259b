#include "core/node/flow/disk_limits.h"

#include <algorithm>
#include <utility>

namespace vesper::node {

// A frame may be lost, and its receiver may restart.
constexpr Duration kDiskLimitInterval = Duration::seconds(1);

namespace {

// Whether it takes no entries now. Only a leader can tell.
bool is_silent(const raft::Raft& raft, NodeId member) {
  const auto* leader = std::get_if<raft::Leader>(&raft.role());
  if (leader == nullptr || member == raft.id()) return false;
  const auto own = std::ranges::find(leader->progress, member, &raft::Progress::member);
  if (own == leader->progress.end()) return true;
  const Instant latest =
      std::ranges::max_element(leader->progress, {}, &raft::Progress::heard_at)->heard_at;
  // One that has never answered this leader was probably away before.
  const Duration patience = own->match() == Index() ? raft.config().heartbeat_interval * 2
                                                    : raft.config().election_timeout_min;
  return own->sending || latest - own->heard_at > patience;
}

}  // namespace

// A stuck member cannot reach the entries that have shrunk the store. A new snapshot skips them.
void DiskLimits::on_limit(NodeId from, DiskLimit limit) {
  Peer& peer = peers_[from];
  peer.limit = limit;
  if (!limit.is_stuck || !in_.raft.is_leader()) {
    peer.offered = UINT64_MAX;
    return;
  }
  const std::uint64_t bytes = in_.budget.use().next_snapshot;
  if (bytes > std::min({limit.bytes, in_.budget.use().snapshot_max, peer.offered / 8 * 7})) return;
  peer.offered = bytes;
  in_.snapshots.want(in_.applied, SnapshotCause::kPeerDiskSpace);
  in_.snapshots.shorten_trail(in_.applied);
  in_.snapshots.abandon_readers(in_.applied);
}

void DiskLimits::run_turn(Instant now) {
  if (in_.budget.is_limited() && in_.machine.version() >= kVersion4 && in_.raft.leader()) tell(now);
  derive();
}

void DiskLimits::tell(Instant now) {
  const raft::Raft& raft = in_.raft;
  const Told news{in_.budget.limit(), raft.term(), raft.configurations().latest_index()};
  if (std::exchange(told_, news) == news && now < tell_at_) return;
  tell_at_ = now + kDiskLimitInterval;
  for (const raft::Member& each : raft.configuration().members()) {
    const bool has_joined = each.incarnation != Incarnation();
    if (each.id != raft.id() && has_joined) in_.peers.send_frame(each.id, news.limit);
  }
}

void DiskLimits::derive() {
  using storage::left_of;
  if (!in_.budget.is_limited() && peers_.empty()) return;
  const DiskUse& use = in_.budget.use();
  const DiskLimit own = in_.budget.limit();
  std::uint64_t least = SizeLimit::kNone;  // among the voters that have not failed
  std::size_t full = 0;
  std::size_t silent = 0;
  rooms_.clear();
  for (const raft::Member& each : in_.raft.configuration().members()) {
    if (!raft::is_old_voter(each.standing) && !raft::is_new_voter(each.standing)) continue;
    const auto heard = peers_.find(each.id);
    const DiskLimit& limit = heard == peers_.end() ? own : heard->second.limit;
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
  // If the quorum needs a voter with a full disk, puts would use up its room for deletes.
  const bool needs_full_disk =
      full > 0 && rooms_.size() - full - silent < raft::majority_of(rooms_.size());
  // History gets half of what the keys leave. The rest is for puts that pass a compaction, and for
  // the WAL, so that snapshots are rarer. Deleted keys may stay there too, but leave as much free
  // as a full store does.
  const std::uint64_t half = left_of(room, use.least_snapshot) / 2;
  const std::uint64_t deleted = in_.machine.store().keys().deleted_memory();
  const std::uint64_t history = half + std::min(deleted, left_of(half, room / 24));
  store_ = {.size = {.keys = left_of(least - least / 12, use.metadata),
                     .all = in_.machine.store().live_bytes() + history},
            .put = needs_full_disk ? 0 : room / 4,
            .uncommitted = room / 32};
}

}  // namespace vesper::node
