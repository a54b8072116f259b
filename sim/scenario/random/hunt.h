// The random search draws a whole scenario from a seed: machines, a workload, a starting state and
// faults, each from a random stream of its own. The scenario can be run, written to a file and read
// back like any other.
#pragma once

#include <cstdint>

#include "sim/scenario/scenario.h"

namespace vesper::sim {

// Ensures: the scenario is drawn and depends only on the seed.
Scenario hunt_scenario(std::uint64_t seed);

}  // namespace vesper::sim
