// Finds out whether the nodes and links that work form a quorum, for the checks of liveness.
#pragma once

#include <functional>
#include <optional>
#include <vector>

#include "sim/check/liveness/reach.h"

namespace vesper::sim {

// The nodes that share one history of the log. A world has several groups only after a disaster,
// which is a restore or a forced new cluster (timeline_groups.h).
struct Group {
  std::vector<NodeId> nodes;
  // The voters of each configuration in force. A quorum has a majority of each of these lists.
  std::vector<std::vector<NodeId>> voters;

  void require(const raft::Configuration& configuration);
};

// Requires: there was no disaster.
Group whole_cluster(const World& world);
// Returns the group's leader. For a group of nodes that were restored together, the leader may be a
// node outside the group.
std::optional<NodeId> leader_of(const World& world, const Group& group);

// works(a, b) says whether the link between two nodes is good enough, and works(a, a) whether the
// node itself is.
using Works = std::function<bool(NodeId, NodeId)>;
// Accepts the nodes and links that are rated `least` or better. `world` must outlive the result.
Works at_least(const World& world, Reach least);

// Whether some working nodes form a quorum and all reach each other. If `with` is given, that node
// must be among them.
bool has_quorum(const Group& group, const Works& works, std::optional<NodeId> with = {});
// Whether the leader works, and forms a quorum with the working nodes that it reaches. These nodes
// need not reach each other.
bool leads_quorum(const Group& group, const Works& works, NodeId leader);

}  // namespace vesper::sim
