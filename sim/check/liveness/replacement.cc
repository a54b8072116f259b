#include "sim/check/liveness/replacement.h"

#include "core/node/api/policy.h"
#include "sim/check/liveness/capacity.h"
#include "sim/check/liveness/quorums.h"

namespace vesper::sim {

bool is_replacement_due(const World& world) {
  const WorldConfig& config = world.config();
  const std::optional<NodeId> leader = world.leader();
  if (!config.node.auto_replaces || !leader || world.had_disaster()) return false;
  const raft::Configuration& members = world.members();
  // No replacement is demanded if an operator has changed the number of members.
  if (members.members().size() - (members.replacement() ? 1 : 0) != config.nodes) return false;
  bool is_needed = members.replacement().has_value();
  for (NodeId initial; initial.value() < config.nodes; initial = initial.next()) {
    const NodeId node = world.occupant_of(initial);
    const bool needs_id = world.is_wiped(node) || members.find(node) == nullptr;
    if (!world.is_up(node) || world.is_paused(node) || reach_of(world, node) != Reach::kClear ||
        reach_between(world, node, *leader) != Reach::kClear)
      return false;
    // A stopped node excuses the replacement, because a fault may have stopped the node. The
    // exception is a node with a wiped and undamaged disk, which has no reason to stop.
    if (world.has_stopped(node) && (!world.is_wiped(node) || world.is_struck(node))) return false;
    if (needs_id && members.next_id().value() >= config.all_nodes()) return false;
    is_needed |= needs_id;
  }
  return is_needed && !Capacity(config).is_limited() &&
         has_quorum(whole_cluster(world), at_least(world, Reach::kFair));
}

Duration longest_replacement_backoff(const World& world) {
  const WaitScales& waits = world.config().node.raft.waits;
  Duration backoff = waits.of(node::policy::kFirstReplacementBackoff);
  for (std::uint32_t id = world.config().nodes + 1; id < world.members().next_id().value(); ++id) {
    backoff = std::min(backoff * node::policy::kReplacementBackoffFactor,
                       waits.of(node::policy::kLongestReplacementBackoff));
  }
  return backoff;
}

}  // namespace vesper::sim
