// Puts the results of `serve` into words.
#pragma once

#include "apps/vesper-sim/serve/trial.h"

namespace vesper::app {

// Its last lines, indented.
std::string tail_of(std::string_view output);
// A guess from its last lines: the program has only passed on the error of a fault.
bool repeats_error(const TrialResult& failed);
std::string account_of(const TestResult& failed);
std::string account_of(const TrialResult& failed);

// Pairs of a run of the plan and one of its faults.
using TriedFaults = std::set<std::pair<std::size_t, std::size_t>>;
std::string account_of(const sim::FaultPlan& plan, const TriedFaults& tried);

}  // namespace vesper::app
