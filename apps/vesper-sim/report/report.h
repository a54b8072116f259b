// The output of a hunt: a report for each cause of failure, then the verdict and the totals.
// The results come from the runs (hunt), from a shard's file, or from the files of all shards
// (merge). The same results always print the same.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <tuple>
#include <vector>

#include "apps/vesper-sim/commands.h"
#include "apps/vesper-sim/hunt/plan.h"
#include "apps/vesper-sim/hunt/poor_service.h"
#include "apps/vesper-sim/progress.h"
#include "apps/vesper-sim/report/client_report.h"
#include "apps/vesper-sim/report/hunt_verdict.h"
#include "apps/vesper-sim/report/junit.h"
#include "apps/vesper-sim/report/matrix.h"
#include "core/base/json_object.h"
#include "sim/check/coverage/coverage.h"
#include "sim/check/liveness/recovery.h"
#include "sim/run/runner.h"

namespace vesper::app {

class HuntReport {
 public:
  // The arguments must outlive it.
  HuntReport(const HuntPlan& plan, const ReportOptions& options, const Progress& progress)
      : plan_(plan), options_(options), progress_(progress) {}

  // Adds a result, and prints it if it is undecided, or the first failure with its cause.
  // Requires: calls in the order of runs.
  void take(std::size_t run, const sim::RunResult& result);
  // The parts of take, for results in another order. count may be called in any order; the others
  // need the order of runs.
  void count(std::size_t run, const sim::RunResult& result);
  void add_unpassed(std::size_t run, const sim::RunResult& result);
  void add_hash(std::uint64_t hash);
  // A known failure has failed again, so the verdict must not say that every property has held.
  void add_known_failure(const sim::RunResult& result) { verdict_.add(result, false); }

  std::uint64_t runs() const { return runs_; }
  // Too many poorly served seeds are one failure, which only `finish` adds.
  std::uint64_t failures() const { return failures_; }
  const PoorService& poor_service() const { return poor_service_; }
  std::uint64_t hash() const { return hash_; }

  // The summary will say that a signal has ended the hunt early. `advice` follows that.
  void set_interrupted(std::string_view advice);
  // Prints the summary and returns the exit status. `wall`: how long the runs took.
  int finish(double wall);

 private:
  // Failures count as the same bug if they break the same invariant, or the same line of a file.
  struct FailureKind {
    std::string violation;
    std::size_t scenario = 0;  // HuntPlan::group_of; 0 for an invariant
    std::uint32_t line = 0;    // 0 for an invariant
    auto operator<=>(const FailureKind&) const = default;
  };
  struct ToShrink {
    FailureKind kind;
    std::string base;  // the small file's name begins so
  };

  FailureKind kind_of(std::size_t run, const sim::RunResult& result) const;
  void choose_to_shrink(std::size_t run, const sim::RunResult& result, const std::string& base);
  // Lists a failed or undecided run for the summary. Prints the run and returns true, unless an
  // earlier run has failed with the same cause.
  bool announce(std::size_t run, const sim::RunResult& result);
  void add_poor(std::size_t run, const sim::RunResult& result);
  void judge_poor_service();
  std::string poor_folder() const;
  std::string poor_base(std::size_t run) const;
  // Without `is_full`, the lists of poor_report and remark_report are cut to fit one screen.
  std::string poor_report(bool is_full) const;
  std::string repetition_report() const;
  std::string last_line(double wall) const;
  std::string tables() const;
  std::string rate_report() const;
  std::string remark_report(bool is_full) const;
  // Each line that no seed has tested, as FILE:LINE.
  std::vector<std::string> untested_lines() const;
  std::string stuck_report() const;
  void add_details(JsonObject& json) const;
  std::string failure_base(std::size_t run) const;
  std::string scenario_text(std::size_t run, const sim::RunResult& result) const;
  // Returns the file's path without its extension.
  std::string write_failure(std::size_t run, const sim::RunResult& result, bool names_files) const;
  void shrink_failed() const;

  const HuntPlan& plan_;
  const ReportOptions& options_;
  const Progress& progress_;
  std::uint64_t runs_ = 0;
  std::uint64_t failures_ = 0;
  std::uint64_t undecided_ = 0;
  std::string interruption_;  // a line of the summary; empty: the hunt has run to its end
  std::map<FailureKind, std::uint64_t> violations_;  // how many runs failed in each way
  std::map<std::size_t, std::uint64_t> decided_;     // by scenario: the runs with a verdict
  std::uint64_t events_ = 0;
  std::uint64_t faults_ = 0;
  std::uint64_t operations_ = 0;
  std::uint64_t simulated_us_ = 0;
  HuntVerdict verdict_;
  ClientReport clients_{plan_};
  sim::Coverage coverage_;
  FaultMatrix matrix_;
  sim::Recoveries recoveries_;
  std::uint64_t stuck_ = 0;
  std::map<std::size_t, std::string> stuck_runs_;  // the first ones, by run
  std::uint64_t hash_ = 0;                         // over the runs' hashes, in their order
  std::vector<std::size_t> failed_runs_;           // the first ones
  std::vector<std::size_t> undecided_runs_;        // the first ones
  std::map<std::size_t, ToShrink> to_shrink_;      // by run
  PoorService poor_service_;
  std::vector<std::size_t> poor_runs_;  // the first ones
  std::optional<sim::RunResult> first_poor_;
  std::vector<std::string> poor_files_;
  struct Remarked {
    std::uint64_t runs = 0;
    std::size_t first_run = 0;
    sim::Remark first;
  };
  // By scenario and line: how many passed runs have not tested the line.
  std::map<std::pair<std::size_t, std::uint32_t>, std::uint64_t> untested_;
  // By kind and reason: the first run, which alone is printed.
  std::map<std::pair<FailureKind, std::string>, std::size_t> causes_;
  // By that first run, and by scenario: the seeds of the later runs with the same cause.
  std::map<std::pair<std::size_t, std::size_t>, std::vector<std::uint64_t>> repetitions_;
  // By scenario, line and kind.
  std::map<std::tuple<std::size_t, std::uint32_t, std::string>, Remarked> remarks_;
};

}  // namespace vesper::app
