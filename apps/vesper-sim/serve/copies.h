// Implements `vesper-sim serve --jobs auto`: finds out whether copies of the command can run at the
// same time, and whether a failure among many copies was caused by their load.
#pragma once

#include <set>
#include <string>

#include "apps/vesper-sim/serve/trial.h"

namespace vesper::app {

class Copies {
 public:
  // The command and the trials must outlive this object.
  Copies(const ServeCommand& command, const Trials& trials) : command_(command), trials_(trials) {}

  // Runs two copies of a plan without faults, and sets the pace of the trials. Prints the result.
  void choose_pace(const TrialPlan& calm, bool has_passed_alone) const;
  // Whether the run has failed beside other copies, in a way that no run alone has shown yet.
  bool needs_rerun_alone(const TrialResult& result) const;

  enum class Verdict : std::uint8_t {
    kFailsAlone,
    kPassesAlone,  // fewer copies run from now on
    kUnknown,      // --max-time or a signal has ended the reruns
  };
  // Reruns the failure with the same faults, and prints a note unless it fails alone. A rerun that
  // fails in another way replaces `failed`. Requires: no other run is in progress.
  Verdict rerun_alone(TrialResult& failed);

 private:
  const ServeCommand& command_;
  const Trials& trials_;
  std::set<std::string> symptoms_alone_;  // see symptom_of() in causes.h
};

}  // namespace vesper::app
