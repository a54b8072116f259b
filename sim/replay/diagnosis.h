// Concludes from aligned recordings (alignment.h) what none of them says: which frames were lost,
// which links were broken, and when a node ran without a recording. A time line calls it.
#pragma once

#include <map>
#include <span>

#include "sim/replay/survey.h"

namespace vesper::sim {

struct Diagnosis {
  struct Node {
    std::vector<Survey*> lives;  // in order of time
    // The node has no recording, or other nodes hear of it before its first recorded life.
    bool begins_unrecorded = false;
  };
  // Each node that has a recording, or that a recording mentions.
  std::map<NodeId, Node> nodes;
  // When a link begins to lose or to hold back all frames, and when that ends.
  std::multimap<Instant, LinkFault> links;
  Instant end;  // of the last life
};

// Also sets FrameEnd::loss, Survey::end and Survey::is_heard_later.
Diagnosis diagnose(std::span<Survey> lives);

}  // namespace vesper::sim
