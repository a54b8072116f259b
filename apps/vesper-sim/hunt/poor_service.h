// Judges, over many random seeds, how well clients are served compared with a control run: one in
// which a sick minority crashes (`worse-than-dead`), or one without automatic replacement
// (`worse-than-manual`). The two runs diverge, and the cluster finds a sick member by heuristics,
// so correct code does worse than its control in a few seeds. Only a larger share of such "poorly
// served" seeds shows a bug. HuntReport owns one.
#pragma once

#include <algorithm>
#include <array>
#include <cstdint>
#include <string_view>

#include "sim/run/runner.h"

namespace vesper::app {

class PoorService {
 public:
  static constexpr std::uint64_t kPoorLeast = 5;
  static constexpr std::uint64_t kPercentAllowed = 5;

  // A run reports the violation of a comparison only if it has passed everything else.
  static bool is_poor(const sim::RunResult& result) {
    return std::ranges::count(kComparisons, result.violation, &Comparison::violation) > 0;
  }

  // Takes the result of any run, in any order.
  void add(const sim::RunResult& result) {
    for (std::size_t i = 0; i < kComparisons.size(); ++i) {
      const bool is_worse = result.violation == kComparisons[i].violation;
      if (is_worse) ++tallies_[i].poor;
      if (is_worse || result.marks[kComparisons[i].applies] > 0) ++tallies_[i].compared;
    }
  }

  std::uint64_t poor() const { return tallies_[0].poor + tallies_[1].poor; }
  std::uint64_t compared() const { return tallies_[0].compared + tallies_[1].compared; }
  // Each comparison has its own share, so that the seeds of one cannot hide a bug in the other.
  bool is_too_common() const {
    return std::ranges::any_of(tallies_, [](const Tally& each) {
      return each.poor >= kPoorLeast && each.poor * 100 > each.compared * kPercentAllowed;
    });
  }

 private:
  struct Comparison {
    std::string_view violation;
    sim::Mark applies;  // a run with this mark could have broken the rule
  };
  static constexpr std::array<Comparison, 2> kComparisons{
      {{"worse-than-dead", "sick minority measured"},
       {"worse-than-manual", "stuck with automatic replacement"}}};
  struct Tally {
    std::uint64_t poor = 0;
    std::uint64_t compared = 0;
  };

  std::array<Tally, kComparisons.size()> tallies_;
};

}  // namespace vesper::app
