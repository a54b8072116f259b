// Shows on standard error that a long command is still working.
#pragma once

#include <cstdint>

#include "apps/vesper-sim/clocks.h"
#include "apps/vesper-sim/commands.h"

namespace vesper::app {

// The interval between progress lines. It is long, so that the lines do not flood a CI log.
inline constexpr double kProgressSeconds = 10;

// Says when the next line of progress is due. The first one is due after one interval.
class ProgressTimer {
 public:
  explicit ProgressTimer(double interval_seconds = kProgressSeconds)
      : interval_(interval_seconds) {}

  // Returns true if a line is due, and then starts the next interval.
  bool take_turn();
  double seconds() const { return wall_seconds() - start_; }

 private:
  double interval_;
  double start_ = wall_seconds();
  double last_turn_ = 0;
};

// The progress of a hunt: a bar on a terminal, and otherwise a line now and then.
class Progress {
 public:
  // `runs` is the total number of runs, or 0 if the total is unknown.
  explicit Progress(std::uint64_t runs);
  void show(std::uint64_t done, std::uint64_t failed);
  // Removes the bar before other output.
  void clear() const;

 private:
  std::uint64_t runs_;
  bool is_terminal_;
  ProgressTimer timer_;
};

}  // namespace vesper::app
