// Turns the table [nemesis] of a scenario into steps. The faults are the episodes of a hunt
// (hunt_episodes.h), limited to the kinds and the span of time that the table names.
#pragma once

#include <string>
#include <vector>

#include "sim/scenario/scenario.h"

namespace vesper::sim {

// The words that `kinds` accepts. Each is the name of an action.
std::vector<std::string> nemesis_kinds();
// The default of `kinds`: the faults that lose no data and leave the members as they are.
std::vector<std::string> usual_nemesis_kinds();

// Appends the steps for the scenario's seed, and removes the table. Requires: all other random
// choices of the scenario have been made. With `is_possible`, an episode has only steps that the
// function accepts.
void draw_nemesis(Scenario& scenario, ScenarioUse use, bool (*is_possible)(const Step&) = nullptr);

}  // namespace vesper::sim
