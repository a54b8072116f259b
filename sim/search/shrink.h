// Makes a failing scenario small: removes steps, operations, clients, nodes and time while the
// rest still breaks the same invariant (delta debugging: Zeller and Hildebrandt, 2002). It runs
// nothing itself. The caller says which of several candidates fails, and can run them in parallel.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "sim/scenario/runner.h"
#include "sim/scenario/scenario.h"

namespace vesper::sim {

struct FailedCandidate {
  std::size_t index = 0;
  Instant at;  // of the violation
  std::uint64_t deliveries = 0;
};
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

struct Failure {
  Instant at;
  // Whether a shorter run can fail in the same way. Not if the scenario waits in vain.
  bool may_come_earlier = true;
  // The cluster makes no progress. A correct one makes none either if enough frames are lost.
  bool is_standstill = false;
  // Optional. Once it is true, no more candidates are tried.
  std::function<bool()> is_time_over;
  // A step has not got the answer that it expects. It would not get it from correct code either
  // without the put that it reads, so named clients lose only their gets.
  bool is_wrong_answer = false;
};
// Requires: the scenario is drawn and fails in this way. Ensures: the result is the last candidate
// that failed, or the scenario itself. It can be written to a file and read back unchanged, and may
// have another seed. Deterministic if `find_failed` is.
// With `list_turns`, it also removes single random clients, and single operations of them.
Shrunk shrink_scenario(Scenario scenario, const Failure& failure, const FindFailed& find_failed,
                       const ListTurns& list_turns = {});

}  // namespace vesper::sim
