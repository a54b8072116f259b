// Writes a scenario as the text of a file, for example one that the random search has drawn. Only
// values that differ from the defaults are written.
#pragma once

#include <string>

#include "sim/scenario/scenario.h"

namespace vesper::sim {

// Ensures: parse_scenario of the text gives an equal scenario. Requires: the scenario has a name.
std::string serialize_scenario(const Scenario& scenario);
// As the value of `expect`, or "success" if it has no part.
std::string format_answer(const AnswerSpec& answer);

}  // namespace vesper::sim
