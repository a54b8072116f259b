// Builds the table that --matrix prints: how often each fault was injected, and what the clusters
// did in the runs with that fault. The counts come from each run's event counters
// (RunResult::marks). A run has several faults, so a row shows correlation, not cause.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "sim/run/runner.h"

namespace vesper::app {

class FaultMatrix {
 public:
  FaultMatrix();

  // `has_failed` is false also for a run that is undecided or poorly served.
  void add(const sim::RunResult& run, bool has_failed);
  std::string report() const;
  // {"faults": {NAME: {"times": N, "runs": N, "masked": N, ...}, ...}}
  std::string json() const;

 private:
  struct Row {
    sim::Mark fault;
    std::uint64_t times = 0;
    // The fields below count runs. A masked run has passed without a repair, a refusal or a stop.
    std::uint64_t runs = 0;
    std::uint64_t masked = 0;
    std::uint64_t repaired = 0;
    std::uint64_t refused = 0;
    std::uint64_t stopped = 0;
    std::uint64_t failed = 0;
  };
  std::vector<Row> rows_;
};

}  // namespace vesper::app
