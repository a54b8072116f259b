// Formats the failure reports that `vesper-sim serve` prints.
#pragma once

#include "apps/vesper-sim/serve/trial.h"

namespace vesper::app {

// Returns the last lines of `output`, indented.
std::string tail_of(std::string_view output);
// Guesses from the end of the program's output whether the program failed only because it passed on
// the error of an injected fault.
bool repeats_error(const TrialResult& failed);
std::string account_of(const TestResult& failed);
std::string account_of(const TrialResult& failed);

// Returns advice on the options that exclude the faults of this failed trial. Empty if no fault hit
// a call.
std::string advice_on_faults(const TrialResult& failed);

}  // namespace vesper::app
