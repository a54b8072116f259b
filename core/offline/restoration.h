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
// separately derive the id, and tell two restores apart by their lineage
// (core/node/members/lineage.h).
//
// A restoration may replace the files of an older cluster, and survives a crash at any point:
//   1. The new snapshot is written as `restoring.snap`. The old files still count.
//   2. The plan is written as `restoring`. From now on a start completes the restoration.
//   3. The old files go. The snapshot gets its name, and the log and the identity are written.
//   4. The plan is renamed to `restored`. A start removes that before the node first runs.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "core/node/members/initial_cluster.h"
#include "core/snapshot/writer.h"
#include "core/storage/snapshot_format.h"
#include "core/storage/wal.h"
#include "core/store/state_machine.h"

namespace vesper::node {

// Twelve days of entries, at a million a second.
inline constexpr std::uint64_t kRestorationGap = std::uint64_t{1} << 40;

// Turns a backup's state into that of the cluster of `identity`, and returns the `end` for a
// SnapshotWriter. The old cluster may have used later revisions, and a client that knows one of
// them must get an error, not other data. So the new cluster's first leader raises the revision
// (kv::revision_after_restore), and compacts all earlier ones. If the operator has given a
// `revision_gap`, this function raises the revision by that much instead; 0 keeps the revision.
storage::SnapshotHeader restore_state(const storage::SnapshotHeader& backup,
                                      kv::StateMachine& machine, const storage::Identity& identity,
                                      std::optional<kv::Revision> revision_gap = {});

// The operations that complete a data directory after the restored snapshot is durable: the log,
// which begins after the snapshot, then the identity.
std::vector<storage::DiskOp> restored_directory(const storage::Identity& identity,
                                                LogPosition snapshot,
                                                const storage::WalOptions& options);

struct Backup {
  kv::StateMachine machine;
  storage::SnapshotHeader header;

  bool is_from_etcd() const { return header.cluster == ClusterId(); }
};

inline constexpr const char* kRestoringSnapshot = "restoring.snap";
inline constexpr const char* kRestoringPlan = "restoring";
inline constexpr const char* kRestoredPlan = "restored";

// All that is needed for steps 3 and 4.
struct RestorationPlan {
  enum class Kind : std::uint8_t {
    kNumbered,  // made together with the other members' directories
    kNamed,     // made without them: it gets a lineage
    kForced,    // the only member
  };
  Kind kind = Kind::kNumbered;
  storage::Identity identity;
  LogPosition snapshot;
  std::uint64_t founding = 0;  // InitialCluster::digest; 0: it has none

  // Step 2.
  std::vector<storage::DiskOp> write() const;
  // Steps 3 and 4, in a directory that has these files. They may be repeated.
  std::vector<storage::DiskOp> carry_out(const std::vector<storage::FileInfo>& files,
                                         const storage::WalOptions& options) const;
  // Blocking. kCorruption: the snapshot is missing, and the WAL would open without it. A WAL that
  // 0.7.0 or an earlier release has restored does not record that it begins after a snapshot.
  Status check_snapshot(storage::Disk& disk, const std::vector<storage::FileInfo>& files,
                        const storage::WalOptions& options) const;
  // Blocking. Nullopt: there is no such file. Errors: kCorruption, kMismatch, kIo.
  static Result<std::optional<RestorationPlan>> read(storage::Disk& disk, const std::string& name);
};

// The four steps, in batches of bounded size.
class Restoration {
 public:
  struct Target {
    RestorationPlan plan;
    raft::Configuration members;
    storage::WalOptions wal;
    std::vector<storage::FileInfo> old_files = {};
  };
  // `end`: from restore_state. The machine must outlive this.
  Restoration(kv::StateMachine& machine, const storage::SnapshotHeader& end, Target target);

  const RestorationPlan& plan() const { return target_.plan; }
  std::uint64_t snapshot_bytes() const { return writer_.header().file_bytes(); }
  std::uint64_t written_bytes() const { return written_; }
  // Carry the batches out in order. Empty: it is complete.
  std::vector<storage::DiskOp> next_batch();
  // Whether next_batch() has returned the last operations.
  bool is_complete() const { return is_complete_; }

 private:
  kv::StateMachine* machine_;
  Target target_;
  SnapshotWriter writer_;
  std::uint64_t written_ = 0;
  bool is_complete_ = false;
};

// Of one member without the others. Draw `incarnation` at random. The backup must outlive it.
Restoration restoration_of_member(Backup& backup, const InitialCluster& cluster, NodeId id,
                                  Incarnation incarnation, std::optional<kv::Revision> revision_gap,
                                  const storage::WalOptions& options,
                                  std::vector<storage::FileInfo> old_files = {});

}  // namespace vesper::node
