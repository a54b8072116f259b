#include "core/node/log/stored_state.h"

#include "core/snapshot/store_room.h"

namespace vesper::node {

namespace {

std::uint64_t puts_in(const kv::Operation& operation) {
  const auto* transaction = std::get_if<kv::Transaction>(&operation.what);
  if (transaction == nullptr) return std::holds_alternative<kv::Put>(operation.what) ? 1 : 0;
  std::uint64_t puts = 0;
  for (const kv::Operation& each : transaction->success) puts += puts_in(each);
  for (const kv::Operation& each : transaction->failure) puts += puts_in(each);
  return puts;
}

// An upper bound on the memory that an entry adds to keys and history. Stored values that the entry
// copies are not counted.
std::uint64_t growth_by(const raft::Entry& entry) {
  const auto call = kv::decode_call(entry.payload());
  kv::Operation operation;
  const bool is_decoded =
      call && !kv::decode_operation(call->operation, operation, RequestLimits::widest());
  const std::uint64_t records = std::max<std::uint64_t>(is_decoded ? puts_in(operation) : 0, 1);
  return entry.payload().size() + records * kv::kRecordOverhead;
}

// Sums growth_by over the entries after the snapshot, and collects their TermStarts, while the WAL
// is read, because not all of these entries stay in memory.
class LogSummary final : public storage::LogVisitor {
 public:
  explicit LogSummary(Index snapshot) : snapshot_(snapshot) {}

  void on_record(const storage::LogRecord& record) override {
    const auto* entry = std::get_if<raft::Entry>(&record.content);
    if (entry == nullptr || entry->index() <= snapshot_) return;
    growth_ += growth_by(*entry);
    while (!starts_.empty() && starts_.back().first >= entry->index()) starts_.pop_back();
    if (const auto start = term_start_of(*entry)) starts_.push_back(*start);
  }
  const std::vector<kv::TermStart>& starts() const { return starts_; }
  std::uint64_t growth() const { return growth_; }

