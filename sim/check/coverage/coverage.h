// Counts which marks (sim/world/marks.h) the runs of a search reached, and which marks no run
// reached. vesper-sim hunt adds the marks of each run and prints the report.
#pragma once

#include <array>
#include <string>
#include <vector>

#include "core/base/time.h"
#include "sim/check/coverage/features.h"
#include "sim/world/marks.h"

namespace vesper::sim {

class Coverage {
 public:
  // `length`: the run's simulated time, of which the rules' times in force are shares.
  void add(const Marks& run, Duration length);

  enum class Unreached : std::uint8_t { kListed, kCounted };
  // One line for each mark that was reached, in the order of the list: number of runs, share of
  // runs, total count. The last line lists or counts the marks that no run reached.
  std::string report(Unreached unreached = Unreached::kListed) const;
  // {"runs": N, "reached": {name: {"runs": N, "times": N}, ...}, "never_reached": [name, ...],
  //  "untried_pairs": [text, ...], "unused_inputs": [name, ...], "never_met": [text, ...],
  //  "percent_in_force": {rule: N, ...}}
  std::string json() const;

 private:
  // For each transient state, the faults that never struck in it.
  std::vector<std::string> untried_pairs() const;
  // `form` takes the name of a rule and its percentage.
  std::string times_in_force(const char* form) const;

  std::uint64_t runs_ = 0;
  std::uint64_t milliseconds_ = 0;
  std::array<std::uint64_t, kMarks> reached_{};  // runs, by mark
  Marks total_;
  FeaturePairs features_;
};

}  // namespace vesper::sim
