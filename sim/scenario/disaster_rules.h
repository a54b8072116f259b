// The parser's rules for scenarios with backups, restores or forced new clusters. The rules refuse
// what no run could carry out or check. The parser passes the part of the scenario that it has read
// so far, so if two things exclude each other, the error is reported at the second.
#pragma once

#include "sim/scenario/scenario.h"

namespace vesper::sim {

std::optional<RuleProblem> check_disasters(const Scenario& before, const Step& step);
// Checks a [[fault]]. `with` is the scenario up to and including that table.
std::optional<RuleProblem> check_disasters(const Scenario& with);
// `key` is the TOML key whose value is the condition.
std::optional<RuleProblem> check_disasters(const Scenario& before, std::string_view key,
                                           const Condition& condition);

}  // namespace vesper::sim
