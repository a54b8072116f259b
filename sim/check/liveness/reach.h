// Rates how well each machine and link works, for the checks of liveness. A rating follows only
// from the simulated delays, losses and faults. It does not depend on how the scenario names a
// fault. Nor does it depend on the nodes' behaviour, so a node that stalls cannot lower what is
// expected of it.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "core/base/types.h"
#include "sim/world/world.h"

namespace vesper::sim {

// How well a request and its reply pass a link or a machine, from worst to best.
enum class Reach : std::uint8_t {
  kCut,       // a cut, partitioned or clogged (stalled) link; or a node that cannot vote
  kDead,      // (almost) all messages are lost, which looks like a cut to the nodes
  kPoor,      // too lossy or too slow for the timeouts: requests may succeed, but need not
  kImpaired,  // worse than configured because of a fault, but requests must succeed in the end
  kFair,      // healthy, although some messages are lost or replayed
  kClear,     // healthy, and every message arrives
};

std::vector<NodeId> all_machines(const WorldConfig& config);
// Whether the node runs, is not paused, and has not had its disk wiped. Its log may be in doubt.
bool takes_part(const World& world, NodeId node);
inline bool can_vote(const World& world, NodeId node) {
  return takes_part(world, node) && !world.view(node).doubt;
}
// Whether no fault slows the node's disk or processor, or disturbs its clock.
bool is_as_configured(const World& world, NodeId node);
// Rates the node's disk, processor and clock. Requires: takes_part.
Reach reach_of(const World& world, NodeId node);
// Rates the link in both directions, without the machines at its ends.
Reach reach_between(const World& world, NodeId a, NodeId b);
inline bool must_cooperate(const World& world, NodeId a, NodeId b) {
  return reach_between(world, a, b) >= Reach::kImpaired;
}
// The worst rating among the machines that take part and their links, except links that are cut or
// dead. If the result is below kFair, the world has a partial fault.
Reach worst_reach(const World& world);

// Describes losses and delays, such as "the link from n0 to n1 loses 90% of its messages". Cuts are
// not described. Empty if there is nothing to report.
std::string obstacles_between(const World& world, NodeId a, NodeId b);
// Whether a scenario step has recently dropped, held or long delayed a message in this direction.
bool is_withheld(const World& world, NodeId from, NodeId to);
// Whether a scenario step withholds some messages between the two nodes and lets others pass. Such
// a fault can excuse a stall: while heartbeats pass, no node can tell that another leader would do
// better.
bool is_filtered(const World& world, NodeId a, NodeId b);

// Says why the node's disk or processor alone is too slow for the timeouts; nullopt if neither is.
std::optional<std::string> why_too_slow(const World& world, NodeId node);

// Whether the disk accepts no writes because it is stalled or full. Requires: the node is up.
bool has_broken_disk(const World& world, NodeId node);

}  // namespace vesper::sim
