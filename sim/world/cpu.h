// One node's processor. It adds up what a turn has cost, and is then busy for that long.
#pragma once

#include <utility>

#include "sim/world/config.h"

namespace vesper::sim {

class SimCpu {
 public:
  explicit SimCpu(const CpuSpec& spec) : spec_(spec), is_limited_(spec != CpuSpec()) {}

  bool is_limited() const { return is_limited_; }
  Instant free_at() const { return free_at_; }

  void count_input() { ++inputs_; }
  void count_bytes(std::uint64_t bytes) { bytes_ += static_cast<std::int64_t>(bytes); }
  // `work` is the node's running total, NodeCounts::work. Returns how long the processor is busy.
  Duration end_turn(Instant now, std::uint64_t work) {
    const auto keys = static_cast<std::int64_t>(work - std::exchange(work_, work));
    const Duration cost = spec_.per_input.value() * std::exchange(inputs_, 0) +
                          spec_.per_kib.value() * std::exchange(bytes_, 0) / 1024 +
                          spec_.per_key.value() * keys;
    free_at_ = now + cost;
    return cost;
  }
  // Call when the node's process has ended.
  void reset() { *this = SimCpu(spec_); }

 private:
  CpuSpec spec_;
  bool is_limited_;
  std::int64_t inputs_ = 0;
  std::int64_t bytes_ = 0;
  std::uint64_t work_ = 0;
  Instant free_at_;
};

}  // namespace vesper::sim
