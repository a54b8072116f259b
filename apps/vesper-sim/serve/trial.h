// Runs of the user's command, each against a new live cluster in a process of its own.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "apps/vesper-sim/commands.h"
#include "net/loop/file_descriptor.h"
#include "sim/service/injector.h"

namespace vesper::app {

// Violations, besides those of the cluster's side.
inline constexpr std::string_view kCommandFailed = "command";
inline constexpr std::string_view kCommandHangs = "timeout";
inline constexpr std::string_view kNotTested = "setup";
inline constexpr std::string_view kInterrupted = "interrupted";

struct TrialPlan {
  sim::Scenario scenario;     // drawn
  sim::FaultChooser chooser;  // optional
  bool is_shown = false;      // prints the command's output and the faults as they come
};

struct TrialResult {
  std::size_t faults() const { return steps_run.size() + scenario.call_faults.size(); }

  sim::RunResult run;
  sim::Scenario scenario;              // with the faults of calls that fired, and no others
  std::vector<std::size_t> steps_run;  // only faults
  std::string story;                   // a line for each fault that fired
  std::string notes;                   // lines on what was not tested
  std::uint64_t calls = 0;
  double seconds = 0;
  std::string output;             // its beginning and its end
  net::FileDescriptor recording;  // a file without a name; closed: there is none
};

class Trials {
 public:
  // From now on SIGINT, SIGTERM, SIGHUP and SIGPIPE end the runs instead of this process.
  explicit Trials(const ServeCommand& command);
  // The signal that has done so, or 0.
  static int interruption();
  // Without --timeout, later runs get a limit that fits this time of a run without faults.
  void expect_seconds(double seconds);

  // Runs what `next` gives, --jobs at a time, until `take` returns false.
  void run(const std::function<std::optional<TrialPlan>()>& next,
           const std::function<bool(TrialResult)>& take) const;

 private:
  const ServeCommand& command_;
  double timeout_;
};

// A path for this process and its forks.
std::string path_of(const net::FileDescriptor& file);
// Prints at once. Writes what a terminal would not show as text as \xNN.
void print_as_text(std::string_view bytes, int file = STDOUT_FILENO);

}  // namespace vesper::app
