// Receives a snapshot from the leader, piece by piece. Each piece is verified and written to a new
// file. Replication owns this class, passes it what Raft received, and replaces its own state
// machine when the snapshot is durable and loaded.
//
// A node has no memory for two stores. If its own is nearly empty, the pieces are loaded as they
// arrive. Otherwise it keeps serving from its store until the file is durable. Then it **reloads**:
// it frees the store and reads the file, both a little in each turn.
#pragma once

#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <vector>

#include "core/snapshot/loader.h"
#include "core/snapshot/snapshots.h"
#include "core/snapshot/store_room.h"

namespace vesper::node {

class SnapshotIntake {
 public:
  SnapshotIntake(storage::Disk& disk, const SnapshotOptions& options, kv::SessionBounds sessions,
                 std::uint64_t memory_limit)
      : disk_(&disk), options_(options), sessions_(sessions), memory_limit_(memory_limit) {}

  enum class Load : std::uint8_t { kAtOnce, kFromFile };
  // `how` counts for the first piece.
  // Errors: kCorruption, kMismatch (the piece is wrong, or does not follow the pieces here). Then
  // call Raft::chunk_refused, so that the snapshot is sent again. kLimit: it does not fit into
  // memory, and nothing of it stays.
  Status take(const raft::ChunkReceived& chunk, ClusterId cluster, Load how = Load::kAtOnce);
  // The completion of a batch whose ticket is kIntakeTickets or higher.
  Status on_disk_done(const storage::DiskDone& done, Instant now, raft::Raft& raft);

  // The log has reached this index by itself: forgets an unfinished snapshot up to there.
  void give_up(Index reached);
  // Forgets any unfinished snapshot, because its room is needed.
  void abandon(raft::Raft& raft);

  // A complete snapshot, durable and loaded.
  struct Whole {
    raft::SnapshotId id;
    std::uint64_t log_bytes = 0;
    raft::Configuration configuration;
    kv::StateMachine machine;
  };
  bool has_whole() const {
    if (!has_durable()) return false;
    const SnapshotLoader& loader = complete_.front().incoming.loader;
    return loader.is_complete() && loader.is_whole();
  }
  // Requires: has_whole().
  Whole take_whole();

  // A snapshot that is durable and not loaded. Call one of the next two.
  std::optional<raft::SnapshotId> unloaded() const;
  void skip_unloaded();
  // Frees `old`, and then reads the file until has_whole().
  void reload(kv::StateMachine old);
  bool is_reloading() const { return is_reloading_; }
  // Of the stores that are being loaded or freed.
  std::uint64_t memory() const;

  // Takes a replaced state and frees its memory, a little in each turn.
  void retire(kv::StateMachine machine) { retired_.push_back(std::move(machine)); }
  void turn();
  bool has_more() const { return !retired_.empty(); }
  // Whether a turn has nothing to do here.
  bool is_idle() const {
    return !unfinished_ && !has_leftover_ && retired_.empty() && !is_reloading_;
  }

  // Whether the disk had no room for the last piece; the leader sends it again.
  bool was_refused() const { return was_refused_; }

  void verify() const;

 private:
  struct Incoming {
    raft::SnapshotId id;
    SnapshotLoader loader;
    std::uint64_t ticket = 0;    // of the batch in flight
    std::uint64_t unsynced = 0;  // bytes written since the last sync
  };
  // All pieces arrived; the last batch, which renames the file, is in flight or done.
  struct Complete {
    Incoming incoming;
    bool is_durable = false;
  };

  bool has_durable() const { return !complete_.empty() && complete_.front().is_durable; }
  void read_next();
  Status on_read(const storage::ReadFile& read);
  void remove_temporary();
  Status load(const raft::ChunkReceived& chunk);
  void write(const raft::ChunkReceived& chunk);
  void drop();
  void on_refused(std::uint64_t ticket, raft::Raft& raft);

  storage::Disk* disk_;
  SnapshotOptions options_;
  kv::SessionBounds sessions_;
  std::uint64_t memory_limit_;
  std::optional<std::uint64_t> read_ticket_;  // of the read in flight
  std::uint64_t last_ticket_ = kIntakeTickets;
  std::optional<Incoming> incoming_;
  // The end of the last snapshot that began to arrive, until it is installed or no longer needed.
  std::optional<Index> unfinished_;
  // Read in every turn, so they are next to incoming_.
  bool is_reloading_ = false;  // the first of complete_
  bool was_refused_ = false;
  bool has_leftover_ = false;  // the file of a refused snapshot is to be removed
  std::vector<kv::StateMachine> retired_;
  std::deque<Complete> complete_;  // oldest first
};

}  // namespace vesper::node
