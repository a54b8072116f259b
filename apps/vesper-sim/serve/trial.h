// Runs the user's command repeatedly and judges each run (a "trial"). Each trial gets a new live
// cluster (live.h), which runs in a process of its own.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "apps/vesper-sim/clocks.h"
#include "apps/vesper-sim/commands.h"
#include "apps/vesper-sim/serve/cluster_process.h"
#include "apps/vesper-sim/serve/pace.h"
#include "net/loop/file_descriptor.h"

namespace vesper::app {

// The violations that a trial can report, in addition to those that the simulator finds.
inline constexpr std::string_view kCommandFailed = "command";
inline constexpr std::string_view kCommandHangs = "timeout";
inline constexpr std::string_view kHasRemark = "remark";
inline constexpr std::string_view kNotTested = "setup";
inline constexpr std::string_view kInterrupted = "interrupted";

struct TrialPlan {
  sim::Scenario scenario;  // with its random choices already made by sim::drawn()
  FaultSource source;
  bool is_shown = false;  // prints the command's output and the faults as they come
};

// The result of one test, whose start and name the command has announced at the control URL.
struct TestResult {
  std::string name;
  double seconds = 0;
  std::string story;
  std::optional<std::string> failure;
  bool has_calmed = false;  // the test has posted to /calm, as test fixtures do at teardown
  std::optional<std::string> cut_off;  // how the run ended while this test was running
  // The command has exited with an error, and never says where a test ends or which test has
  // failed. So an earlier test may be the cause of `cut_off`.
  bool may_be_innocent = false;
  bool has_failed_soon = false;  // `failure` came during a fault, or soon after one
};

struct TrialResult {
  // The number of faults that happened in this trial, each of which a rerun could leave out.
  std::size_t faults() const {
    return report.faults.steps_run.size() + scenario.call_faults.size();
  }

  // The test to blame: the first with a failure of its own, or else the one that was cut off.
  const TestResult* failed_test() const;

  sim::RunResult run;
  sim::Scenario scenario;  // its call_faults are exactly the faults that fired
  ClusterReport report;
  std::string story;  // a line for each fault that fired
  sim::CallRemarks remarks;
  std::vector<TestResult> tests;
  double seconds = 0;
  std::string output;  // the command's output; the middle of a long output is cut
  // How many of the last bytes of `output` came after the first fault that was recent at the end.
  std::size_t bytes_after_fault = 0;
  // Not empty if the command's tests overlap (test_overlap.h). `tests` is then empty.
  std::string overlap;
  std::size_t copies = 1;         // the most runs that were in progress at once during this one
  net::FileDescriptor recording;  // an unlinked temporary file; not open if there is no recording
};

// The time limits of a trial. The defaults apply until Trials::expect() replaces them.
struct TrialLimits {
  std::optional<double> seconds;  // the timeout; nullopt until the first run has ended
  Duration usual_pause = Duration::seconds(50);
  // Is added to both limits. A test that waits for up to a minute can then fail with its own
  // message, which says more than the report of a hang.
  Duration grace = Duration::seconds(42);
};

class Trials {
 public:
  // From now on SIGINT, SIGTERM, SIGHUP and SIGPIPE end the runs instead of this process. SIGHUP
  // stays ignored under nohup.
  explicit Trials(const ServeCommand& command);
  // The signal that has ended the runs, or 0.
  static int interruption();
  // Derives the time limits of later runs from `usual`, a run without faults. --timeout overrides
  // these limits.
  void expect(const TrialResult& usual);
  // A copy for the reruns of a hang, which has already shown that the command sets no deadline.
  Trials without_grace() const;
  // A copy that runs this many plans at once, whatever --jobs says.
  Trials with_jobs(std::size_t jobs) const;
  // This object and its copies use it, except those from with_jobs().
  Pace& pace() const { return *pace_; }
  // Whether --max-time has passed. Then no run starts, and the runs in progress give no result.
  bool is_out_of_time() const { return wall_seconds() >= deadline_; }

  // Runs the plans that `next` returns, as many at a time as pace() allows, and passes each result
  // to `take`. Stops when there are no more plans, when `take` returns false, at --max-time, or
  // after a signal.
  void run(const std::function<std::optional<TrialPlan>()>& next,
           const std::function<bool(TrialResult)>& take) const;

 private:
  const ServeCommand& command_;
  const double deadline_;
  mutable TrialLimits limits_;   // the first run that ends sets `seconds`
  mutable std::string overlap_;  // of the first run whose tests have overlapped
  std::shared_ptr<Pace> pace_;
};

// For how long the repeated faults of a scenario file may be needed in one run. Nothing if the
// command asks for no faults.
std::optional<Duration> time_for_faults(const ServeCommand& command);

// A path that opens `file`, valid only in this process and its forks.
std::string path_of(const net::FileDescriptor& file);
// Prints without buffering. Bytes that a terminal would not show as text are escaped as \xNN.
void print_as_text(std::string_view bytes, int file = STDOUT_FILENO);

}  // namespace vesper::app
