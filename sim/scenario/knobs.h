// Internal sizes of a node that a scenario may shrink, as with FoundationDB's knobs. A run is far
// too short to fill a queue or a slice of the real size. Each knob is a key of [cluster], and this
// list is all that the parser, the hunt and the shrinker know about it.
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
  // Requires: the size is not 0. One above the real size changes nothing.
  void (*shrink)(node::NodeConfig& config, std::uint64_t size);
};

std::span<const Knob> all_knobs();

}  // namespace vesper::sim
