// The event queue, ordered by time and then by order of creation. No two events are equal, so the
// order does not depend on the heap. World owns one.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <vector>

#include "core/base/check.h"
#include "core/base/time.h"

namespace vesper::sim {

enum class EventKind : std::uint8_t {
  kDeliver,        // what: a frame in flight; who: the receiver
  kTimer,          // who: a node
  kTurn,           // who: a node
  kDiskDone,       // what: the lane; who: a node
  kRequestArrive,  // what: an operation; who: a node
  kAnswerArrive,   // what: an operation
  kGiveUp,         // what: an operation
  kClientTick,     // what: a client
  kClientRetry,    // what: a client; generation: the operation's id
  kTask,           // what: counts the tasks of World::after; generation: its slot
  kLinkPipe,       // what: the receiver; who: the sender
  kDiskPipe,       // who: a node
};

struct Event {
  Instant at;
  std::uint64_t order = 0;
  std::uint32_t what = 0;
  // The life of the node, or the use of the slot, that this event belongs to. Later ones ignore it.
  std::uint32_t generation = 0;
  std::uint32_t who = 0;
  EventKind kind = EventKind::kTimer;
};

class EventQueue {
 public:
  bool empty() const { return soon_.empty() && heap_.empty() && limits_.empty(); }
  // Instant::never() for an empty queue.
  Instant next_at() const {
    return soon_.empty() ? later_at_ : std::min(soon_.back().at, later_at_);
  }

  void push(Event event) {
    event.order = next_order_++;
    // Most events are due long before the many timers, so they bypass the heap.
    if (event.at < horizon_ && soon_.size() < kSoonEvents) return push_soon(event);
    later_at_ = std::min(later_at_, event.at);
    // Timeouts of clients are usually pushed in order of time. There are many, and most are
    // obsolete when they are due. They wait in a queue of their own, so that the heap stays small.
    if (event.kind == EventKind::kGiveUp && (limits_.empty() || limits_.back().at <= event.at)) {
      limits_.push_back(event);
    } else {
      push_to_heap(event);
    }
  }

  // Requires: !empty().
  Event pop() {
    VESPER_CHECK(!empty());
    const Event event = is_soon_next() ? pop_soon() : pop_later();
    horizon_ = event.at + kSoonTime;
    return event;
  }

 private:
  static constexpr std::size_t kSoonEvents = 32;
  static constexpr Duration kSoonTime = Duration::milliseconds(50);
  // Four children per node: half the depth of a binary heap, and siblings are adjacent in memory.
  static constexpr std::size_t kChildren = 4;

  // Branch-free: the result is unpredictable, and a mispredicted branch costs more than both
  // comparisons.
  static bool comes_before(const Event& a, const Event& b) { return key_of(a) < key_of(b); }
  __extension__ using Key = __int128;
  static Key key_of(const Event& event) {
    return static_cast<Key>(event.at.nanoseconds()) << 64 | static_cast<Key>(event.order);
  }
  std::size_t first_of(std::size_t a, std::size_t b) const {
    return a + (b - a) * static_cast<std::size_t>(comes_before(heap_[b], heap_[a]));
  }
  bool is_limit_next() const {
    if (limits_.empty()) return false;
    return heap_.empty() || comes_before(limits_.front(), heap_.front());
  }

  const Event& first_later() const { return is_limit_next() ? limits_.front() : heap_.front(); }
  bool is_soon_next() const {
    return !soon_.empty() &&
           (soon_.back().at < later_at_ || comes_before(soon_.back(), first_later()));
  }

  void push_soon(const Event& event) {
    std::size_t hole = soon_.size();
    soon_.push_back(event);
    for (; hole > 0 && soon_[hole - 1].at <= event.at; --hole) soon_[hole] = soon_[hole - 1];
    soon_[hole] = event;
  }

  Event pop_soon() {
    const Event event = soon_.back();
    soon_.pop_back();
    return event;
  }

  Event pop_later() {
    const Event event = first_later();
    is_limit_next() ? limits_.pop_front() : pop_from_heap();
    later_at_ = heap_.empty() && limits_.empty() ? Instant::never() : first_later().at;
    return event;
  }

  void push_to_heap(const Event& event) {
    heap_.push_back(event);
    put_above(heap_.size() - 1, event);
  }

  // Puts the event into the hole, or as far above it as needed.
  void put_above(std::size_t hole, const Event& event) {
    while (hole > 0) {
      const std::size_t parent = (hole - 1) / kChildren;
      if (!comes_before(event, heap_[parent])) break;
      heap_[hole] = heap_[parent];
      hole = parent;
    }
    heap_[hole] = event;
  }

  // The earliest of the siblings that start at `begin`. Requires: there is at least one.
  std::size_t first_child(std::size_t begin) const {
    if (heap_.size() - begin >= kChildren) {
      return first_of(first_of(begin, begin + 1), first_of(begin + 2, begin + 3));
    }
    std::size_t first = begin;
    for (std::size_t child = begin + 1; child < heap_.size(); ++child) {
      first = first_of(first, child);
    }
    return first;
  }

  void pop_from_heap() {
    const Event last = heap_.back();
    heap_.pop_back();
    if (heap_.empty()) return;
    // Move the hole to the bottom first. Then move the last event up from there: it came from the
    // bottom and usually belongs there.
    std::size_t hole = 0;
    for (std::size_t begin = 1; begin < heap_.size(); begin = hole * kChildren + 1) {
      const std::size_t next = first_child(begin);
      heap_[hole] = heap_[next];
      hole = next;
    }
    put_above(hole, last);
  }

  std::vector<Event> soon_;              // sorted, the earliest last
  Instant horizon_;                      // kSoonTime after the last event
  Instant later_at_ = Instant::never();  // of the earliest event in the next two
  std::vector<Event> heap_;
  std::deque<Event> limits_;  // kGiveUp events that were pushed in order of time
  std::uint64_t next_order_ = 0;
};

}  // namespace vesper::sim
