// Plays a scenario on real processes, and judges its end.
#pragma once

#include "apps/vesper-sim/real/client_history.h"
#include "apps/vesper-sim/real/processes.h"
#include "sim/run/runner.h"

namespace vesper::app::real {

struct Played {
  sim::RunResult result;
  Instant origin;  // the reading of the machine's clock at the run's time 0
};

// When it returns, no node runs any more. Requires: the scenario is drawn, and has no line that
// limits.h refuses.
Played play(const sim::Scenario& scenario, const sim::RunOptions& options, ProcessSetup setup,
            ClientHistory& history);

}  // namespace vesper::app::real
