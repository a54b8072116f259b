// One live run: the members of a scenario listen on loopback ports and follow the wall clock. The
// first leader is elected at once, so the times of steps count from about `on_ready`. The run ends
// when it is stopped or fails, whatever the scenario's duration is. It starts no thread.
#pragma once

#include "sim/scenario/runner.h"
#include "sim/service/injector.h"

namespace vesper::app {

struct LiveOptions {
  sim::Scenario scenario;
  std::uint64_t seed = 1;
  sim::FaultChooser chooser;     // optional
  std::uint16_t first_port = 0;  // of n0, and the others follow it; 0: the system chooses
  std::string recording;         // a path; empty: none
  int stop_descriptor = -1;      // the run stops when this is readable or closed
  // Gets the founders' URLs when a first call would succeed.
  std::function<void(const std::vector<std::string>&)> on_ready;
  // Optional. Gets each fault of a node or a call as it happens.
  std::function<void(Instant, const std::string&)> on_fault;
  sim::Observers observers;
};

struct LiveResult {
  sim::RunResult run;
  std::vector<sim::FiredFault> fired;
  std::vector<sim::CallFault> unfired;
  std::map<std::size_t, Instant> steps_run;  // by their place in the scenario
  std::uint64_t connections = 0;
  std::uint64_t calls = 0;
  Duration worst_lag;  // behind the wall clock
};

// Errors: kIo, for a port or the recording.
Result<LiveResult> run_live(const LiveOptions& options);

}  // namespace vesper::app
