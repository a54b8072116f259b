// Reports a simulated run that cannot end by itself, because a check of the program failed, one
// event is in an endless loop, or its process crashed. (sim/run/runner.cc detects an endless
// series of events.)
#pragma once

#include <sys/types.h>

#include <array>
#include <atomic>
#include <cstdint>
#include <functional>
#include <optional>
#include <string_view>

#include "sim/run/runner.h"
#include "sim/world/observer.h"

namespace vesper::app {

// Remembers the last event of a run, for the message when it is ended.
class LastEvent final : public sim::WorldObserver {
 public:
  void on_event_end(Instant at, std::uint64_t event) override {
    at_ = at;
    event_ = event;
  }
  void begin() {
    at_ = Instant();
    event_ = 0;
  }
  Instant at() const { return at_; }
  std::uint64_t event() const { return event_; }

 private:
  Instant at_;
  std::uint64_t event_ = 0;
};

// Why a run was ended.
struct Ended {
  std::string_view violation;
  std::string_view detail;
};
inline constexpr Ended kAborted{.violation = "check", .detail = "a check of the program failed"};
// An event takes microseconds. This is processor time, so that a busy machine has no effect.
inline constexpr int kEventSeconds = 3;
inline constexpr Ended kHangs{.violation = "hang",
                              .detail = "one event has taken more than 3 s of processor time"};
// The violation of a run whose process ends in any other way.
inline constexpr std::string_view kCrash = "crash";
// Stands in place of the violation if a run has no verdict, such as one that ran out of memory.
// Such a run has not passed, but it has not failed either.
inline constexpr std::string_view kUndecided = "undecided";
inline bool is_undecided(const sim::RunResult& result) {
  return result.violation == kUndecided;
}

// "SIGSEGV (Segmentation fault)"
std::string signal_text(int number);

// Called in a signal handler with kAborted or kHangs, maybe during an allocation. Must end the
// process.
using ReportEnd = void (*)(const Ended& why);
// Watches a run until unwatch_run. One run per process at a time; `last` must outlive it.
void watch_run(const LastEvent& last, ReportEnd report);
void unwatch_run();
// From now on, long work between two events is no hang.
void allow_long_events();

// A child process for simulated runs. Its last event is in shared memory, so the parent can report
// any end of it, even SIGKILL or a stack overflow. The signals of a crash get no handler, so
// sanitizers still print their reports and the system still dumps core.
class WatchedProcess {
 public:
  struct Shared {
    void set_message(std::string_view text) {
      message[text.copy(message.data(), message.size() - 1)] = '\0';
    }

    LastEvent last;                          // must observe each run
    std::array<char, 32'000> message{};      // for the parent; ends with a zero
    std::atomic<bool> is_reporting = false;  // the run is over, and the child prints its result
  };
  // Runs `work` in the child. Its result is for `wait`.
  explicit WatchedProcess(const std::function<int(Shared&)>& work);
  // Kills a child that still runs.
  ~WatchedProcess();
  WatchedProcess(const WatchedProcess&) = delete;
  WatchedProcess& operator=(const WatchedProcess&) = delete;

  // False: the system has refused a process. All other functions require true.
  bool has_started() const { return pid_ > 0; }
  // Nullopt: the work did not return, and `failure` tells why.
  std::optional<int> wait();
  // Waits for the child's end, and leaves its result to `wait`. False: is_interrupted() before.
  bool await_unless_interrupted() const;
  // Kills a child that still runs, and waits for its end.
  void stop();
  // The run that ended the process, without its seed. It is undecided if an allocation failed, or
  // after SIGKILL, with which the kernel ends a process when memory runs out.
  sim::RunResult failure() const;
  const Shared& shared() const;

 private:
  struct State;
  [[noreturn]] void run_child(const std::function<int(Shared&)>& work);

  State* state_ = nullptr;  // in shared memory
  pid_t pid_ = -1;
  std::optional<int> wait_status_;
};

}  // namespace vesper::app
