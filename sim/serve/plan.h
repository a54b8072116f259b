// The faults that `vesper-sim serve` draws from a seed (sim/SERVE.md).
#pragma once

#include "sim/scenario/scenario.h"
#include "sim/service/injector.h"

namespace vesper::sim {

// Three members, and no fault.
Scenario default_scenario();
// The same with faults of nodes until the horizon, one at a time. Each is one step that ends by
// itself, so any subset of the steps is a scenario too.
Scenario draw_scenario(std::uint64_t seed, Duration horizon);
// Faults of calls. It has state, so each run needs a new one.
FaultChooser draw_chooser(std::uint64_t seed);

}  // namespace vesper::sim
