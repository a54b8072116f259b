// Holds values until their events are due: frames in flight, and tasks. An event names its value by
// the number of a slot. Slots are reused, so that most values need no allocation.
#pragma once

#include <cstdint>
#include <utility>
#include <vector>

namespace vesper::sim {

template <class Value>
class Slots {
 public:
  std::uint32_t put(Value&& value) {
    if (free_.empty()) {
      values_.push_back(std::move(value));
      return static_cast<std::uint32_t>(values_.size() - 1);
    }
    const std::uint32_t slot = free_.back();
    free_.pop_back();
    values_[slot] = std::move(value);
    return slot;
  }

  // Requires: the slot has a value.
  Value take(std::uint32_t slot) {
    free_.push_back(slot);
    return std::exchange(values_[slot], {});
  }

 private:
  std::vector<Value> values_;
  std::vector<std::uint32_t> free_;
};

}  // namespace vesper::sim
