// The snapshots of one node. This class decides when one is due, makes it while requests continue,
// keeps the files that are needed, and reads pieces for followers. It owns the files and uses the
// disk's background lane. Raft and the state machine are passed in with each call. Snapshots from a
// leader are received in snapshot_intake.h.
//
// A snapshot is due when the number of entries since the log's beginning reaches a multiple of
// SnapshotOptions::entries, or their bytes reach a multiple of SnapshotOptions::bytes. So all nodes
// make snapshots at the same entries, and the files are equal. A snapshot is skipped while another
// is being made, or if the log has grown by less than the last one's size. One is also due when the
// store has shrunk to half, or when the disk budget asks (core/node/flow/disk_budget.h). If the
// disk is full, the snapshot is given up, and a new one is made when there may be room again.
#pragma once

#include <algorithm>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "core/raft/config.h"
#include "core/raft/log.h"
#include "core/raft/ready.h"
#include "core/snapshot/cause.h"
#include "core/snapshot/options.h"
#include "core/snapshot/writer.h"
#include "core/storage/wal_index.h"

namespace vesper::node {

// A ticket shows whose completion it is: the log counts from 1, the other two from these values.
inline constexpr std::uint64_t kSnapshotTickets = std::uint64_t{1} << 62;
inline constexpr std::uint64_t kIntakeTickets = std::uint64_t{1} << 63;

// How long a snapshot stays after an operator has read a part of it, so that the next can be read.
inline constexpr FixedWait kPartKept{WaitKind::kSnapshotKept, Duration::seconds(10)};

class Snapshots {
 public:
  Snapshots(storage::Disk& disk, const SnapshotOptions& options, kv::SessionBounds sessions)
      : disk_(&disk), options_(options), sessions_(sessions) {
    VESPER_CHECK(options_.entries > 0 && options_.bytes > 0);
    VESPER_CHECK(options_.chunk_bytes > 0 && options_.chunk_bytes <= limits::kSnapshotChunkBytes);
    VESPER_CHECK(options_.chunk_bytes % storage::kSnapshotBlockBytes == 0);
  }

  // Loads the newest snapshot and its configuration. Blocking; call it once, at start-up.
  // Ensures: newest() is the loaded snapshot. Without one it is {0, 0}, and nothing is loaded.
  // Errors: kCorruption, kMismatch (with file and offset), kIo; kLimit if it needs more than
  // `memory_max`: then only newest() and recovered_memory() are set.
  Status recover(ClusterId cluster, kv::StateMachine& machine, raft::Configuration& configuration,
                 std::uint64_t memory_max = UINT64_MAX);
  std::uint64_t recovered_memory() const { return recovered_memory_; }

  const raft::SnapshotId& newest() const { return files_.empty() ? kNoSnapshot : files_.back().id; }
  // Requires: there is one.
  SnapshotCause cause_of_newest() const { return files_.back().cause; }
  // The end and the members of a damaged snapshot that recover found, if its beginning is intact.
  struct Members {
    Index at;
    raft::Configuration configuration;
  };
  const std::optional<Members>& members_of_damaged() const { return members_of_damaged_; }
  // The size of all entries applied since the log began.
  std::uint64_t log_bytes() const { return log_bytes_; }
  // The names of all snapshots that recover found.
  std::vector<std::string> files_found() const { return found_; }

  // The entry was applied to the state machine.
  void on_applied(const raft::Entry& entry, const raft::Raft& raft, kv::StateMachine& machine);
  // A leader's snapshot is durable, and the state machine now holds it.
  void on_installed(const raft::SnapshotId& id, std::uint64_t log_bytes);
  // Removes a leader's snapshot that is durable but not needed.
  void discard(const raft::SnapshotId& id);
  void read(const raft::ChunkWanted& wanted);
  // The completion of a batch whose ticket is kSnapshotTickets or higher.
  Status on_disk_done(storage::DiskDone done, Instant now, raft::Raft& raft);

  // --- For operators ---
  // Asks for a snapshot that includes this entry, which was applied.
  void want(Index last, SnapshotCause why) {
    if (last <= std::max(wanted_, newest().last.index)) return;
    wanted_ = last;
    next_cause_ = why;
  }
  // Begins to read a part of the snapshot that ends at `last`, which stays until `kept_until`.
  // False: there is no such snapshot or part.
  bool read_part(RequestId request, Index last, std::uint64_t offset, Instant kept_until);
  struct Part {
    RequestId request;
    SharedBytes bytes;
  };
  // Parts that were read and verified, and not taken yet.
  std::vector<Part> take_parts() { return std::exchange(parts_read_, {}); }

  // --- For the disk budget ---
  // Of all files, with the one that is being made.
  std::uint64_t file_bytes() const;
  std::uint64_t making_bytes() const { return making_ ? making_->header().file_bytes() : 0; }
  // While the next snapshot does not fit, none is due, and one that is wanted counts as refused.
  void set_fits(bool fits) { fits_ = fits; }
  // Keeps no trailing entries up to this index, once a snapshot includes them.
  void shorten_trail(Index to) { trail_min_ = std::max(trail_min_, to); }
  // Nor does it keep those entries, or older snapshots, for members or operators that read them.
  void abandon_readers(Index before) { served_from_ = std::max(served_from_, before); }

