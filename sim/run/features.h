// Finds out which features (sim/check/coverage/features.h) a finished run had.
#pragma once

#include "sim/scenario/scenario.h"
#include "sim/world/marks.h"

namespace vesper::sim {

// Adds the features to the run's marks. A setting counts if the scenario has it, and an action only
// if the marks show that it has happened. Requires: the scenario is drawn.
void mark_features(const Scenario& scenario, Marks& marks);

}  // namespace vesper::sim
