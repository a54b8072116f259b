// Decides whether a fault would leave a healthy quorum, for steps with `keep_quorum = true`. The
// guard is cautious: every node or link that a fault touches counts as lost, however mild the fault
// is, and so does a node with a fault that has not taken effect yet.
#pragma once

#include <vector>

#include "sim/faults/list.h"

namespace vesper::sim {

struct Harm {
  std::vector<NodeId> nodes;
  std::vector<LinkEnds> links;
};

// Whether the action works on all links or nodes, so that the guard could never allow it.
bool touches_everything(const Action& action);
// The nodes and links that the action would affect if it ran now. `nodes` are the nodes that the
// action selects (nodes_of in list.h).
Harm harm_of(const Action& action, const Stage& stage, const std::vector<NodeId>& nodes);
// Whether, after `harm`, a quorum of healthy voters would still reach each other in both
// directions.
bool leaves_quorum(const World& world, const Harm& harm);

}  // namespace vesper::sim
