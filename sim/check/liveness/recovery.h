// Recovery time: how long a cluster needed to work again after its last fault. RecoveryWatch
// measures it in one run (Recovery), for the runner. Recoveries collects all runs of a search, for
// vesper-sim hunt and merge. The unit is 1/100 of the run's longest election timeout, rounded up.
// No check depends on it.
#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "sim/world/world.h"

namespace vesper::sim {

// The time from the last start or end of a fault until there was a leader, until a new entry was
// committed, and until a client got a successful answer. nullopt: this did not happen in the run,
// or the run had no fault.
struct Recovery {
  static constexpr std::size_t kSteps = 3;
  static constexpr std::array<std::string_view, kSteps> kNames = {"leader", "commit", "answer"};
  std::array<std::optional<std::uint64_t>, kSteps> after;
  bool operator==(const Recovery&) const = default;
};

class RecoveryWatch {
 public:
  explicit RecoveryWatch(Duration election_timeout) : election_timeout_(election_timeout) {}

  // Call it after each event, until the clients stop.
  void observe(const World& world, bool has_leader) {
    if (is_over_ && world.last_fault_at() == since_) return;
    look(world, has_leader);
  }
  const Recovery& recovery() const { return recovery_; }

 private:
  void look(const World& world, bool has_leader);

  const Duration election_timeout_;
  Recovery recovery_;
  Instant since_;
  bool is_over_ = true;          // no fault yet, or the cluster has recovered
  std::uint64_t successes_ = 0;  // successful answers to clients at since_
  Index commit_;                 // the highest commit index of any node at since_
};

class Recoveries {
 public:
  void add(const Recovery& run);

  // One line per step: the number of runs and the percentiles.
  std::string report() const;
  // {"leader": {"runs": N, "p50": X, "p90": X, "p99": X, "max": X}, "commit": ..., "answer": ...}
  std::string json() const;
  // The time that `percent` of runs did not exceed; nullopt: no runs. Requires: 0 < percent <= 100.
  std::optional<std::uint64_t> percentile(std::size_t step, std::uint64_t percent) const;

 private:
  struct Step {
    std::uint64_t runs = 0;
    std::map<std::uint64_t, std::uint64_t> times;  // from hundredths to the number of runs
  };
  std::array<Step, Recovery::kSteps> steps_;
};

}  // namespace vesper::sim
