// Counts durations for GET /metrics. One thread adds, and any thread reads.
#pragma once

#include <array>
#include <atomic>
#include <chrono>

namespace vesper::net {

class Histogram {
 public:
  // From 125 us to 8 s. They include etcd's, which begin at 1 ms.
  static constexpr std::size_t kBounds = 17;
  static constexpr std::chrono::nanoseconds bound(std::size_t bucket) {
    return std::chrono::microseconds(125 << bucket);
  }

  void add(std::chrono::nanoseconds time) {
    std::size_t bucket = 0;
    while (bucket < kBounds && time > bound(bucket)) ++bucket;
    counts_[bucket].store(counts_[bucket] + 1, std::memory_order_relaxed);
    seconds_.store(seconds_ + std::chrono::duration<double>(time).count(),
                   std::memory_order_relaxed);
  }
  // Above the bound before, and up to this one. The bucket kBounds has the rest.
  std::uint64_t count(std::size_t bucket) const { return counts_[bucket]; }
  double seconds() const { return seconds_; }

 private:
  std::array<std::atomic<std::uint64_t>, kBounds + 1> counts_{};
  std::atomic<double> seconds_{0};
};

}  // namespace vesper::net
