// Internal sizes of a node that a scenario may shrink, and waits that it may shorten or stretch, as
// with FoundationDB's knobs. A run is far too short to fill a queue of the real size, or to see the
// end of a long wait. Each knob is a key of [cluster], and this list is all that the parser, the
// hunt and the shrinker know about the knobs.
#pragma once

#include <span>

#include "core/node/node.h"
#include "sim/faults/action.h"

namespace vesper::sim {

struct Knob {
  KeyWord key;
  // What a hunt draws from: small enough to be reached, and large enough for progress.
  std::uint64_t least;
  std::uint64_t most;
  // Requires: the value is not 0. A size above the real one changes nothing.
  void (*apply)(node::NodeConfig& config, std::uint64_t value);
  // The value is not a size, but a percentage of the real wait. A scenario may not exceed `most`,
  // because the deadlines of liveness leave no room for longer waits.
  bool is_wait = false;
};

std::span<const Knob> all_knobs();

}  // namespace vesper::sim
