// Under `serve`, a run lasts as long as the user's command, and not for the scenario's `duration`.
// Repeated steps and [nemesis] are written out before the run, so they are drawn for the longest
// time that a run may take.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "sim/scenario/scenario.h"

namespace vesper::sim {

class ServedScenario {
 public:
  // Without `longest_run`, repetitions end at the file's duration.
  ServedScenario(Scenario scenario, std::optional<Duration> longest_run);

  // The scenario with the choices of this seed.
  Scenario drawn(std::uint64_t seed) const;
  // A line for each repetition that has ended before a run of this length; otherwise empty.
  std::string ended_early(Duration run) const;

 private:
  const Duration duration_;    // as in the file
  Scenario stretched_;         // its duration is the time for which rounds are drawn
  bool is_shortened_ = false;  // the limit of steps allows less time than a run may take
};

}  // namespace vesper::sim
