// What the program that has started and disturbed real nodes knows beside their recordings.
#pragma once

#include <functional>
#include <vector>

#include "sim/run/runner.h"

namespace vesper::sim {

struct Surroundings {
  // One call of an observer about a fault or a client's operation, with the time `at`. The end of
  // each process that ends during the run needs a call of on_crash.
  struct Told {
    Instant at;
    std::function<void(WorldObserver&)> tell;
  };
  const Scenario& scenario;  // drawn
  const RunResult& result;   // with its story; times count from `origin`
  Instant origin;            // the reading of the nodes' common clock at the run's time 0
  std::vector<Told> told;    // in order of time, counted from `origin`
};

}  // namespace vesper::sim
