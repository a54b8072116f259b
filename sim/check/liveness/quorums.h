// The one search for a quorum.
#pragma once

#include <functional>
#include <optional>
#include <vector>

#include "sim/check/liveness/reach.h"

namespace vesper::sim {

// The nodes of one history. A world has several only after a disaster (lineage_groups.h).
struct Group {
  std::vector<NodeId> nodes;
  // Of each configuration in force. A quorum has a majority of each.
  std::vector<std::vector<NodeId>> voters;

  void require(const raft::Configuration& configuration);
};

// Requires: there was no disaster.
Group whole_cluster(const World& world);
// It may be outside of the group, if that is a restore.
std::optional<NodeId> leader_of(const World& world, const Group& group);

// Whether the link between two nodes is good enough; for one node twice, whether that node is.
using Works = std::function<bool(NodeId, NodeId)>;
// The world must outlive the result.
Works at_least(const World& world, Reach least);

// Whether some working nodes, among them `with`, are a quorum and all reach each other.
bool has_quorum(const Group& group, const Works& works, std::optional<NodeId> with = {});
// The same if they need to reach only the leader.
bool leads_quorum(const Group& group, const Works& works, NodeId leader);

}  // namespace vesper::sim
