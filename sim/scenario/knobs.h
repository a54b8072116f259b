// Knobs, as in FoundationDB, are a node's internal size limits and waiting times that a scenario
// may change. They exist because a run is far too short to fill a queue of production size, or to
// reach the end of a long wait. Each knob is a key of [cluster]. The parser, the hunt and the
// shrinker know the knobs only through all_knobs().
#pragma once

#include <span>

#include "core/node/config.h"
#include "sim/faults/action.h"

namespace vesper::sim {

struct Knob {
  KeyWord key;
  // The range from which a hunt draws the value: small enough that a run reaches the limit, and
  // large enough that the cluster makes progress.
  std::uint64_t least;
  std::uint64_t most;
  // Requires: the value is not 0. A size above the production size changes nothing.
  void (*apply)(node::NodeConfig& config, std::uint64_t value);
  // If true, the value is not a size but a percentage of the production waiting time. A scenario
  // may then not exceed `most`, because longer waits would miss the liveness checks' deadlines.
  bool is_wait = false;
};

std::span<const Knob> all_knobs();

}  // namespace vesper::sim
