// Makes a failing scenario small: removes steps, operations, clients, nodes and time while the rest
// still has the same failure (delta debugging: Zeller and Hildebrandt, 2002). It runs nothing
// itself. The caller says which of several candidates fails, and can run them in parallel.
//
// An invariant holds in every scenario, so any scenario that breaks it shows a bug, and
// shrink_scenario may change everything. A scenario's own rule can fail for many reasons, so
// shrink_own_rule is more careful.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "sim/run/runner.h"
#include "sim/scenario/scenario.h"
#include "sim/shrink/same_failure.h"

namespace vesper::sim {

// The first candidate that fails in the same way as the scenario; nothing if none does.
using FindFailed =
    std::function<std::optional<FailedCandidate>(const std::vector<Scenario>& candidates)>;

// Runs the scenario. Returns one that lists the turns which its random clients
// have taken (ClientTurn), and so has the same run. Requires: the scenario is drawn.
Scenario with_listed_turns(Scenario scenario, RunOptions options);
// Does that up to the scenario's violation, wherever the caller runs scenarios.
using ListTurns = std::function<Scenario(const Scenario& failing)>;

struct Shrunk {
  Scenario scenario;
  std::vector<std::string> removed;  // what was removed, one line each
  std::size_t tried = 0;             // candidates
};

// Removes the steps that had not begun at the failure, at the cost of one run. Requires: the
// scenario is drawn, and `failed` is its result with RunOptions::tells_story.
Shrunk drop_steps_after_failure(Scenario scenario, const RunResult& failed,
                                const FindFailed& find_failed);

struct Failure {
  Instant at;
  // Optional. Once it is true, no more candidates are tried.
  std::function<bool()> is_time_over;
  // A person wrote the scenario. It keeps its seed, and its file never gets longer.
  bool is_handwritten = false;
};
// Requires: the scenario is drawn and fails in this way. Ensures: the result is the last candidate
// that failed, or the scenario itself. It can be written to a file and read back unchanged, and may
// have another seed. Deterministic if `find_failed` is.
// With `list_turns`, it also removes single random clients, and single operations of them.
Shrunk shrink_scenario(Scenario scenario, const Failure& failure, const FindFailed& find_failed,
                       const ListTurns& list_turns = {});

// Requires: the scenario is drawn, and fails as `same` knows it, with is_own_rule. Ensures: as for
// shrink_scenario, but the seed stays, and `same` has learned its controls.
Shrunk shrink_own_rule(Scenario scenario, SameFailure& same);

}  // namespace vesper::sim
