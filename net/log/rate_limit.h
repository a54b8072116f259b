// Limits the rate of one kind of log line with a token bucket, and counts the suppressed lines.
// Give each kind of line its own RateLimit, so that a flood of one kind cannot hide another kind.
// Not thread-safe.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <string>
#include <utility>

namespace vesper::net {

class RateLimit {
 public:
  using Clock = std::chrono::steady_clock;

  // Admits `burst` lines at once, and then one in each `interval`.
  RateLimit(int burst, Clock::duration interval)
      : interval_(interval), credit_(interval * (burst - 1)) {}

  bool admit(Clock::time_point now) {
    if (full_at_ > now + credit_) {
      ++suppressed_;
      return false;
    }
    full_at_ = std::max(full_at_, now) + interval_;
    return true;
  }
  // Returns the number of suppressed lines, and resets that number.
  std::uint64_t take_suppressed() { return std::exchange(suppressed_, 0); }
  // Like take_suppressed(), but returns a note to append to a log line; empty if the number is 0.
  std::string take_note() {
    const std::uint64_t count = take_suppressed();
    return count == 0 ? "" : " (" + std::to_string(count) + " such lines were suppressed)";
  }

 private:
  Clock::duration interval_;
  Clock::duration credit_;
  Clock::time_point full_at_;
  std::uint64_t suppressed_ = 0;
};

}  // namespace vesper::net
