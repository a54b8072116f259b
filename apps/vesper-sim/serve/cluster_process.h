// The process that runs the cluster of one trial, and what it sends to its parent.
#pragma once

#include "apps/vesper-sim/serve/live.h"
#include "sim/serve/plan.h"

namespace vesper::app {

// Where the faults come from, beside those of the scenario.
struct FaultSource {
  enum class Kind : std::uint8_t { kNone, kRehearsal, kPlan, kRandom };
  Kind kind = Kind::kNone;
  sim::AllowedFaults allowed;
  // For kPlan: the calls of the run without faults, and the strikes of this run.
  const std::vector<sim::CallPlace>* rehearsed = nullptr;
  sim::PlannedRun strikes;
};

struct FaultReport {
  std::vector<sim::CallFault> fired;   // of the scenario or the seed
  std::vector<std::size_t> steps_run;  // only the scenario's faults
  std::vector<std::string> effective;  // a word for each fault that had an effect
  std::string unfired;                 // lines
  std::string lasting;  // the kind of a long fault that had not ended when the run did
};

// The last message.
struct ClusterReport {
  std::string error;  // not empty: there was no run
  std::string run;    // as JSON
  FaultReport faults;
  Traffic traffic;
  std::string notes;
  sim::RunFindings findings;  // for the planner
};
using ClusterMessage = std::variant<LiveNews, ClusterReport>;

// Sends its messages to the stop descriptor.
void serve_cluster(LiveOptions options, const FaultSource& source);

inline double in_seconds(Duration time) {
  return static_cast<double>(time.nanoseconds()) * 1e-9;
}

}  // namespace vesper::app
