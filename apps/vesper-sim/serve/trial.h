// Runs of the user's command, each against a new live cluster in a process of its own.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "apps/vesper-sim/commands.h"
#include "apps/vesper-sim/serve/cluster_process.h"
#include "net/loop/file_descriptor.h"

namespace vesper::app {

// Violations, besides those of the cluster's side.
inline constexpr std::string_view kCommandFailed = "command";
inline constexpr std::string_view kCommandHangs = "timeout";
inline constexpr std::string_view kHasRemark = "remark";
inline constexpr std::string_view kNotTested = "setup";
inline constexpr std::string_view kInterrupted = "interrupted";

struct TrialPlan {
  sim::Scenario scenario;  // drawn
  FaultSource source;
  bool is_shown = false;  // prints the command's output and the faults as they come
};

// One that the command has named at the control URL.
struct TestResult {
  std::string name;
  double seconds = 0;
  std::string story;
  std::optional<std::string> failure;
  bool has_calmed = false;             // it has posted to /calm, as fixtures do at a test's end
  std::optional<std::string> cut_off;  // how the run ended while this test was running
};

struct TrialResult {
  // Those that a rerun can leave out.
  std::size_t faults() const {
    return report.faults.steps_run.size() + scenario.call_faults.size();
  }

  sim::RunResult run;
  sim::Scenario scenario;  // with the faults of calls that fired, and no others
  ClusterReport report;
  std::string story;  // a line for each fault that fired
  sim::CallRemarks remarks;
  std::vector<TestResult> tests;
  double seconds = 0;
  std::string output;             // its beginning and its end
  net::FileDescriptor recording;  // a file without a name; closed: there is none
};

// These hold until a run without faults is known.
struct TrialLimits {
  std::optional<double> seconds;  // none: no run has ended yet
  Duration usual_pause = Duration::seconds(50);
};

class Trials {
 public:
  // From now on SIGINT, SIGTERM, SIGHUP and SIGPIPE end the runs instead of this process.
  explicit Trials(const ServeCommand& command);
  // The signal that has done so, or 0.
  static int interruption();
  // Without --timeout, later runs get limits that fit this run without faults.
  void expect(const TrialResult& usual);
  // By --max-time. No run starts then, and those that are under way have no result.
  bool is_out_of_time() const { return wall_seconds() >= deadline_; }

  // Runs what `next` gives, --jobs at a time, until `take` returns false.
  void run(const std::function<std::optional<TrialPlan>()>& next,
           const std::function<bool(TrialResult)>& take) const;

 private:
  const ServeCommand& command_;
  const double deadline_;
  mutable TrialLimits limits_;  // the first run that ends sets `seconds`
};

// A path for this process and its forks.
std::string path_of(const net::FileDescriptor& file);
// Prints at once. Writes what a terminal would not show as text as \xNN.
void print_as_text(std::string_view bytes, int file = STDOUT_FILENO);

}  // namespace vesper::app
