// Runs one case of a property, with all of the simulator's own rules. The same case always gives
// the same report. apps/property draws the cases, shrinks them, and writes the reports.
#pragma once

#include "sim/property/history.h"
#include "sim/remarks/call_remark.h"
#include "sim/run/runner.h"

namespace vesper::property {

struct CaseReport {
  // Its violation may also be "always", "eventually", "stuck", "assertion" or "exception".
  sim::RunResult result;
  // The condition's name, the assertion's place or the exception's type. Shrinking keeps it.
  std::string subject;
  bool is_discarded = false;  // by RC_PRE or RC_DISCARD
  bool is_accepted = false;   // by RC_SUCCEED
  Plan<int> plan;             // as run() got it, without the values of its operations
  History history;
  std::map<std::string, bool> sometimes;  // whether each such condition has held
  sim::CallRemarks remarks;               // they fail no case

  bool has_failed() const { return !is_discarded && !is_accepted && !result.violation.empty(); }
  bool fails_like(const CaseReport& other) const {
    return has_failed() && result.violation == other.result.violation && subject == other.subject;
  }
};

// Fills an empty report as it goes, so that a signal handler can read it.
void run_case(const std::function<void(Simulation&)>& property, const sim::Observers& observers,
              CaseReport& report);

}  // namespace vesper::property
