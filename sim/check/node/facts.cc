#include "sim/check/node/facts.h"

#include "core/base/memory_plan.h"
#include "core/storage/disk_plan.h"

namespace vesper::sim {

bool NodeFacts::must_accept(const node::Frame& frame) const {
  const raft::Member* const sender = raft.configuration().find(frame.from);
  return frame.cluster == cluster && !raft.doubt() && sender != nullptr &&
         sender->incarnation == frame.incarnation;
}

std::uint64_t NodeFacts::backup_excess() const {
  const node::MemoryUse use = node.memory();
  return use.backups - std::min(use.backups, MemoryPlan(use.limit).buffers());
}

bool NodeFacts::is_short_of_memory() const {
  if (config.store.memory_limit == 0) return false;
  const node::MemoryUse use = node.memory();
  return use.store() + use.replies + backup_excess() > MemoryPlan(use.usable).store(use.keys);
}

bool NodeFacts::is_short_of_disk(std::size_t bytes) const {
  if (!disk.size()) return false;
  const node::DiskUse use = node.disk_use();
  const std::uint64_t segment = storage::DiskPlan({*disk.size(), use.capacity}).segment();
  const std::uint64_t unwritten = node.memory().log - raft.log().memory();
  return use.log + 2 * (segment + bytes + unwritten) > use.log_max / 4 * 3 ||
         use.next_snapshot > use.snapshot_max || node.view().disk_full;
}

bool NodeFacts::is_congested(std::size_t bytes) const {
  constexpr std::size_t kFramingBytes = 160;
  if (!raft.is_leader()) return false;
  const std::size_t uncommitted = as_leader()->uncommitted_bytes;
  if (uncommitted > 0 && uncommitted + bytes + kFramingBytes > config.raft.uncommitted_bytes_max)
    return true;
  if (is_short_of_disk(uncommitted + bytes) ||
      (uncommitted > 0 && uncommitted + bytes + kFramingBytes > node.disk_use().store.uncommitted))
    return true;
  const Instant oldest = proposals.empty() ? last_turn : proposals.front().second;
  if (raft.commit() < raft.log().last_index() && now() - oldest > config.request_timeout * 3 / 4)
    return true;
  if (raft.commit() > applied || 2 * node.memory().log > config.unwritten_bytes_max) return true;
  const std::uint64_t reserve = std::min(limits::kReserveBytes, config.wal.segment_bytes / 4);
  return node.view().log_room < reserve + 2 * bytes + 1024;
}

bool NodeFacts::is_in_office() const {
  return raft.is_leader() && !raft.transfer_target() && raft.configuration().is_voter(config.id) &&
         !may_hold_back;
}

void NodeFacts::report(const char* invariant, const std::string& what,
                       const Witnesses& witnesses) const {
  violations.report(invariant, name_of(config.id) + " " + what,
                    {.nodes = {config.id}, .witnesses = witnesses});
}

void Overdue::check(Sample sample) {
  constexpr std::int64_t kSpareSamples = 3;  // some work takes a few turns
  if (std::exchange(progress_, sample.progress) != sample.progress || !sample.is_due) samples_ = 0;
  if (!sample.is_due || !sample.is_possible) return;
  ++samples_;
  facts_.require(facts_.heartbeat * (samples_ - kSpareSamples) <= patience_, invariant_,
                 "does not {}, although it could for {} heartbeat intervals", work_, samples_);
}

}  // namespace vesper::sim
