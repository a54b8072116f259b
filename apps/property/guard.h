// Reports a case of a property test that never returns, because the case aborts, crashes, exits or
// loops for ever. After the report, the process ends as it would have without the guard: a signal
// handler that the user, a test framework or a sanitizer has installed still runs. After reporting
// an endless loop, the guard calls abort().
#pragma once

#include <csignal>
#include <ctime>

#include "sim/property/case.h"

namespace vesper::property {

// While a Guard exists, it handles the fatal signals and measures the CPU time of its thread.
class Guard {
 public:
  // Throws if VESPER_CPU_SECONDS is invalid.
  Guard();
  Guard(const Guard&) = delete;
  Guard& operator=(const Guard&) = delete;
  ~Guard();

  // Runs the case with run_case. If the case never returns, the report ends with the text `replay`.
  CaseReport run(const std::string& name, const detail::Case& one, const std::string& replay,
                 sim::Observers observers = {}) const;

 private:
  const int cpu_seconds_;
  std::vector<char> stack_;  // for signal handlers, since the thread's stack may have overflowed
  stack_t stack_before_{};
  std::optional<timer_t> timer_;
};

// Prints the input and the last lines of the history, bypassing the buffer of stdout.
void print_story(std::string_view input, const History& history);

}  // namespace vesper::property
