// Ends vesperd if its event loop is deadlocked, or spins without end.
#pragma once

#include <chrono>
#include <cstdint>
#include <future>
#include <optional>
#include <thread>

#include "net/logger.h"
#include "net/loop/event_loop.h"

namespace vesper {

enum class Stall : std::uint8_t { kDeadlock, kSpin };

// Distinguishes a stuck event loop from a slow one. The detector counts samples and CPU time.
// Elapsed time would cause false alarms, because it also grows while the process is paused or waits
// for a CPU. The detector takes no lock and does not allocate.
class StallDetector {
 public:
  static constexpr std::chrono::seconds kInterval{1};  // between two samples

  struct Limits {
    // A deadlock is reported after this many consecutive samples in which the loop waits for a
    // lock, and no thread runs or waits for a disk.
    int deadlocked_samples = 20;
    // A spin is reported when the process uses this much CPU time during one round of the loop.
    std::chrono::nanoseconds cpu_time = std::chrono::minutes(2);
  };

  StallDetector(const net::EventLoop& loop, Limits limits) : loop_(loop), limits_(limits) {}

  // Requires: all calls come from one thread, which is not the event loop's thread.
  std::optional<Stall> sample();

 private:
  const net::EventLoop& loop_;
  Limits limits_;
  // The loop's round count and the CPU clock, as read at the previous sample.
  std::optional<std::uint64_t> rounds_;
  std::chrono::nanoseconds cpu_clock_{0};
  // These two counters are reset whenever the loop makes progress.
  int deadlocked_samples_ = 0;
  std::chrono::nanoseconds cpu_time_{0};
};

// Runs a StallDetector on a separate thread until the watchdog is destroyed.
class LoopWatchdog {
 public:
  static constexpr int kExitStatus = 4;

  LoopWatchdog(const net::EventLoop& loop, const net::Logger& logger);
  ~LoopWatchdog();
  LoopWatchdog(const LoopWatchdog&) = delete;
  LoopWatchdog& operator=(const LoopWatchdog&) = delete;

 private:
  std::promise<void> over_;
  std::thread thread_;
};

}  // namespace vesper
