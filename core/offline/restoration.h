// Creates a new cluster from a backup of another one: a snapshot file that a node made. Each node
// of the new cluster starts with the same state, as if it had installed this snapshot from a
// leader. But its identity and its founders are the new cluster's, so nodes of the two clusters
// refuse each other's frames and directories.
//
// The new state's index is kRestorationGap above the backup's, because a session's id is the index
// of its registration. After the backup, the old cluster may have issued more ids, and its clients
// may use them in the new cluster: they are unknown here, and refused. No cluster can fill the gap,
// so no id is issued twice.
//
// All nodes may start with the same state, because no directory of the new cluster has ever voted
// or acknowledged anything. This is true only for directories that were made together, once. So
// each restoration draws a new cluster id and new incarnations at random. Members that are restored
// separately derive the id, and the log records their incarnations (core/node/initial_cluster.h).
#pragma once

#include <cstdint>
#include <vector>

#include "core/storage/snapshot_format.h"
#include "core/storage/wal.h"
#include "core/store/state_machine.h"

namespace vesper::node {

// Twelve days of entries, at a million a second.
inline constexpr std::uint64_t kRestorationGap = std::uint64_t{1} << 40;

// Turns a backup's state into that of the cluster of `identity`, and returns the `end` for a
// SnapshotWriter. Unless `revision_gap` is 0, the revision rises by it, and all before it is
// compacted: the old cluster may have used later revisions, and a client that knows one of them
// must get an error, not other data.
storage::SnapshotHeader restore_state(const storage::SnapshotHeader& backup,
                                      kv::StateMachine& machine, const storage::Identity& identity,
                                      kv::Revision revision_gap = kRestorationGap);

struct RestoredSnapshot {
  LogPosition last;
  SharedBytes file;
};
// The same with the whole snapshot in memory.
RestoredSnapshot restored_snapshot(const storage::SnapshotHeader& backup, kv::StateMachine machine,
                                   const storage::Identity& identity);

// The operations that complete a data directory after the restored snapshot is durable: the log,
// which begins after the snapshot, then the identity. An incomplete directory has no identity, so
// no node starts in it.
std::vector<storage::DiskOp> restored_directory(const storage::Identity& identity,
                                                LogPosition snapshot,
                                                const storage::WalOptions& options);

}  // namespace vesper::node
