#include "core/node/stored_state.h"

namespace vesper::node {

namespace {

// Whether no other node can have a copy of the lost entries. The latest members that can be read
// decide, even if their entry is to be dropped: the cluster may have grown or shrunk. If no entry
// follows the one that left this node alone, the leader that it removed may still have everything.
bool is_alone(NodeId id, const Snapshots& snapshots, const raft::Configuration& of_snapshot,
              const storage::RecoveredLog& log) {
  const auto& damaged = snapshots.members_of_damaged();
  raft::Configuration latest = damaged ? damaged->configuration : of_snapshot;
  const Index at = damaged ? damaged->at : snapshots.newest().last.index;
  Index since;
  if (log.members && log.members->index() > at) {
    latest = raft::Configuration::decode(log.members->payload()).value();
    since = log.members->index();
  }
  if (latest.members().size() != 1 || std::as_const(latest).find(id) == nullptr) return false;
  return since == Index(0) || log.doubt->last > since;
}

Result<storage::RecoveredLog> read_log(storage::Disk& disk, const storage::Identity& identity,
                                       const storage::WalOptions& options, LogPosition snapshot,
                                       const storage::Wal::Suspicion& suspicion,
                                       IfDamaged if_damaged) {
  const bool is_suspect = suspicion.known || suspicion.snapshot;
  if (is_suspect && if_damaged == IfDamaged::kRefuse) {
    return Error{ErrorCode::kCorruption, suspicion.snapshot ? suspicion.snapshot->message
                                                            : storage::describe(*suspicion.known)};
  }
  if (!is_suspect) {
    auto log = storage::Wal::recover(disk, identity, options, snapshot);
    const bool is_damaged = !log.ok() && log.error().code == ErrorCode::kCorruption;
    if (!is_damaged || if_damaged == IfDamaged::kRefuse) return log;
  }
  return storage::Wal::salvage(disk, identity, options, snapshot, suspicion);
}

}  // namespace

Result<StoredState> read_stored_state(storage::Disk& disk, const storage::Identity& identity,
                                      const StorageOptions& options, IfDamaged if_damaged) {
  auto known = storage::read_doubt(disk, identity.incarnation);
  if (!known.ok()) return known.error();
  storage::Wal::Suspicion suspicion{.known = std::move(known.value())};

  Snapshots snapshots(disk, options.snapshots, options.sessions);
  kv::StateMachine machine(options.sessions, identity.founding_version);
  raft::Configuration members = raft::Configuration::of_founders(identity.founders);
  if (const Status loaded = snapshots.recover(identity.cluster, machine, members); !loaded.ok()) {
    if (loaded.error().code != ErrorCode::kCorruption) return loaded.error();
    suspicion.snapshot = loaded.error();
    suspicion.snapshot_files = snapshots.files_found();
  }

  auto log = read_log(disk, identity, options.wal, snapshots.newest().last, suspicion, if_damaged);
  if (!log.ok()) return log.error();
  // (If an earlier run noted the doubt, there were others; their entry may be gone by now.)
  if (if_damaged == IfDamaged::kGoOnWithOthers && log.value().doubt && !suspicion.known &&
      is_alone(identity.node, snapshots, members, log.value())) {
    return Error{ErrorCode::kCorruption,
                 storage::describe(*log.value().doubt) + ", and no other node has a copy"};
  }
  return StoredState{.snapshots = std::move(snapshots),
                     .machine = std::move(machine),
                     .members = std::move(members),
                     .log = std::move(log.value())};
}

Error unreadable_entry(const raft::Entry& entry, const Error& why) {
  return {ErrorCode::kMismatch,
          "entry " + std::to_string(entry.index().value()) + " of term " +
              std::to_string(entry.term().value()) + " cannot be applied (" + why.message +
              "). Skipping it would give a wrong state. Use the release that wrote it, or a later "
              "one; `vesperctl wal dump` shows the log"};
}

}  // namespace vesper::node
