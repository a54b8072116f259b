// Checks a scenario's expectations during the run. Each one applies from the start or from a step,
// until the end or another step. The runner calls this class after every event and every step. The
// first expectation that fails ends the run.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "sim/scenario/scenario.h"
#include "sim/scenario/script.h"

namespace vesper::sim {

class Expectations {
 public:
  // Requires: the scenario is drawn; both outlive this.
  Expectations(const Scenario& scenario, const Script& script);

  bool is_any() const { return !states_.empty(); }
  struct Failed {
    std::string text;
    std::string found;  // Condition::values
    Line line;
  };
  // The first expectation that has failed, if any. Call it after each event and step.
  std::optional<Failed> check(Instant now);
  // The same at the end of the run. An expected event that has not happened is now a failure, and
  // so is an `always` or `never` that was never evaluated.
  std::optional<Failed> check_end(Instant now);

 private:
  struct State {
    std::optional<Instant> since;
    bool satisfied = false;  // kWithin, kEventually: no more evaluation needed
    bool closed = false;     // its `until` step has run
    bool examined = false;   // was evaluated while it applied
  };

  std::optional<Failed> failed(const Expectation& expect, const char* why = "") const;
  std::optional<Failed> check_one(const Expectation& expect, State& state, Instant now,
                                  bool is_end);
  Instant deadline_of(const Expectation& expect, Instant since) const;

  const Scenario& scenario_;
  const Script& script_;
  std::vector<State> states_;
};

}  // namespace vesper::sim
