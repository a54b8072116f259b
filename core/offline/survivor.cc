#include "core/offline/survivor.h"

#include <algorithm>

#include "core/node/log/divergence_note.h"

namespace vesper::node {

namespace {

Status take_entry(const raft::Entry& entry, Survivor& survivor) {
  VESPER_TRY(apply_at_once(entry, survivor.machine));
  if (entry.kind() == raft::EntryKind::kConfiguration) {
    survivor.configuration = raft::Configuration::decode(entry.payload()).value();
  }
  survivor.last = entry.position();
  survivor.log_bytes += entry.record().size();
  return {};
}

}  // namespace

Result<Survivor> read_survivor(storage::Disk& disk, IfDamaged if_damaged,
                               kv::SessionBounds sessions) {
  const auto read = read_divergence_note(disk);
  if (!read.ok()) return read.error();
  const std::optional<DivergenceNote>& note = read.value();
  if (note && !note->is_fork) return note->refusal();
  auto identity = storage::read_identity(disk);
  if (!identity.ok()) return identity.error();
  if (!identity.value())
    return Error{ErrorCode::kInvalid, "the directory contains neither an identity nor a log"};
  if (!identity.value()->formed())
    return Error{ErrorCode::kInvalid, "the node does not belong to a cluster yet"};
  Survivor survivor;
  if (note) survivor.fork_note = note->why;
  survivor.identity = std::move(*identity.value());
  auto stored = read_stored_state(
      disk, survivor.identity, {.wal = storage::kBoundedCache, .sessions = sessions}, if_damaged);
  if (!stored.ok()) return stored.error();

  survivor.machine = std::move(stored.value().machine);
  survivor.configuration = std::move(stored.value().members);
  survivor.log_bytes = stored.value().snapshots.log_bytes();
  storage::RecoveredLog& log = stored.value().log;
  if (log.doubt) survivor.damage = storage::describe(*log.doubt);
  survivor.last = stored.value().snapshots.newest().last;
  survivor.commit = std::max(survivor.last.index, log.commit.index);
  Status applied;
  const auto take = [&](const raft::Entry& entry) {
    applied = take_entry(entry, survivor);
    return applied.ok();
  };
  VESPER_TRY(storage::WalReader(disk, log.wal).scan(log.whole(), survivor.last.index, take));
  if (!applied.ok()) {
    if (if_damaged == IfDamaged::kRefuse) return applied.error();
    survivor.damage = applied.error().message;
  }
  survivor.commit = std::min(survivor.commit, survivor.last.index);
  return survivor;
}

std::string where_newer_data_may_be(const raft::Configuration& members,
                                    const std::vector<NodeId>& used) {
  std::string missing;
  for (const raft::Member& each : members.members()) {
    // A substitute may have become a voter in entries that this log lacks.
    if (raft::has(used, each.id) || !(members.is_voter(each.id) || each.becomes_voter)) continue;
    missing += (missing.empty() ? "" : ", ") + name_of(each.id) +
               (each.address.empty() ? "" : " at " + each.address);
  }
  if (missing.empty()) return {};
  return "newer data may exist in the data directories of " + missing + '.';
}

}  // namespace vesper::node
