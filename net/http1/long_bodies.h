// Limits the bytes of long request bodies in progress, so that every request is answered in time.
// It learns the limit from response times: a request waits for all bytes that were in progress when
// it was asked, so its time is proportional to them. HttpServer owns it; only the loop's thread
// calls it.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <utility>

#include "core/base/budget.h"
#include "net/loop/event_loop.h"

namespace vesper::net {

class LongBodies {
 public:
  // Shorter bodies are not counted: the number of requests limits them.
  static constexpr std::size_t kLongBytes = 4 * 1024;
  // This many clients can always have one body each, so that a slow one cannot keep others out.
  static constexpr std::size_t kClientsLeast = 4;

  // `time`: the target for a response.
  explicit LongBodies(std::chrono::milliseconds time) : time_(time) {}

  // Counts one request, from before its body is read until it is answered.
  class Place {
   public:
    Place(Place&& other) noexcept
        : all_(std::exchange(other.all_, nullptr)),
          client_(other.client_),
          bytes_(other.bytes_),
          beside_(other.beside_),
          asked_at_(other.asked_at_) {}
    ~Place() {
      if (all_ == nullptr) return;
      all_->under_way_ -= bytes_;
      if (--client_.used == 0) --all_->clients_;
      VESPER_CHECK((all_->clients_ == 0) == (all_->under_way_ == 0));
    }
    Place& operator=(Place&&) = delete;

    void asked(LoopTime now) {
      asked_at_ = now;
      beside_ = all_->under_way_;
    }
    void answered(LoopTime now) { all_->learn(bytes_, beside_, now - asked_at_); }

   private:
    friend class LongBodies;
    Place(LongBodies& all, Budget::Account& client, std::size_t bytes)
        : all_(&all), client_(client), bytes_(bytes) {
      if (client.used++ == 0) ++all.clients_;
      all.under_way_ += bytes;
    }
    LongBodies* all_;
    Budget::Account& client_;
    std::size_t bytes_;
    std::size_t beside_ = 0;  // in progress when it was asked, including its own
    LoopTime asked_at_;
  };

  // `client` counts the places of one client. Must be true before take().
  bool has_room(const Budget::Account& client, std::size_t bytes) const {
    return (client.used == 0 && clients_ < kClientsLeast) || under_way_ + bytes <= bytes_max_;
  }
  Place take(Budget::Account& client, std::size_t bytes) { return {*this, client, bytes}; }

 private:
  static constexpr std::size_t kLeast = 256 * 1024;
  static constexpr std::size_t kAtFirst = 4 * 1024 * 1024;
  // Enough to keep network and disks busy. With more, bodies arrive later, and clients time out.
  static constexpr std::size_t kMost = 16 * 1024 * 1024;

  void learn(std::size_t bytes, std::size_t beside, LoopTime::duration took) {
    if (took > time_) {
      const auto parts = static_cast<std::size_t>(took / std::chrono::microseconds(1));
      const auto time = static_cast<std::size_t>(time_ / std::chrono::microseconds(1));
      bytes_max_ = std::max({kLeast, beside * time / parts, bytes_max_ - bytes_max_ / 8});
    } else if (beside >= bytes_max_ / 2) {
      bytes_max_ = std::min(bytes_max_ + bytes, kMost);
    }
  }

  const std::chrono::milliseconds time_;
  std::size_t bytes_max_ = kAtFirst;
  std::size_t under_way_ = 0;
  std::size_t clients_ = 0;  // that have a place
};

}  // namespace vesper::net
