// Explains the run during which a VESPER_CHECK has failed. The process is about to end, so the run
// returns no result. The program that watches the process calls this from its listener for checks
// (core/base/check.h). Run says which run is being played.
#pragma once

#include <functional>
#include <string>

#include "sim/check/explain/explainer.h"

namespace vesper::sim {

// Exists while a run is played. A control run lies within another, and the innermost one counts.
class PlayedRun {
 public:
  PlayedRun(const World& world, const Explainer& explainer, const LeaseChecker& leases);
  ~PlayedRun();
  PlayedRun(const PlayedRun&) = delete;
  PlayedRun& operator=(const PlayedRun&) = delete;

  // Gives `keep` ever fuller versions of RunResult::explanation; none if no run is being played.
  // The fuller ones read nodes in the middle of a turn, which may end the process, so `keep` must
  // put each where it outlives the process.
  static void explain_failed_check(const std::function<void(const std::string&)>& keep);

 private:
  const World& world_;
  const Explainer& explainer_;
  const LeaseChecker& leases_;
  const PlayedRun* const outer_;
};

}  // namespace vesper::sim
