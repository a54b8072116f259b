// Shows the progress of one step of a long command, as a line on standard error every two seconds.
// A step that takes less than two seconds prints nothing.
#pragma once

#include <fmt/format.h>

#include <chrono>
#include <cstdint>
#include <string>
#include <utility>

namespace vesper::ctl {

class Progress {
 public:
  enum class Unit : std::uint8_t { kBytes, kKeys };

  // `total` is 0 if the amount of work is unknown.
  Progress(std::string step, std::uint64_t total, Unit unit = Unit::kBytes)
      : step_(std::move(step)), total_(total), unit_(unit) {}

  void add(std::uint64_t amount) {
    done_ += amount;
    if (Clock::now() < next_line_) return;
    next_line_ = Clock::now() + kInterval;
    fmt::print(stderr, "{}\n", line());
  }

  std::string line() const {
    const int shift = unit_ == Unit::kBytes ? 20 : 0;
    const char* const unit = unit_ == Unit::kBytes ? "MiB" : "keys";
    if (total_ == 0 || done_ > total_) return fmt::format("{}: {} {}", step_, done_ >> shift, unit);
    return fmt::format("{}: {} of {} {} ({} %)", step_, done_ >> shift, total_ >> shift, unit,
                       done_ * 100 / total_);
  }

 private:
  using Clock = std::chrono::steady_clock;
  static constexpr std::chrono::seconds kInterval{2};

  std::string step_;
  std::uint64_t total_;
  Unit unit_;
  std::uint64_t done_ = 0;
  Clock::time_point next_line_ = Clock::now() + kInterval;
};

}  // namespace vesper::ctl
