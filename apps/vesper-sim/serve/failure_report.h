// Turns a failed run of `vesper-sim serve` into a report and a regression test: reruns the command
// with fewer faults, and saves the smallest scenario with its output, recording and picture.
#pragma once

#include <string>

#include "apps/vesper-sim/serve/trial.h"

namespace vesper::app {

// The options that state this fault model, each with a space before it.
std::string options_for(const sim::FaultModel& model);

class FailureReporter {
 public:
  // What the report needs to know about the search.
  struct Search {
    std::string name;  // begins the names of the saved files
    std::uint64_t first_seed = 0;
    bool draws = false;              // the seeds add faults
    bool injects_faults = false;     // those of the seeds, or of the scenario
    bool has_passed_calmly = false;  // a run without faults has passed
    bool is_known_failure = false;   // the scenario is a saved failure already
  };

  // The command must outlive this object. With --jobs auto, the reruns come one at a time, so that
  // no failure from load is taken for the original one.
  FailureReporter(const ServeCommand& command, const Trials& trials, Search search)
      : command_(command),
        trials_(command.adapts_jobs ? trials.with_jobs(1) : trials),
        search_(std::move(search)) {}

  // Replaces `failed` by the smallest run that fails too, saves that, and returns its report. The
  // report ends with the cause and the command for a rerun.
  std::string explain(TrialResult& failed);
  std::string rerun_line(const std::string& file, const TrialResult& result) const;
  // Writes the recording and the picture, skipping a file whose path is empty. Returns one line of
  // the report for each file.
  std::string save(const TrialResult& result, const std::string& recording,
                   const std::string& picture);
  bool has_failed_to_write() const { return has_failed_to_write_; }

 private:
  std::string reduce(TrialResult& failed) const;
  std::string verdict_on_calm(const TrialResult& failed, bool had_faults, double until) const;

  const ServeCommand& command_;
  const Trials trials_;
  const Search search_;
  bool has_failed_to_write_ = false;
};

}  // namespace vesper::app
