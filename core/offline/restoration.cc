#include "core/offline/restoration.h"

#include "core/snapshot/writer.h"

namespace vesper::node {

storage::SnapshotHeader restore_state(const storage::SnapshotHeader& backup,
                                      kv::StateMachine& machine, const storage::Identity& identity,
                                      kv::Revision revision_gap) {
  machine.raise(identity.founding_version);
  machine.disarm_alarms();
  if (revision_gap > 0) machine.skip(revision_gap);
  const LogPosition last{backup.last.term, backup.last.index.plus(kRestorationGap)};
  return {.cluster = identity.cluster, .last = last, .log_bytes = backup.log_bytes};
}

RestoredSnapshot restored_snapshot(const storage::SnapshotHeader& backup, kv::StateMachine machine,
                                   const storage::Identity& identity) {
  const storage::SnapshotHeader end = restore_state(backup, machine, identity);
  return {end.last,
          whole_snapshot(end, raft::Configuration::of_founders(identity.founders), machine)};
}

// The term is the snapshot's. No node votes in it again: elections continue in higher terms.
std::vector<storage::DiskOp> restored_directory(const storage::Identity& identity,
                                                LogPosition snapshot,
                                                const storage::WalOptions& options) {
  const raft::HardState hard_state{.term = snapshot.term, .vote = std::nullopt};
  std::vector<storage::DiskOp> ops = storage::Wal::format(identity, options, hard_state, {});
  for (storage::DiskOp& op : storage::write_identity(identity)) ops.push_back(std::move(op));
  return ops;
}

}  // namespace vesper::node
