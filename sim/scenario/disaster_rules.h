// What a scenario with backups, restores or forced new clusters must not say, because no run could
// do or check it. The parser asks with the scenario as far as it has read it, so the second of two
// things that exclude each other is refused.
#pragma once

#include "sim/scenario/scenario.h"

namespace vesper::sim {

std::optional<RuleProblem> check_disasters(const Scenario& before, const Step& step);
// `with`: the scenario up to and including a [[fault]].
std::optional<RuleProblem> check_disasters(const Scenario& with);
// `key` is where the condition stands.
std::optional<RuleProblem> check_disasters(const Scenario& before, std::string_view key,
                                           const Condition& condition);

}  // namespace vesper::sim
