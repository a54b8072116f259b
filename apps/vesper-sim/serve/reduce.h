// Reduces a failing scenario to the fewest faults with which the user's command still fails. Unlike
// the runs of sim/shrink/shrink.h, each run here takes real seconds and is not deterministic. So a
// run that passes does not prove that its scenario cannot fail.
#pragma once

#include "apps/vesper-sim/serve/trial.h"

namespace vesper::app {

bool has_faults(const sim::Scenario& scenario);
// Removes the faults, except for steps that other parts of the scenario refer to.
// Requires: the scenario is a result of sim::drawn().
sim::Scenario without_faults(const sim::Scenario& scenario);

struct Reduced {
  TrialResult smallest;
  // How often smallest.scenario was run, not counting the failure given to reduce_faults().
  std::size_t reruns = 0;
  std::size_t failed_reruns = 0;
  bool is_out_of_time = false;  // time ran out before all smaller scenarios were tried
};
// `seconds` is the time budget: no new run starts after it is used up.
Reduced reduce_faults(const Trials& trials, TrialResult failed, double seconds);

}  // namespace vesper::app
