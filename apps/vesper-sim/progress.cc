#include "apps/vesper-sim/progress.h"

#include <fmt/format.h>
#include <unistd.h>

#include <cstddef>
#include <cstdio>
#include <string>

namespace vesper::app {

namespace {

constexpr double kBarSeconds = 0.2;
constexpr std::size_t kBarWidth = 30;

}  // namespace

bool ProgressTimer::take_turn() {
  const double now = seconds();
  if (now - last_turn_ < interval_) return false;
  last_turn_ = now;
  return true;
}

Progress::Progress(std::uint64_t runs)
    : runs_(runs),
      is_terminal_(isatty(STDERR_FILENO) == 1),
      timer_(is_terminal_ ? kBarSeconds : kProgressSeconds) {}

void Progress::show(std::uint64_t done, std::uint64_t failed) {
  if (!timer_.take_turn()) return;
  const std::string counts =
      fmt::format("{}{} seeds, {} failed, {:.0f} s", done,
                  runs_ == 0 ? "" : fmt::format("/{}", runs_), failed, timer_.seconds());
  if (!is_terminal_) {
    fmt::print(stderr, "progress: {}\n", counts);
  } else if (runs_ == 0) {
    fmt::print(stderr, "\r{}", counts);
  } else {
    fmt::print(stderr, "\r[{:.<{}}] {}", std::string(done * kBarWidth / runs_, '#'), kBarWidth,
               counts);
  }
}

void Progress::clear() const {
  if (is_terminal_) fmt::print(stderr, "\r{:78}\r", "");
}

}  // namespace vesper::app
