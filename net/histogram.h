// Counts durations for /metrics and /status. One thread adds, and any thread reads.
#pragma once

#include <array>
#include <atomic>
#include <chrono>
#include <numeric>

namespace vesper::net {

class Histogram {
 public:
  // From 125 us to 8 s. They include etcd's, which begin at 1 ms.
  static constexpr std::size_t kBounds = 17;
  static constexpr std::chrono::nanoseconds bound(std::size_t bucket) {
    return std::chrono::microseconds(125 << bucket);
  }

  // By bucket: above the bound before, and up to its own. The bucket kBounds has the rest.
  struct Counts {
    std::array<std::uint64_t, kBounds + 1> of{};

    std::uint64_t all() const { return std::accumulate(of.begin(), of.end(), std::uint64_t{0}); }
    Counts since(const Counts& earlier) const {
      Counts more = *this;
      for (std::size_t i = 0; i <= kBounds; ++i) more.of[i] -= earlier.of[i];
      return more;
    }
    // Estimated as Prometheus does: as if the times within a bucket were spread evenly.
    double quantile_ms(double share) const {
      const auto ms = [](std::size_t i) { return static_cast<double>(bound(i).count()) / 1e6; };
      double wanted = share * static_cast<double>(all());
      for (std::size_t i = 0; i <= kBounds; wanted -= static_cast<double>(of[i++])) {
        const auto count = static_cast<double>(of[i]);
        const double from = i == 0 ? 0 : ms(i - 1);
        if (count > 0 && wanted <= count) return from + (ms(i) - from) * wanted / count;
      }
      return 0;
    }
  };

  void add(std::chrono::nanoseconds time) {
    std::size_t bucket = 0;
    while (bucket < kBounds && time > bound(bucket)) ++bucket;
    counts_[bucket].store(counts_[bucket] + 1, std::memory_order_relaxed);
    seconds_.store(seconds_ + std::chrono::duration<double>(time).count(),
                   std::memory_order_relaxed);
  }
  Counts counts() const {
    Counts now;
    std::copy(counts_.begin(), counts_.end(), now.of.begin());
    return now;
  }
  double seconds() const { return seconds_; }

 private:
  std::array<std::atomic<std::uint64_t>, kBounds + 1> counts_{};
  std::atomic<double> seconds_{0};
};

}  // namespace vesper::net
