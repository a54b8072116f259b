#include "core/offline/survivor.h"

#include "core/node/divergence_note.h"

namespace vesper::node {

Result<Survivor> read_survivor(storage::Disk& disk, IfDamaged if_damaged) {
  VESPER_TRY(refuse_divergence_note(disk));
  auto identity = storage::read_identity(disk);
  if (!identity.ok()) return identity.error();
  if (!identity.value())
    return Error{ErrorCode::kInvalid, "the directory contains neither an identity nor a log"};
  if (!identity.value()->formed())
    return Error{ErrorCode::kInvalid, "the node does not belong to a cluster yet"};
  Survivor survivor;
  survivor.identity = std::move(*identity.value());
  auto stored = read_stored_state(disk, survivor.identity, {}, if_damaged);
  if (!stored.ok()) return stored.error();

  survivor.machine = std::move(stored.value().machine);
  survivor.configuration = std::move(stored.value().members);
  survivor.log_bytes = stored.value().snapshots.log_bytes();
  storage::RecoveredLog& log = stored.value().log;
  survivor.last = log.entries.empty() ? log.base : log.entries.back().position();
  if (log.doubt) survivor.damage = storage::describe(*log.doubt);
  // The log keeps entries up to the snapshot's end only for slow followers.
  const Index applied = stored.value().snapshots.newest().last.index;
  std::erase_if(log.entries, [&](const raft::Entry& entry) { return entry.index() <= applied; });
  LogPosition last = stored.value().snapshots.newest().last;
  for (raft::Entry& entry : log.entries) {
    const auto command = kv::decode_command(entry.payload());
    if (entry.kind() == raft::EntryKind::kCommand && !command.ok()) {
      const Error unreadable = unreadable_entry(entry, command.error());
      if (if_damaged == IfDamaged::kRefuse) return unreadable;
      survivor.damage = unreadable.message;
      survivor.last = last;
      break;
    }
    last = survivor.entries.emplace_back(std::move(entry)).position();
  }
  return survivor;
}

SharedBytes snapshot_of_all(Survivor survivor) {
  for (const raft::Entry& entry : survivor.entries) {
    if (entry.kind() == raft::EntryKind::kConfiguration) {
      survivor.configuration = raft::Configuration::decode(entry.payload()).value();
    } else if (entry.kind() == raft::EntryKind::kCommand) {
      VESPER_CHECK(survivor.machine.apply(entry.index(), entry.shared_payload()).ok());
    }
    survivor.log_bytes += entry.record().size();
  }
  survivor.machine.raise(kVersion2);  // the lowest that can be written
  return whole_snapshot({.cluster = survivor.identity.cluster,
                         .last = survivor.last,
                         .log_bytes = survivor.log_bytes},
                        survivor.configuration, survivor.machine);
}

}  // namespace vesper::node
