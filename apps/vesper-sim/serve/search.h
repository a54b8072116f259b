// One search of `vesper-sim serve`: runs the user's command without faults, and then once for each
// seed, and prints the results.
#pragma once

#include "apps/vesper-sim/commands.h"
#include "apps/vesper-sim/hunt/plan.h"
#include "apps/vesper-sim/report/junit.h"
#include "sim/scenario/scenario.h"

namespace vesper::app {

struct ServedSearch {
  sim::Scenario scenario;
  // Without --seed or --seeds, a search that draws faults may go on after these seeds.
  Seeds seeds;
  bool draws = false;             // the seeds add faults to those of the scenario
  bool is_known_failure = false;  // a failure is then neither reduced nor saved once more
};

// Returns the exit status.
int run_search(const ServeCommand& command, const ServedSearch& search, Junit& junit);

}  // namespace vesper::app
