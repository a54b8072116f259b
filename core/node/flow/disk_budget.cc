#include "core/node/flow/disk_budget.h"

#include <utility>

#include "core/node/api/policy.h"
#include "core/raft/raft.h"

namespace vesper::node {

using storage::DiskPlan;
using storage::left_of;

DiskBudget::DiskBudget(const Inputs& inputs) : in_(inputs), volume_(in_.disk.measure()) {
  size_next_snapshot();
  if (is_limited()) account();
}

void DiskBudget::on_measured(const storage::DiskDone& done) {
  VESPER_CHECK(is_measuring_);
  is_measuring_ = false;
  const storage::Volume& volume = std::get<storage::MeasureVolume>(done.batch.ops.front()).volume;
  if (volume.size != 0) volume_ = volume;
}

void DiskBudget::run_turn(Instant now) {
  const bool was_too_large = use_.next_snapshot > use_.snapshot_max;
  size_next_snapshot();
  if (!is_limited()) return;
  if (was_too_large && use_.next_snapshot <= use_.snapshot_max) in_.snapshots.try_again();
  if (now >= measure_at_ && !std::exchange(is_measuring_, true)) {
    measure_at_ = now + in_.raft.config().waits.of(policy::kMeasureInterval);
    in_.disk.submit({storage::DiskLane::kBackground, kMeasureTicket, {storage::MeasureVolume()}});
  }
  if (!in_.intake.is_reloading()) {
    relieve(account());
    replace_large_snapshot();
  }
  has_waiters_ = false;
}

DiskBudget::Room DiskBudget::claim(Need need, std::size_t bytes) {
  if (!is_limited()) return Room::kNow;
  // An entry may cost up to twice its size: if it does not fit into the current segment, the rest
  // of that segment stays unused.
  const std::uint64_t cost =
      bytes + std::min<std::uint64_t>(bytes, in_.wal.options().segment_bytes);
  if (cost + (need == Need::kPut ? reserve_ : 0) <= room_) {
    room_ -= cost;
    return Room::kNow;
  }
  has_waiters_ = true;
  const bool is_final =
      overdraft_from_ && in_.applied == in_.raft.commit() && use_.next_snapshot > use_.snapshot_max;
  is_overdrawn_ |= is_final;
  return is_final ? Room::kNone : Room::kSoon;
}

DiskLimit DiskBudget::limit() const {
  return {
      .bytes = use_.snapshot_max,
      .is_crowded = use_.capacity < volume_.size / policy::kCrowdedDivisor,
      .is_stuck = is_overdrawn_ || (in_.intake.was_refused() && in_.snapshots.making_bytes() == 0)};
}

// Recomputes the use and the limits of the disk, and returns the next step to free space. A
// snapshot from the leader needs no room of its own: it uses the room for this node's next
// snapshot.
DiskBudget::Relief DiskBudget::account() {
  const DiskPlan plan(volume_);
  const Footprint log = in_.wal.footprint();
  const std::uint64_t newest = in_.snapshots.newest().bytes;
  use_.capacity = plan.capacity();
  if (std::exchange(use_.log, log.allocated) < log.allocated) measure_soon();
  use_.snapshots = in_.snapshots.file_bytes();

  // Segments shrink with the free space, so that a new segment never fills the volume.
  const std::uint64_t free = left_of(plan.capacity(), log.allocated + newest);
  const std::uint64_t segment =
      std::min({in_.segment_bytes_max, plan.segment(), DiskPlan::segment_of(free / 8)});
  in_.wal.size_segments(segment);

  // The WAL's limit must still hold after the next snapshot has replaced the newest one.
  const std::uint64_t kept = std::max(
      {newest, in_.snapshots.making_bytes(), std::min(use_.next_snapshot, plan.snapshot())});
  use_.log_max = left_of(plan.capacity(), std::max(use_.snapshots, kept + plan.snapshot()));
  // Leaves room for one more segment, which the WAL may allocate while the snapshot is written. But
  // a snapshot that is smaller than a segment may use any free space.
  const std::uint64_t snapshot_room =
      std::min({plan.snapshot(), free, std::max(segment, left_of(free, segment))});
  const bool fits = use_.next_snapshot <= snapshot_room;
  const std::uint64_t older = use_.snapshots - newest - in_.snapshots.making_bytes();
  in_.snapshots.set_fits(fits && use_.next_snapshot + older <= free);

  // The current segment and the next one are allocated in advance.
  const std::uint64_t taken = std::max(log.allocated, log.filled + 2 * segment);
  const Relief relief = relief_for(log, fits);
  // A lower snapshot_max causes compactions and refused writes. So snapshot_max is lowered to the
  // currently free room only when no more space can be freed.
  use_.snapshot_max = fits ? plan.snapshot() : std::min(use_.snapshot_max, plan.snapshot());
  if (!fits && relief == Relief::kNone) use_.snapshot_max = snapshot_room;
  if (fits) is_overdrawn_ = false;
  share_room(log, taken, relief);
  return taken > use_.log_max / 4 * 3 || is_blocked() || !fits ? relief : Relief::kNone;
}

void DiskBudget::size_next_snapshot() {
  // The bytes for one member, including its kv::Origin and a share of the snapshot's header.
  constexpr std::uint64_t kBytesOfMember = 512;
  const kv::Store& store = in_.machine.store();
  // Each block has a checksum.
  const auto in_file = [&](std::uint64_t bytes) { return use_.metadata + bytes + bytes / 127; };
  const std::uint64_t users = store.users().encoded_size();
  const std::uint64_t records = store.capture_bytes() - users;
  use_.metadata =
      kBytesOfMember * in_.raft.configuration().members().size() + users +
      in_.machine.terms().encoded_bytes_max() +
      kv::Sessions::encoded_bytes_max({in_.machine.sessions().size(), in_.sessions.numbers});
  use_.next_snapshot = in_file(records);
  use_.least_snapshot = in_file(store.live_bytes());
}

DiskBudget::Relief DiskBudget::relief_for(const Footprint& log, bool fits) const {
  const Snapshots& snapshots = in_.snapshots;
  const Index covered = snapshots.newest().last.index;
  // An oversized segment was allocated when the volume had more space.
  const std::uint64_t oversize = 4 * in_.wal.options().segment_bytes;
  if (log.next > oversize) return Relief::kReplaceNext;
  const bool has_older = use_.snapshots > snapshots.newest().bytes + snapshots.making_bytes();
  if (has_older || (log.oldest_end && *log.oldest_end <= covered)) return Relief::kTrim;
  if (snapshots.making_bytes() > 0) return Relief::kWait;
  if (!fits) return Relief::kNone;
  if (log.oldest_end) {
    if (*log.oldest_end <= in_.applied) return Relief::kSnapshot;
    return *log.oldest_end <= in_.raft.commit() ? Relief::kWait : Relief::kNone;
  }
  const bool gains = in_.raft.log().last_index() > covered || log.current > oversize;
  return gains && !in_.wal.is_full() ? Relief::kEndSegment : Relief::kNone;
}

void DiskBudget::share_room(const Footprint& log, std::uint64_t taken, Relief relief) {
  room_ = left_of(use_.log_max, taken);
  reserve_ = in_.wal.options().segment_bytes;
  if (relief != Relief::kNone) return overdraft_from_.reset();
  if (!overdraft_from_ && !has_waiters_) return;
  overdraft_from_ = std::min(log.filled, overdraft_from_.value_or(log.filled));
  // Committed entries may shrink the store, so the WAL gets no overdraft before they are applied.
  if (in_.applied < in_.raft.commit()) return;
  const std::uint64_t overdraft = left_of(use_.capacity, use_.snapshots + *overdraft_from_) / 2;
  room_ = left_of(*overdraft_from_ + overdraft, log.filled);
  reserve_ = overdraft / 2;
}

// Requests a new snapshot once the store has shrunk to less than half of the newest snapshot. A
// member with less disk space than this node may be able to receive only the smaller snapshot.
void DiskBudget::replace_large_snapshot() {
  const raft::SnapshotId& newest = in_.snapshots.newest();
  if (newest.bytes <= 2 * use_.next_snapshot + DiskPlan(volume_).segment()) return;
  if (use_.next_snapshot > use_.snapshot_max || in_.applied == newest.last.index) return;
  const Index later = newest.last.index.next();
  in_.snapshots.want(later, SnapshotCause::kDiskSpace);
  in_.snapshots.shorten_trail(later);
  in_.snapshots.abandon_readers(later);
}

// A member that receives a snapshot must begin again if the leader drops that snapshot or the
// entries after it. So the leader keeps both until writes have to wait.
void DiskBudget::relieve(Relief relief) {
  Snapshots& snapshots = in_.snapshots;
  const Index covered = snapshots.newest().last.index;
  switch (relief) {
    case Relief::kNone:
    case Relief::kWait:
      return;
    case Relief::kReplaceNext:
      return in_.wal.replace_next();
    case Relief::kEndSegment:
      return in_.wal.end_current();
    case Relief::kTrim: {
      const Index end = std::min(in_.wal.footprint().oldest_end.value_or(covered), covered);
      snapshots.shorten_trail(end);
      if (is_blocked()) snapshots.abandon_readers(end);
      return;
    }
    case Relief::kSnapshot:
      if (early_snapshot_ > covered) return;
      if (raft::sends_snapshot(in_.raft, snapshots.newest()) && !is_blocked()) return;
      ++use_.early_snapshots;
      early_snapshot_ = in_.applied;
      return snapshots.want(early_snapshot_, SnapshotCause::kDiskSpace);
  }
}

void DiskBudget::verify() const {
  VESPER_CHECK(use_.least_snapshot <= use_.next_snapshot);
  VESPER_CHECK(early_snapshot_ <= in_.applied);
  if (!is_limited()) return VESPER_CHECK(!is_full() && !overdraft_from_ && !is_measuring_);
  // Two snapshots must fit, and the WAL is never promised more than the volume has.
  VESPER_CHECK(use_.snapshot_max <= use_.capacity / 2);
  VESPER_CHECK(use_.log_max + use_.snapshot_max <= use_.capacity);
  VESPER_CHECK(room_ <= use_.capacity);
}

}  // namespace vesper::node
