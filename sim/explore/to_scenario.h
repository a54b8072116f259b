// Converts a path of the exploration into a scenario, one step per second. Then `vesper-sim run`
// can run it with complete nodes and all checks. Extra steps set when each message arrives or
// whether it is lost, and how long each write takes. The step "timeout" fires timers.
#pragma once

#include <string>

#include "core/base/result.h"
#include "sim/explore/explorer.h"
#include "sim/scenario/scenario.h"

namespace vesper::sim::explore {

// Errors: kInvalid: the scenario language cannot express a step. The caller must run the scenario
// to see whether it shows the violation: a complete node may write two Readys at once, and its
// elections need pre-votes that are granted (PreVotes::kAtOnce).
Result<Scenario> to_scenario(System& system, const Path& path);

}  // namespace vesper::sim::explore
