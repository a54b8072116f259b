#include "core/node/flow/memory_budget.h"

#include "core/node/api/steady.h"

namespace vesper::node {

void MemoryBudget::run_turn(Instant now) {
  if (in_.options.memory_limit != 0) limits_.tell({usable()}, now);
}

std::uint64_t MemoryBudget::usable() const {
  constexpr std::uint64_t kLeaseTimerBytes = 160;  // only leaders need it, but any voter may lead
  const std::uint64_t limit = in_.options.memory_limit;
  const std::uint64_t planned = policy::kUncountedBytes + limit / policy::kUncountedDivisor;
  const std::uint64_t uncounted =
      pressure_.fragmentation + kLeaseTimerBytes * in_.machine.store().lease_count();
  return limit - std::min(std::max(uncounted, planned) - planned, limit / 4 * 3);
}

std::uint64_t MemoryBudget::cluster_limit() const {
  std::uint64_t least = usable();
  for (const auto& [id, told] : limits_.heard()) {
    const std::uint64_t limit = told.bytes;
    if ((least == 0 || limit < least) && in_.raft.configuration().is_voter(id)) least = limit;
  }
  return least;
}

// keys_within() and history_within() convert a limit on the size of records (SizeLimit) to a limit
// on memory, because log entries state their limits as memory. Both functions add the memory
// overhead of the current records.
std::uint64_t MemoryBudget::keys_within(std::uint64_t size) const {
  const kv::Store& store = in_.machine.store();
  return std::max<std::uint64_t>(size, 1) + (store.memory() - store.live_bytes());
}

// Even a store that is at its quota may keep a little history. Otherwise each write would need a
// compaction.
std::uint64_t MemoryBudget::history_within(std::uint64_t size) const {
  const std::uint64_t live = in_.machine.store().live_bytes();
  const std::uint64_t room =
      std::min(size - std::min(size - size / 16, live), disk_.all - std::min(disk_.all, live));
  return room + (table().history_memory() - table().history_bytes());
}

std::uint64_t MemoryBudget::keys_max() const {
  return std::min({in_.options.memory_max, MemoryPlan(cluster_limit()).keys(),
                   keys_within(std::min(quota_, disk_.keys))});
}

// A delete moves values into the history without allocating them again. The history's limit
// therefore grows by the deleted values, until new writes need the space.
std::uint64_t MemoryBudget::history_max() const {
  const std::uint64_t deleted = table().deleted_memory();
  const std::uint64_t quota = quota_ + std::min(deleted, quota_ / 16);  // for the tombstones
  return std::min({std::min(in_.options.history_memory_max, SizeLimit::kNone) + deleted,
                   MemoryPlan(cluster_limit()).history(in_.machine.store().memory(), deleted),
                   history_within(std::min(quota, disk_.all))});
}

// `call.memory_max` arrives with the limit of the member that received the client's request. That
// member's options may differ from the leader's.
kv::CallCommand MemoryBudget::with_limits(kv::CallCommand call) const {
  call.memory_max =
      std::min({call.memory_max, MemoryPlan(cluster_limit()).keys(), keys_within(disk_.keys)});
  call.history_max = history_max();
  return call;
}

std::uint64_t MemoryBudget::unfreed() const {
  return table().compacted_memory() + pressure_.pinned + in_.excess_of_backups();
}

std::uint64_t MemoryBudget::excess() const {
  const std::uint64_t live = in_.machine.store().memory();
  const std::uint64_t all = live + table().history_memory() + unfreed();
  return all - std::min(all, MemoryPlan(usable()).store(live));
}

bool MemoryBudget::is_tight() const {
  return excess() > 0 && (unfreed() > 0 || table().compacted() < table().revision());
}

bool MemoryBudget::exceeds_buffers(std::uint64_t bytes) const {
  return bytes > 0 && bytes > MemoryPlan(cluster_limit()).buffers();
}

bool MemoryBudget::must_pause(ByteView command) const {
  if (unfreed() == 0 || excess() <= MemoryPlan(usable()).buffers()) return false;
  const Result<kv::Command> decoded = kv::decode_command(command);
  if (!decoded.ok()) return false;
  const auto* call = std::get_if<kv::DecodedCall>(&decoded.value());
  return call ? kv::has_put(call->operation)
              : std::holds_alternative<kv::PutCommand>(decoded.value());
}

void MemoryBudget::note_shortage(Instant now, Index applied) {
  if (shortage_ == Shortage::kNone) short_since_ = now;
  shortage_ = now - short_since_ < in_.raft.config().waits.of(kBlockingTime) ? Shortage::kBrief
                                                                             : Shortage::kLasting;
  // A new leader renews no lease until it has applied its log, so it must not wait for readers to
  // release memory.
  const auto* leader = std::get_if<raft::Leader>(&in_.raft.role());
  if (leader && applied < leader->first_of_term && excess() > MemoryPlan(usable()).buffers())
    shortage_ = Shortage::kLasting;
  if (unfreed() == 0 || excess() == 0) shortage_ = Shortage::kNone;
}

// Freeing up to exactly the revision of a large delete allocates a tombstone for each deleted key.
// If a long reply still holds the deleted records, the keys would be in memory twice, so freeing
// stops before such a revision.
kv::Revision MemoryBudget::freeing_limit(kv::Revision kept) const {
  if (!pressure_.has_long_replies) return kept;
  kept = std::min(kept, table().compacted());
  while (table().tombstone_memory(kept) > MemoryPlan(usable()).buffers()) --kept;
  return kept;
}

MemoryUse MemoryBudget::use() const {
  return {.limit = in_.options.memory_limit,
          .usable = usable(),
          .cluster_limit = cluster_limit(),
          .quota = in_.options.quota,
          .disk = disk_,
          .keys_max = keys_max(),
          .history_max = history_max(),
          .keys = in_.machine.store().memory(),
          .history = table().history_memory(),
          .compacted = table().compacted_memory(),
          .replies = pressure_.pinned,
          .shortage = shortage_};
}

void MemoryBudget::verify() const {
  limits_.verify();
  // A limit of zero means "unlimited", so a real limit must never fall to zero.
  for (const auto& [member, limit] : limits_.heard()) VESPER_CHECK(limit.bytes != 0);
  VESPER_CHECK(keys_max() > 0);
}

}  // namespace vesper::node
