// Reduces a failing scenario to as few faults as still make the user's command fail. Unlike in
// sim/search/shrink.h, each run costs real seconds and is not deterministic, so a run that passes
// does not prove that its scenario cannot fail.
#pragma once

#include "apps/vesper-sim/serve/trial.h"

namespace vesper::app {

bool has_faults(const sim::Scenario& scenario);
// Steps that other lines refer to remain. Requires: the scenario is drawn.
sim::Scenario without_faults(const sim::Scenario& scenario);

struct Reduced {
  TrialResult smallest;
  // The runs of the scenario of `smallest`, not counting the failure given to reduce_faults().
  std::size_t reruns = 0;
  std::size_t failed_reruns = 0;
  bool is_out_of_time = false;  // before all smaller scenarios were tried
};
// Starts no run after `seconds`.
Reduced reduce_faults(const Trials& trials, TrialResult failed, double seconds);

}  // namespace vesper::app
