// Timers that can be cancelled, for the loop's thread. Calls owns them, and runs those that are due
// at the end of each round.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <utility>

#include "net/loop/event_loop.h"

namespace vesper::net::etcd {

class Timers {
  using Key = std::pair<LoopTime, std::uint64_t>;  // when, and a serial number

 public:
  // Its destructor cancels it. The Timers must outlive it.
  class Timer {
   public:
    explicit Timer(Timers& all) : all_(all) {}
    ~Timer() { all_.pending_.erase(key_); }
    Timer(const Timer&) = delete;
    Timer& operator=(const Timer&) = delete;

    // Replaces what was set before. `then` runs in a later round, and may destroy the timer.
    void set(std::chrono::nanoseconds after, std::function<void()> then) {
      all_.pending_.erase(key_);
      key_ = {std::chrono::steady_clock::now() + after, ++all_.serials_};
      all_.pending_.emplace(key_, std::move(then));
    }

   private:
    Timers& all_;
    Key key_;
  };

  LoopTime next_deadline() const {
    return pending_.empty() ? kNever : pending_.begin()->first.first;
  }

  // Stops after a short time, because each timer may do a slice of work.
  void run(LoopTime round_start) {
    if (next_deadline() > round_start) return;
    const LoopTime until = std::chrono::steady_clock::now() + kTimeARound;
    do {
      pending_.extract(pending_.begin()).mapped()();
    } while (next_deadline() <= round_start && std::chrono::steady_clock::now() < until);
  }

 private:
  static constexpr std::chrono::microseconds kTimeARound{200};

  std::map<Key, std::function<void()>> pending_;
  std::uint64_t serials_ = 0;
};

}  // namespace vesper::net::etcd
