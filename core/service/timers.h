// Timers that can be cancelled. Service owns them, and runs those that are due.
#pragma once

#include <functional>
#include <map>

#include "core/node/api/environment.h"

namespace vesper::service {

class Timers {
  using Place = std::pair<Instant, std::uint64_t>;  // the due time, and a serial number

 public:
  explicit Timers(const node::Clock& clock) : clock_(clock) {}
  ~Timers() { VESPER_CHECK(pending_.empty()); }

  // A timer is cancelled when it is destroyed. The Timers object must outlive all its timers.
  class Timer {
   public:
    explicit Timer(Timers& all) : all_(all) {}
    ~Timer() { cancel(); }
    Timer(const Timer&) = delete;
    Timer& operator=(const Timer&) = delete;

    // Replaces what was set before. `then` may destroy the timer.
    void set(Duration after, std::function<void()> then) {
      cancel();
      place_ = {all_.now() + after, ++all_.serials_};
      all_.pending_.emplace(*place_, std::move(then));
    }
    bool is_pending() const { return place_ && all_.pending_.contains(*place_); }
    // Returns nullopt if the timer was never set, or was cancelled.
    std::optional<Duration> time_left() const {
      return place_ ? std::optional(place_->first - all_.now()) : std::nullopt;
    }
    void cancel() {
      if (place_) all_.pending_.erase(*std::exchange(place_, std::nullopt));
    }

   private:
    Timers& all_;
    std::optional<Place> place_;
  };

  Instant now() const { return clock_.now(); }
  std::size_t size() const { return pending_.size(); }
  Instant next_deadline() const {
    return pending_.empty() ? Instant::never() : pending_.begin()->first.first;
  }

  // Runs at most kTimersAtOnce due timers, because each callback may do a slice of long work.
  // Timers that the callbacks set wait for the next run.
  void run() {
    if (pending_.empty()) return;
    const Place last(now(), serials_);
    for (int i = 0; i < kTimersAtOnce && !pending_.empty() && pending_.begin()->first <= last;
         ++i) {
      pending_.extract(pending_.begin()).mapped()();
    }
  }

  void verify() const;

 private:
  static constexpr int kTimersAtOnce = 32;

  const node::Clock& clock_;
  std::map<Place, std::function<void()>> pending_;
  std::uint64_t serials_ = 0;
};

}  // namespace vesper::service
