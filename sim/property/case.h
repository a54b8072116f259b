// Runs one case of a property test, and also checks all of the simulator's own invariants. The same
// case always gives the same report. apps/property generates the cases, shrinks them, and writes
// the reports.
#pragma once

#include "sim/property/history.h"
#include "sim/remarks/call_remark.h"
#include "sim/run/runner.h"

namespace vesper::property {

struct CaseReport {
  // `result.violation` is the name of an invariant, or one of "always", "eventually", "stuck",
  // "assertion" and "exception".
  sim::RunResult result;
  // What has failed: the condition's name, the assertion's location or the exception's type. A
  // shrunk case must fail with the same subject.
  std::string subject;
  bool is_discarded = false;  // by RC_PRE or RC_DISCARD
  bool is_accepted = false;   // by RC_SUCCEED
  Plan<int> plan;             // the plan passed to run(), without the values of its operations
  History history;
  std::map<std::string, bool> sometimes;  // whether each sometimes() condition has held
  sim::CallRemarks remarks;               // mistakes seen in the calls; they never fail a case
  // What the property has done with RapidCheck's own macros and operators.
  std::set<std::string> tags;             // of RC_TAG and RC_CLASSIFY
  std::string log;                        // of RC_LOG
  std::vector<std::string> drawn_values;  // of `*generator`

  bool has_failed() const { return !is_discarded && !is_accepted && !result.violation.empty(); }
  bool fails_like(const CaseReport& other) const {
    return has_failed() && result.violation == other.result.violation && subject == other.subject;
  }
};

// Runs the case. `report` must be empty. It is filled during the run, so that a signal handler can
// read it if the user's code crashes.
void run_case(const std::function<void(Simulation&)>& property, const sim::Observers& observers,
              CaseReport& report);

}  // namespace vesper::property
