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

// Tells a stuck loop from a slow one. It counts samples and CPU time, never elapsed time: neither
// grows while the process is paused or waits for a CPU. It takes no lock and does not allocate.
class StallDetector {
 public:
  static constexpr std::chrono::seconds kInterval{1};  // between two samples

  struct Limits {
    // In a row, in which the loop waits for a lock and no thread runs or waits for a disk.
    int deadlocked_samples = 20;
    // In one round.
    std::chrono::nanoseconds cpu_time = std::chrono::minutes(2);
  };

  StallDetector(const net::EventLoop& loop, Limits limits) : loop_(loop), limits_(limits) {}

  // Requires: always the same thread calls it, and not the loop's.
  std::optional<Stall> sample();

 private:
  const net::EventLoop& loop_;
  Limits limits_;
  // At the last sample.
  std::optional<std::uint64_t> rounds_;
  std::chrono::nanoseconds cpu_clock_{0};
  // Since the loop's last round.
  int deadlocked_samples_ = 0;
  std::chrono::nanoseconds cpu_time_{0};
};

// Samples the loop on its own thread, as long as it exists.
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
