// How a running node handles a full disk and a hanging disk.
//
// Full disk. The node continues to lead or follow, to vote and to read. It accepts only entries
// that the log has room for (disk_budget.h, core/storage/wal_space.cc). From time to time it
// retries what the disk refused, and when that succeeds it accepts everything again. A leader that
// has to refuse client writes hands over, because others may have room. It does not know which
// ones, so it tries each in turn. A node that is short of room does not take over. So if no node
// has room, the leader stays: it serves reads and keeps trying.
//
// Hanging disk. The leader's writes neither complete nor fail. Its heartbeats continue, so nobody
// replaces it, and the others commit without its disk. But its unwritten bytes reach their limit,
// and then it would refuse every put for good (as in hashicorp/raft issue 503). So it hands over to
// the most caught-up node. If all disks hang, no node can take over, because a vote must be written
// too. The leader then continues and tries again later.
#pragma once

#include <optional>

#include "core/node/disk_budget.h"
#include "core/node/ports.h"
#include "core/snapshot/intake.h"
#include "core/snapshot/snapshots.h"
#include "core/storage/wal.h"

namespace vesper::node {

class DiskHealth {
 public:
  struct Inputs {
    raft::Raft& raft;
    storage::Wal& wal;
    Snapshots& snapshots;
    SnapshotIntake& intake;
    DiskBudget& budget;
    const StoreLimits& limits;
    Reporter& reporter;
  };
  explicit DiskHealth(const Inputs& inputs) : in_(inputs) {}

  bool is_disk_full() const {
    return in_.wal.is_full() || in_.snapshots.was_refused() || in_.intake.was_refused() ||
           in_.budget.is_full();
  }
  // Takes its room in the budget, or returns why not. Requires: this node is the leader.
  std::optional<Answer> admit(const Proposal& proposal);
  // Called when the log has no room for a client's write. Returns the answer.
  Answer refuse_write();
  // Whether the node accepts the message. If not, the caller drops it, like a lost message. Removes
  // the entries from `message` that the log has no room for.
  bool takes(raft::Message& message);
  // The log submitted a batch (moved), or has none in flight (at rest).
  void on_log_moved(Instant now) { log_moved_at_ = now; }
  void on_log_at_rest(Instant now);
  // Entries cannot be applied or sent before the disk's background lane has done something.
  void on_background_wait(Instant now) { waits_since_ = waits_since_.value_or(now); }
  void end_background_wait() { waits_since_.reset(); }

  void run_turn(Instant now);
  Instant next_deadline() const;

 private:
  bool is_short_of_room() const;
  bool takes(const raft::Entry& entry);
  bool has_log_work() const;
  void keep_room(Instant now);
  void hand_over_for_room(Instant now);
  void hand_over_if_disk_hangs(Instant now);
  void hand_over_if_background_hangs(Instant now);
  void hand_over_in_turn(Instant now, const char* why);

  const Inputs in_;
  bool has_refused_ = false;            // a client write, since the log's room became limited
  std::optional<Instant> try_at_;       // next retry; not set if the disk is not full
  Instant log_moved_at_;                // when it last submitted a batch or had nothing to write
  std::optional<Instant> waits_since_;  // for the background lane
  Instant hand_over_at_;                // not earlier than this
  std::size_t hand_over_to_ = 0;        // position in the configuration
};

}  // namespace vesper::node
