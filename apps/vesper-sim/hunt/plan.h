// The runs of a hunt, numbered from 0: all seeds of the first scenario, then those of the next. A
// shard is every N-th seed of each scenario. So all shards take about the same time, and the seed
// alone determines the shard. hunt executes a plan; shard files and merge refer to one.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "apps/vesper-sim/hunt/jobs.h"
#include "apps/vesper-sim/hunt/poor_service.h"
#include "apps/vesper-sim/variation.h"
#include "core/base/result.h"
#include "sim/scenario/scenario.h"

namespace vesper::app {

class RealRunner;

struct Seeds {
  std::uint64_t first = 0;
  std::uint64_t last = 0;  // inclusive; less than first: no seeds
  std::uint64_t step = 1;
  std::uint64_t count() const { return last < first ? 0 : (last - first) / step + 1; }

  // The seeds of a hunt that only its time ends.
  static Seeds open_from(std::uint64_t first) { return {.first = first, .last = kOpenEnd}; }
  bool is_open() const { return last == kOpenEnd; }
  // Above all seeds that parse_seeds accepts.
  static constexpr std::uint64_t kOpenEnd = 1'000'000'000'000'000'000;
};
// The maximum in one range.
inline constexpr std::uint64_t kSeedsMost = 100'000'000;
// "A..B", or one seed.
std::optional<Seeds> parse_seeds(const std::string& text);
// Prints a hint if the valid value of --seeds looks like a number of seeds.
void note_single_seed(const std::string& text);

// Seed s belongs to shard s mod count.
struct Shard {
  std::uint64_t index = 0;
  std::uint64_t count = 1;
};
inline constexpr std::uint64_t kShardsMost = 100'000;
// "I/N" with I < N <= kShardsMost.
std::optional<Shard> parse_shard(const std::string& text);

// The name of a scenario, and a hash of its content.
struct NamedScenario {
  std::string name;
  std::uint64_t hash = 0;
  bool operator==(const NamedScenario&) const = default;
};

class HuntPlan {
 public:
  // Reads the scenarios; none: a random one for each seed. A scenario counts once for each value
  // of the variation.
  static Result<HuntPlan> make(const std::vector<std::string>& scenarios, Seeds seeds, bool strict,
                               const Variation& variation = {});
  // Without the scenarios' content: scenario_of must not be called.
  HuntPlan(std::vector<NamedScenario> names, Seeds seeds, bool strict)
      : seeds_(seeds), names_(std::move(names)), is_strict_(strict) {}

  // Makes each run a real one. Errors: those of check_for_real_run and RealRunner::make.
  Status make_real();
  // Nullptr: the runs are simulated.
  const RealRunner* real() const { return real_.get(); }

  HuntPlan with_seeds(Seeds seeds) const;
  HuntPlan part(Shard shard) const;

  std::size_t size() const { return groups() * seeds_.count(); }
  bool is_strict() const { return is_strict_; }
  // Whether each seed draws its own scenario.
  bool is_random() const { return names_.empty(); }
  // Whether the run has not passed, but counts only together with others (poor_service.h).
  bool is_poorly_served(const sim::RunResult& result) const {
    return is_random() && PoorService::is_poor(result);
  }
  // Whether the run is a failure by itself.
  bool is_failure(const sim::RunResult& result) const {
    return !result.passed && !is_undecided(result) && !is_poorly_served(result);
  }
  const Seeds& seeds() const { return seeds_; }
  const std::vector<NamedScenario>& scenarios() const { return names_; }

  std::uint64_t seed_of(std::size_t run) const {
    return seeds_.first + run % seeds_.count() * seeds_.step;
  }
  // The place of its scenario.
  std::size_t group_of(std::size_t run) const { return run / seeds_.count(); }
  // The name of the run's scenario, as the user has given it.
  std::string name_of(std::size_t run) const;
  std::string stem_of(std::size_t run) const;
  const Variation& variation_of(std::size_t run) const {
    return variations_[group_of(run) % variations_.size()];
  }
  sim::Scenario scenario_of(std::size_t run) const;
  // The command that repeats the run; printed with a failure.
  std::string replay_of(std::size_t run) const;
  // The number in this plan of run `run` of `part`. Requires: `part` is a part of this plan.
  std::size_t number_of(const HuntPlan& part, std::size_t run) const;

 private:
  std::size_t groups() const { return names_.empty() ? 1 : names_.size(); }

  Seeds seeds_;
  std::vector<NamedScenario> names_;
  bool is_strict_;
  std::vector<sim::Scenario> scenarios_;
  std::vector<Variation> variations_ = {Variation()};
  std::shared_ptr<const RealRunner> real_;
};

// For run_jobs: the plan's runs from `first` on. The plan must outlive it.
RunItem runner_of(const HuntPlan& plan, std::size_t first = 0);

}  // namespace vesper::app
