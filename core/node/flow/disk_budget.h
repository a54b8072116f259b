// Keeps room on a node's volume for the next snapshot, because only a snapshot frees the WAL.
// DiskLimits keeps the store small enough for that room. Replication owns this class.
//
// The WAL may use the space that is left beside the newest snapshot and the largest possible next
// snapshot. Once the WAL fills three quarters of that space, the budget frees the oldest segment:
// it drops the entries that a snapshot already covers, or asks for a new snapshot. If entries
// arrive faster than space is freed, puts are delayed first, and then all other entries.
//
// Nothing can be freed if the next snapshot does not fit, for example because another program took
// the space. Then only a delete or a compaction helps, and both need room in the WAL. So the WAL
// gets an **overdraft**: it may use half of the volume's free space. Puts may use half of the
// overdraft. The remaining space stays free for votes, and for the snapshot of a smaller store.
#pragma once

#include <optional>

#include "core/node/api/disk_use.h"
#include "core/node/api/wire.h"
#include "core/snapshot/intake.h"
#include "core/storage/disk_plan.h"

namespace vesper::node {

inline constexpr std::uint64_t kMeasureTicket = UINT64_MAX;

class DiskBudget {
 public:
  struct Inputs {
    std::uint64_t segment_bytes_max;
    kv::SessionBounds sessions;
    storage::Disk& disk;
    const raft::Raft& raft;
    storage::Wal& wal;
    Snapshots& snapshots;
    const SnapshotIntake& intake;
    const kv::StateMachine& machine;
    const Index& applied;
  };
  // Blocks while it measures the volume.
  explicit DiskBudget(const Inputs& inputs);

  // Call it when the disk batch with kMeasureTicket has completed.
  void on_measured(const storage::DiskDone& done);
  // Call it after the turn's entries were appended to the WAL. Needs no timer, because heartbeats
  // cause enough turns.
  void run_turn(Instant now);
  // Makes the next run_turn measure the volume, even if the usual interval has not passed.
  void measure_soon() { measure_at_ = Instant(); }

  enum class Need : std::uint8_t { kPut, kOther };
  enum class Room : std::uint8_t { kNow, kSoon, kNone };
  // Reserves WAL space for a command of this size, and returns kNow. Without space, returns kSoon
  // if a retry may succeed, and kNone if the disk is full.
  Room claim(Need need, std::size_t bytes);

  bool is_limited() const { return volume_.size != 0; }
  // Whether the next snapshot would not fit even without history. Only deleting keys or freeing
  // disk space helps then.
  bool lacks_room_for_keys() const { return use_.least_snapshot > use_.snapshot_max; }
  bool is_full() const { return lacks_room_for_keys() || is_overdrawn_; }
  DiskLimit limit() const;
  // DiskUse::store is not filled in.
  const DiskUse& use() const { return use_; }
  void verify() const;

 private:
  using Footprint = storage::Wal::Footprint;
  // The next step towards a smaller WAL.
  enum class Relief : std::uint8_t { kNone, kWait, kReplaceNext, kTrim, kEndSegment, kSnapshot };

  Relief account();
  void size_next_snapshot();
  Relief relief_for(const Footprint& log, bool fits) const;
  void share_room(const Footprint& log, std::uint64_t taken, Relief relief);
  void relieve(Relief relief);
  void replace_large_snapshot();
  bool is_blocked() const {
    return has_waiters_ || in_.snapshots.was_refused() || in_.intake.was_refused();
  }

  const Inputs in_;
  storage::Volume volume_;
  Instant measure_at_;
  bool is_measuring_ = false;
  DiskUse use_;
  Index early_snapshot_;                         // the last snapshot that the budget asked for
  std::optional<std::uint64_t> overdraft_from_;  // Footprint::filled when the overdraft began
  bool is_overdrawn_ = false;                    // the overdraft had no room for a command

  // Each run_turn resets these three members.
  std::uint64_t room_ = 0;
  std::uint64_t reserve_ = 0;  // the part of room_ that puts must not use
  bool has_waiters_ = false;   // a claim has failed
};

}  // namespace vesper::node
