// Checks a scenario's expectations during the run. Each one applies from the start or from a step,
// until the end or another step. The runner calls this class after every event and every step. The
// first expectation that fails ends the run.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "sim/scenario/remark.h"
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
  // Call it before each step, which may end a state at the instant at which it began. Such a state
  // satisfies an expectation, but breaks one only in a remark: files of 0.2.0 must still pass.
  void glance(Instant now);
  // On those that passed by accident. Requires: check_end has found no failure.
  std::vector<Remark> remarks() const;

 private:
  struct State {
    std::optional<Instant> since;
    bool closed = false;       // no more evaluation is needed
    bool satisfied = false;    // kWithin, kEventually: it has held in time
    bool examined = false;     // kAlways, kNever: was evaluated while it applied
    bool was_certain = false;  // at one of those moments
    Condition::Comparisons undefined = ~Condition::Comparisons();  // at all of them
    std::string found;                 // Condition::values, for the remark
    std::optional<Instant> broken_at;  // kAlways, kNever: the first time
  };

  std::optional<Failed> failed(const Expectation& expect, const char* why = "") const;
  std::optional<Failed> check_one(const Expectation& expect, State& state, Instant now,
                                  bool is_end);
  // Evaluates it if it applies now. Returns false if that breaks an `always` or a `never`.
  bool look(const Expectation& expect, State& state, Instant now);
  bool has_ended(const Expectation& expect) const;
  Instant deadline_of(const Expectation& expect, Instant since) const;

  const Scenario& scenario_;
  const Script& script_;
  std::vector<State> states_;
};

}  // namespace vesper::sim
