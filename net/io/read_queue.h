// The connections that wait to be read, on the event loop or on an I/O thread. Clients take turns,
// so a client with many connections delays another client by only one read.
//
// A client's new TLS handshakes take turns with those that have begun. In a single line, the second
// step of each handshake would wait behind all first steps, perhaps until its client gives up.
#pragma once

#include <deque>
#include <map>

#include "net/loop/event_loop.h"
#include "net/tls/channel.h"

namespace vesper::net::io {

// The time that one queue gets in each round. A step of a handshake takes about as long.
inline constexpr std::chrono::milliseconds kTimeSlice{1};

template <class Id>
class ReadQueue {
 public:
  bool empty() const { return turns_.empty(); }

  void push(Id connection, std::uint64_t client, const Channel& channel) {
    const Line line{client, channel.tls() != nullptr && channel.tls()->has_heard()};
    if (!waiting_.contains(line)) turns_.push_back(line);
    waiting_.emplace(line, connection);
  }

  // Passes connections to `read` for one time slice, and at least one.
  void serve(const Reactor& loop, auto read) {
    if (empty()) return;
    const LoopTime until = loop.read_clock() + kTimeSlice;
    do {
      read(pop());
    } while (!empty() && loop.read_clock() < until);
  }

 private:
  using Line = std::pair<std::uint64_t, bool>;  // the client, and whether TLS has begun

  Id pop() {
    const Line line = turns_.front();
    turns_.pop_front();
    const Id first = waiting_.extract(waiting_.lower_bound(line)).mapped();
    if (waiting_.contains(line)) turns_.push_back(line);
    return first;
  }

  std::multimap<Line, Id> waiting_;
  std::deque<Line> turns_;
};

}  // namespace vesper::net::io
