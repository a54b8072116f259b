// Reports a case that never returns, because it aborts, crashes, exits or loops for ever. The
// process then ends as it would have, through any handler of the user, a test framework or a
// sanitizer. A loop ends it with abort().
#pragma once

#include <csignal>
#include <ctime>

#include "sim/property/case.h"

namespace vesper::property {

// While it lives, it handles the fatal signals, and measures the CPU time of this thread.
class Guard {
 public:
  // Throws if VESPER_CPU_SECONDS is invalid.
  Guard();
  Guard(const Guard&) = delete;
  Guard& operator=(const Guard&) = delete;
  ~Guard();

  // As run_case. `replay` is the last lines of the report, if the case never returns.
  CaseReport run(const std::string& name, const detail::Case& one, const std::string& replay,
                 sim::Observers observers = {}) const;

 private:
  const int cpu_seconds_;
  std::vector<char> stack_;  // for the handlers, because the thread's own may have overflowed
  stack_t stack_before_{};
  std::optional<timer_t> timer_;
};

// The input, and the last lines of the history. It bypasses the buffer of stdout.
void print_story(std::string_view input, const History& history);

}  // namespace vesper::property
