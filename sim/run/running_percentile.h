// One percentile, by the nearest rank, of a set of times that grows and shrinks. Each change takes
// logarithmic time.
#pragma once

#include <cstddef>
#include <set>

#include "core/base/check.h"
#include "core/base/time.h"

namespace vesper::sim {

// The place, from 1, of this percentile among `count` sorted values.
constexpr std::size_t nearest_rank(std::size_t count, std::size_t percent) {
  return ((count * percent) + 99) / 100;
}

class RunningPercentile {
 public:
  explicit RunningPercentile(std::size_t percent) : percent_(percent) {}

  void add(Duration time) {
    part_for(time).insert(time);
    balance();
  }
  // Requires: `time` was added.
  void remove(Duration time) {
    VESPER_CHECK(!part_for(time).extract(time).empty());
    balance();
  }
  // 0 if the set is empty.
  Duration value() const { return lower_.empty() ? Duration() : *lower_.rbegin(); }

 private:
  std::multiset<Duration>& part_for(Duration time) { return time <= value() ? lower_ : upper_; }
  void balance() {
    const std::size_t rank = nearest_rank(lower_.size() + upper_.size(), percent_);
    if (lower_.size() > rank) upper_.insert(lower_.extract(std::prev(lower_.end())));
    if (lower_.size() < rank) lower_.insert(upper_.extract(upper_.begin()));
  }

  std::size_t percent_;
  std::multiset<Duration> lower_;  // the times up to the percentile's rank
  std::multiset<Duration> upper_;
};

}  // namespace vesper::sim
