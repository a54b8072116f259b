// Measures how long entries of the Raft log wait to become durable, committed or applied. The owner
// calls `note` when an index begins to wait, and `reach` when the wait is over.
#pragma once

#include <algorithm>
#include <deque>

#include "core/base/check.h"
#include "core/base/time.h"
#include "core/base/types.h"

namespace vesper::node {

class IndexLag {
 public:
  // `capacity` is the number of indexes that can be timed at once. With a capacity of 1, the class
  // times one sample index after another.
  explicit IndexLag(std::size_t capacity = SIZE_MAX) : capacity_(capacity) {}

  // Does nothing while `capacity` indexes wait.
  void note(Index index, Instant now) {
    if (waiting_.size() < capacity_) waiting_.push_back({index, now});
  }
  // Ends the waits of all indexes up to `index`, in the order in which they were noted.
  void reach(Index index) {
    while (!waiting_.empty() && waiting_.front().index <= index) waiting_.pop_front();
  }
  void clear() { waiting_.clear(); }

  bool empty() const { return waiting_.empty(); }
  // The age of the oldest wait. Zero: no index waits.
  Duration age(Instant now) const { return empty() ? Duration() : now - waiting_.front().since; }

  // `highest`: the highest index that can be reached. A wait for a later index would never end.
  void verify(Index highest = Index(UINT64_MAX)) const {
    VESPER_CHECK(waiting_.size() <= capacity_);
    VESPER_CHECK(std::ranges::is_sorted(waiting_, {}, &Wait::since));
    for (const Wait& each : waiting_) VESPER_CHECK(each.index <= highest);
  }

 private:
  struct Wait {
    Index index;
    Instant since;
  };
  std::size_t capacity_;
  std::deque<Wait> waiting_;  // oldest first
};

}  // namespace vesper::node