  // The WAL has no room for the entries after `durable`. A snapshot that includes one can never be
  // completed, so it gives its room up. Returns whether a new one would be such a snapshot.
  bool yield_to_log(Index durable);
  // Whether the disk had no room for the last snapshot.
  bool was_refused() const { return was_refused_; }
  // There may be room again: the next turn begins a snapshot of the state at that time.
  void try_again() { tries_again_ = was_refused_; }

  // Does a turn's share of the work: writes the next piece of a snapshot, drops entries that the
  // newest one includes, removes files that are no longer needed.
  void turn(Instant now, raft::Raft& raft, kv::StateMachine& machine, const storage::WalIndex& log);
  // Whether applying must wait for the snapshot in progress (limits::kSnapshotLead).
  bool is_behind(std::uint64_t slack) const {
    return making_ && !making_->writer.has_all() &&
           log_bytes_ - making_->header().log_bytes >
               slack + making_->written / limits::kSnapshotLead;
  }
  // Of the pieces on their way to and from the disk.
  std::uint64_t memory() const;
  // Whether a turn has nothing to do here.
  bool is_idle() const {
    return files_.empty() && !making_ && leftovers_.empty() && !ends_capture_ && !tries_again_ &&
           wanted_ == Index(0) && !is_postponed_;
  }
  // One begins as soon as the state machine is settled.
  bool is_postponed() const { return is_postponed_; }
  // Whether the next turn is due at once.
  bool has_more(const raft::Raft& raft) const;
  // The log may be cut up to here.
  Index cut(const raft::Raft& raft) const;

  // `applied` is the last entry in `machine`, which is null while the store is being reloaded.
  void verify(const raft::Raft& raft, const kv::StateMachine* machine, Index applied) const;

 private:
  static constexpr raft::SnapshotId kNoSnapshot = {};

  struct File {
    raft::SnapshotId id;
    std::uint64_t log_bytes = 0;
    Instant kept_until;  // because an operator reads it
    SnapshotCause cause = SnapshotCause::kLoaded;
  };
  // The snapshot that is being made.
  struct Making {
    const storage::SnapshotHeader& header() const { return writer.header(); }

    SnapshotWriter writer;
    SnapshotCause cause;
    std::uint64_t written = 0;   // bytes submitted
    std::uint64_t unsynced = 0;  // bytes submitted since the last sync
    bool is_closing = false;     // its last batch is in flight
  };

  // A read in progress: a piece for a follower, or a part for operators, by its offset.
  struct Read {
    raft::SnapshotId snapshot;
    std::optional<raft::ChunkWanted> chunk;
    std::optional<std::uint64_t> part;
    std::vector<RequestId> requests;
  };

  bool is_due(std::uint64_t entries, std::uint64_t bytes) const;
  bool has_shrunk(const kv::StateMachine& machine);
  void begin(LogPosition last, const raft::Configuration& configuration, kv::StateMachine& machine);
  void go_on(const raft::Raft& raft, kv::StateMachine& machine);
  void finish();
  void add(File file);
  void give_up_making();
  void begin_read(Read read, std::uint64_t offset, std::uint64_t most);
  void remove_unused(Instant now, const raft::Raft& raft);
  Index trail_of(Index last, const storage::WalIndex& log) const;
  std::uint64_t submit(std::vector<storage::DiskOp> ops);

  storage::Disk* disk_;
  SnapshotOptions options_;
  kv::SessionBounds sessions_;
  ClusterId cluster_;
  std::vector<std::string> found_;             // by recover
  std::optional<Members> members_of_damaged_;  // by recover
  std::uint64_t recovered_memory_ = 0;
  std::optional<std::uint64_t> making_ticket_;  // of the batch in flight
  std::map<std::uint64_t, Read> reads_;         // by ticket
  std::uint64_t last_ticket_ = kSnapshotTickets;
  std::optional<Index> trail_;  // entries after this one stay for followers that lag a little
  std::optional<Making> making_;
  // Used in every turn or for every entry, so they are next to making_.
  bool was_refused_ = false;
  bool tries_again_ = false;
  bool ends_capture_ = false;  // of a snapshot that was given up
  bool is_postponed_ = false;
  bool fits_ = true;
  Index trail_min_;
  Index served_from_;
  Index sending_floor_;  // earlier entries are too many to keep for the receiver of a snapshot
  std::uint64_t peak_memory_ = 0;  // of keys and history, since they last shrank to half
  Index wanted_;
  SnapshotCause next_cause_ = SnapshotCause::kLogGrew;
  std::uint64_t log_bytes_ = 0;
  LogPosition applied_;                 // last applied entry; {0, 0}: none
  std::vector<std::string> leftovers_;  // files to be removed
  std::vector<Part> parts_read_;
  std::deque<File> files_;  // durable, oldest first
};

}  // namespace vesper::node
