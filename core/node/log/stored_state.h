// Reads the data directory of a cluster's node: the newest snapshot and the log after it. Used by a
// node at start-up, and by `vesperctl recover-with-data-loss`.
#pragma once

#include "core/snapshot/snapshots.h"
#include "core/storage/lineage.h"
#include "core/storage/wal_reader.h"

namespace vesper::node {

struct StoredState {
  Snapshots snapshots;
  kv::StateMachine machine;     // from the newest snapshot
  raft::Configuration members;  // from the newest snapshot; without one, the initial members
  storage::RecoveredLog log;
  std::uint64_t log_growth = 0;  // an estimated upper bound on the memory that applying `log` adds
  storage::Founders lineage = {};
  std::vector<kv::TermStart> term_starts = {};  // in the WAL after the snapshot, even if truncated
};

// What to do if the disk has lost data. This also covers a loss that an earlier run found, and that
// is not repaired yet.
enum class IfDamaged : std::uint8_t {
  kRefuse,
  kTakeIntactPrefix,
  // Like kTakeIntactPrefix, unless no other node can have a copy of the lost data. Then the
  // directory is refused and left unchanged, so that somebody may still recover the data.
  kGoOnWithOthers,
};

struct StorageOptions {
  storage::WalOptions wal;
  SnapshotOptions snapshots;
  kv::SessionBounds sessions;
  std::uint64_t memory_limit = 0;  // 0: none
};

// Blocks on the disk. Ensures: if the result's log is in doubt, the disk was not changed yet.
// Errors: kCorruption (damage that `if_damaged` refuses, or that leaves nothing to start from;
// names file and offset), kLimit (the state does not fit into memory), kMismatch, kIo.
Result<StoredState> read_stored_state(storage::Disk& disk, const storage::Identity& identity,
                                      const StorageOptions& options, IfDamaged if_damaged);

// Applies a whole entry in one call, and frees the history that the entry has compacted.
// Errors: the result of unreadable_entry.
Status apply_at_once(const raft::Entry& entry, kv::StateMachine& machine);

// Nullopt: the entry has no id.
std::optional<kv::TermStart> term_start_of(const raft::Entry& entry);

// Names an entry whose command this program cannot apply, and says what to do.
Error unreadable_entry(const raft::Entry& entry, const Error& why);

}  // namespace vesper::node
