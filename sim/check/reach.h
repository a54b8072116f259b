// Who can reach whom. Every check of liveness asks here. The answer follows from what the world
// does to messages, not from the words of the scenario that made it so, and not from how well the
// nodes cope: a node cannot excuse its own stall.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "core/base/types.h"

namespace vesper::sim {

class World;

// How well a request and its reply pass between two nodes, from worst to best.
enum class Reach : std::uint8_t {
  kCut,    // by a cut, a partition or a clog
  kDead,   // by losses, which is the same to the nodes
  kPoor,   // too lossy or too slow for the timeouts: the nodes may work together, but need not
  kFair,   // they must work together, although some messages are lost or replayed
  kClear,  // every message arrives
};

Reach reach_between(const World& world, NodeId a, NodeId b);
inline bool must_cooperate(const World& world, NodeId a, NodeId b) {
  return a == b || reach_between(world, a, b) >= Reach::kFair;
}
// "the link from n0 to n1 loses 90% of its messages". Empty: only a cut, or nothing, is in the way.
std::string obstacles_between(const World& world, NodeId a, NodeId b);
// Whether a step withholds some of their messages and lets others pass. If heartbeats pass, no
// node can tell that another leader would do better.
bool is_filtered(const World& world, NodeId a, NodeId b);

// Why the node's machine cannot answer within the timeouts over any link; nothing if it can.
std::optional<std::string> why_too_slow(const World& world, NodeId node);

// Whether no deadline holds, because a link or a machine works only partly: it is poor, or worse
// than in the configuration from which the deadlines are derived. A dead link does not count.
bool is_degraded(const World& world);

}  // namespace vesper::sim
