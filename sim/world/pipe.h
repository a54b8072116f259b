// Models the limited bandwidth of a disk, or of one direction of a link. Two queues, called lanes,
// share the bandwidth. Each lane transmits its items in order. While both lanes have items, each
// lane gets half of the bandwidth.
#pragma once

#include <algorithm>
#include <array>
#include <list>
#include <optional>
#include <utility>

#include "sim/world/config.h"

namespace vesper::sim {

// `Lane` is an enum with the values 0 and 1. All methods require `now` <= next_at().
template <class Lane, class Item>
class Pipe {
 public:
  void set_bandwidth(Instant now, Bandwidth bandwidth) {
    advance(now);
    bandwidth_ = bandwidth;
  }

  void push(Instant now, Lane lane, std::uint64_t bytes, Item item) {
    advance(now);
    Queue& to = queues_[static_cast<std::size_t>(lane)];
    if (!to.items.empty()) to.waiting_bytes += bytes;
    to.items.push_back({std::move(item), bytes * kNanobitsOfByte});
  }

  // When the next item will be fully transmitted, unless the items or the bandwidth change first.
  Instant next_at() const {
    Instant next = Instant::never();
    for (const Queue& each : queues_) {
      if (each.items.empty()) continue;
      if (share() == 0) return advanced_at_;
      const std::uint64_t time = (each.items.front().nanobits + share() - 1) / share();
      next = std::min(next, advanced_at_ + Duration::nanoseconds(static_cast<std::int64_t>(time)));
    }
    return next;
  }

  // Removes and returns a fully transmitted item, if there is one.
  std::optional<Item> pop(Instant now) {
    advance(now);
    for (Queue& each : queues_) {
      if (each.items.empty() || (share() != 0 && each.items.front().nanobits > 0)) continue;
      Item item = std::move(each.items.front().item);
      each.items.pop_front();
      if (!each.items.empty()) each.waiting_bytes -= each.items.front().nanobits / kNanobitsOfByte;
      return item;
    }
    return std::nullopt;
  }

  // The time needed to transmit all remaining items.
  Duration backlog() const {
    std::uint64_t bytes = 0;
    for (const Queue& each : queues_) {
      if (!each.items.empty())
        bytes += each.items.front().nanobits / kNanobitsOfByte + each.waiting_bytes;
    }
    return bandwidth_.time_for(bytes);
  }
  // The size of the lane's items, except the item that is being transmitted.
  std::uint64_t waiting_bytes(Lane lane) const {
    return queues_[static_cast<std::size_t>(lane)].waiting_bytes;
  }
  void drop_waiting(Lane lane, const auto& on_drop) {
    drop(queues_[static_cast<std::size_t>(lane)], 1, on_drop);
  }
  void drop_all(const auto& on_drop) {
    for (Queue& each : queues_) drop(each, 0, on_drop);
  }

 private:
  // Sizes are in nanobits: a bit per second is a nanobit per nanosecond, so progress needs no
  // rounding.
  static constexpr std::uint64_t kNanobitsOfByte = 8'000'000'000;

  struct Queued {
    Item item;
    std::uint64_t nanobits = 0;  // still to transmit
  };
  struct Queue {
    std::list<Queued> items;  // not a deque, which allocates even for the many unused pipes
    std::uint64_t waiting_bytes = 0;
  };

  std::uint64_t share() const {
    const bool is_shared = !queues_[0].items.empty() && !queues_[1].items.empty();
    return is_shared ? (bandwidth_.bits_per_second + 1) / 2 : bandwidth_.bits_per_second;
  }

  void advance(Instant now) {
    VESPER_CHECK(now <= next_at());
    const Duration passed = now - std::exchange(advanced_at_, now);
    for (Queue& each : queues_) {
      if (each.items.empty()) continue;
      std::uint64_t& left = each.items.front().nanobits;
      left -= std::min(left, static_cast<std::uint64_t>(passed.nanoseconds()) * share());
    }
  }

  static void drop(Queue& queue, std::size_t kept, const auto& on_drop) {
    for (; queue.items.size() > kept; queue.items.pop_back()) on_drop(queue.items.back().item);
    queue.waiting_bytes = 0;
  }

  Bandwidth bandwidth_;
  Instant advanced_at_;
  std::array<Queue, 2> queues_;
};

}  // namespace vesper::sim
