// Runs a simulated cluster that real clients can use (a "live run"): the members of a scenario
// listen on loopback ports and follow the wall clock. The first leader is elected at once, so the
// times of the scenario's steps count from about news::Ready. The run ends when it is stopped or
// fails, whatever the scenario's duration is. It starts no thread.
#pragma once

#include "sim/remarks/call_remark.h"
#include "sim/run/runner.h"
#include "sim/serve/inputs.h"
#include "sim/service/injector.h"

namespace vesper::app {

// The events that a run reports to LiveOptions::tell while it is in progress.
namespace news {
// The cluster is ready for a client's first call.
struct Ready {
  std::vector<std::string> urls;  // of the initial members
  std::string control;
};
struct Fault {
  Duration at;
  std::string sentence;
  Duration lasts;
  Duration lease;  // the longest Target::lease_time so far, ignoring those over 60 s
};
struct Hangs {};
// LiveOptions::run_for is over, and the program has had time to react to all faults.
struct RanEnough {};
// The remarks on the program's calls so far. Sent when they change, and at the end of the run.
struct Judged {
  sim::CallRemarks remarks;
};
}  // namespace news
using LiveNews = std::variant<news::Ready, news::Fault, news::Hangs, news::RanEnough, news::Judged,
                              sim::inputs::Control>;

struct LiveOptions {
  sim::Scenario scenario;        // drawn
  sim::FaultChooser chooser;     // optional; not asked while a test controls the faults
  std::uint16_t first_port = 0;  // of n0, and the others follow it; 0: the system chooses
  std::string stand_in_folder;   // empty: none
  std::string recording;         // a path; empty: none
  std::uint64_t recording_bytes_max = 0;
  // The longest pause between calls that is normal for the command. If the command pauses much
  // longer after a fault, the run ends all faults. If there is still no call, the run reports
  // news::Hangs.
  std::optional<Duration> usual_pause;
  std::optional<Duration> run_for;  // after this time, the chooser is no longer asked
  int stop_descriptor = -1;         // the run stops when this is readable or closed
  std::function<void(const LiveNews&)> tell;
  sim::Observers observers;
};

struct Traffic {
  std::uint64_t connections = 0;
  std::uint64_t calls = 0;
  Duration longest_pause;    // after a call
  bool has_met_tls = false;  // on a port for plain text
};

struct LiveResult {
  sim::RunResult run;
  std::vector<sim::FiredFault> fired;
  std::vector<sim::CallFault> unfired;
  std::set<std::size_t> steps_run;  // by their place in the scenario
  std::vector<sim::Step> steps;     // including the steps sent to the control URL
  Traffic traffic;
  Duration worst_lag;  // behind the wall clock
  bool is_recording_full = false;
};

// Errors: kIo, for a port or the recording.
Result<LiveResult> run_live(const LiveOptions& options);

}  // namespace vesper::app