 private:
  Index snapshot_;
  std::uint64_t growth_ = 0;
  std::vector<kv::TermStart> starts_;
};

// Whether this node is the only member, so that no other node can have a copy of the lost entries.
// The cluster may have grown or shrunk, so the latest readable configuration decides, even if
// recovery will drop that configuration's entry. If that entry was the last in the log, the result
// is false: the entry may have removed the leader, which may still have the whole log.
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
                                       IfDamaged if_damaged, LogSummary& summary) {
  const bool is_suspect = suspicion.known || suspicion.snapshot;
  if (is_suspect && if_damaged == IfDamaged::kRefuse) {
    return Error{ErrorCode::kCorruption, suspicion.snapshot ? suspicion.snapshot->message
                                                            : storage::describe(*suspicion.known)};
  }
  if (!is_suspect) {
    auto log = storage::Wal::recover(disk, identity, options, snapshot, &summary);
    const bool is_damaged = !log.ok() && log.error().code == ErrorCode::kCorruption;
    if (!is_damaged || if_damaged == IfDamaged::kRefuse) return log;
  }
  summary = LogSummary(snapshot.index);
  return storage::Wal::salvage(disk, identity, options, snapshot, suspicion, &summary);
}

Result<StoredState> read_files(storage::Disk& disk, const storage::Identity& identity,
                               const StorageOptions& options, IfDamaged if_damaged) {
  auto known = storage::read_doubt(disk, identity.incarnation);
  if (!known.ok()) return known.error();
  auto lineage = storage::read_lineage(disk, identity);
  if (!lineage.ok()) return lineage.error();
  storage::Wal::Suspicion suspicion{.known = std::move(known.value())};

  Snapshots snapshots(disk, options.snapshots, options.sessions);
  kv::StateMachine machine(options.sessions, identity.founding_version);
  raft::Configuration members = raft::Configuration::of_founders(identity.founders);
  const Status loaded =
      snapshots.recover(identity.cluster, machine, members, store_room(options.memory_limit));
  const bool is_too_large = !loaded.ok() && loaded.error().code == ErrorCode::kLimit;
  if (!loaded.ok() && !is_too_large) {
    if (loaded.error().code != ErrorCode::kCorruption) return loaded.error();
    suspicion.snapshot = loaded.error();
    suspicion.snapshot_files = snapshots.files_found();
  }

  const LogPosition snapshot = snapshots.newest().last;
  LogSummary summary(snapshot.index);
  auto log = read_log(disk, identity, options.wal, snapshot, suspicion, if_damaged, summary);
  if (!log.ok()) return log.error();
  if (is_too_large) {
    const std::uint64_t least = snapshots.recovered_memory();
    return does_not_fit("the store", {least, least + summary.growth()}, options.memory_limit);
  }
  if (if_damaged == IfDamaged::kGoOnWithOthers && log.value().hard_state.term < snapshot.term) {
    return Error{ErrorCode::kCorruption,
                 "the WAL has an earlier term than the snapshot, so the disk has lost a write, and "
                 "this node may have forgotten a vote. Replace the member. If the cluster has no "
                 "quorum without it, ask vesperctl doctor"};
  }
  // If an earlier run has already recorded the loss, is_alone is not checked again. The cluster had
  // other members then, but the entry that lists them may have been dropped since.
  if (if_damaged == IfDamaged::kGoOnWithOthers && log.value().doubt && !suspicion.known &&
      is_alone(identity.node, snapshots, members, log.value())) {
    return Error{ErrorCode::kCorruption,
                 storage::describe(*log.value().doubt) + ", and no other node has a copy"};
  }
  return StoredState{.snapshots = std::move(snapshots),
                     .machine = std::move(machine),
                     .members = std::move(members),
                     .log = std::move(log.value()),
                     .log_growth = summary.growth(),
                     .lineage = std::move(lineage.value()),
                     .term_starts = summary.starts()};
}

// Applies the whole log as a dry run, to check that the store fits into memory after each entry.
// `stored` cannot be used afterwards, because the last entries may not be committed.
Status try_log(storage::Disk& disk, StoredState stored, std::uint64_t memory_limit) {
  const kv::Store& store = stored.machine.store();
  std::uint64_t held = stored.snapshots.recovered_memory();
  const auto fits = [&](const raft::Entry& entry) {
    if (!apply_at_once(entry, stored.machine).ok()) return false;  // the node will stop here
    stored.log_growth -= growth_by(entry);
    // Excludes tombstones, as a running node does, because a delete allocates no tombstone and is
    // never refused.
    held = store.memory() + store.keys().history_memory() - store.keys().tombstone_memory();
    return held <= store_room(memory_limit);
  };
  const storage::WalReader reader(disk, stored.log.wal);
  VESPER_TRY(reader.scan(stored.log.whole(), stored.snapshots.newest().last.index, fits));
  if (held <= store_room(memory_limit)) return {};
  return does_not_fit("the store", {held, held + stored.log_growth}, memory_limit);
}

}  // namespace

Result<StoredState> read_stored_state(storage::Disk& disk, const storage::Identity& identity,
                                      const StorageOptions& options, IfDamaged if_damaged) {
  auto stored = read_files(disk, identity, options, if_damaged);
  if (!stored.ok()) return stored;
  const std::uint64_t most =
      stored.value().snapshots.recovered_memory() + stored.value().log_growth;
  if (most <= store_room(options.memory_limit)) return stored;
  VESPER_TRY(try_log(disk, std::move(stored.value()), options.memory_limit));
  return read_files(disk, identity, options, if_damaged);
}

Status apply_at_once(const raft::Entry& entry, kv::StateMachine& machine) {
  if (!entry.has_command()) return {};
  const auto applied = machine.apply(entry.index(), entry.shared_payload(), entry.term());
  if (!applied.ok()) return unreadable_entry(entry, applied.error());
  kv::Work work = kv::Work::unlimited();
  machine.sweep(work);
  machine.free(INT64_MAX, work);
  return {};
}

std::optional<kv::TermStart> term_start_of(const raft::Entry& entry) {
  const auto raise = entry.has_command() ? kv::decode_raise(entry.payload()) : std::nullopt;
  if (!raise || raise->id == 0) return std::nullopt;
  return kv::TermStart{entry.term(), entry.index(), raise->id};
}

Error unreadable_entry(const raft::Entry& entry, const Error& why) {
  return {ErrorCode::kMismatch,
          "entry " + std::to_string(entry.index().value()) + " of term " +
              std::to_string(entry.term().value()) + " cannot be applied (" + why.message +
              "). Skipping it would give a wrong state. Use the release that wrote it, or a later "
              "one; `vesperctl wal dump` shows the log"};
}

}  // namespace vesper::node
