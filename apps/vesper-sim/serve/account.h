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

// For a failure under planned faults: which options leave such faults out. Lines, or empty.
std::string advice_on_faults(const TrialResult& failed);

}  // namespace vesper::app
