#include "sim/check/node/facts.h"

#include "core/base/memory_plan.h"
#include "core/storage/disk_plan.h"

namespace vesper::sim {

bool NodeFacts::must_accept(const node::Frame& frame) const {
  const raft::Member* const sender = raft.configuration().find(frame.from);
  return is_own(frame) && !raft.doubt() && sender != nullptr &&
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

bool NodeFacts::can_append() const {
  return is_active_leader() && applied == raft.log().last_index() && disk.is_idle() &&
         !may_lack_space();
}

bool NodeFacts::is_active_leader() const {
  return raft.is_leader() && !raft::transfer_target(raft) &&
         raft.configuration().is_voter(config.id) && machine.is_migrated();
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
