// The connections that wait to be read, on the event loop or on an I/O thread. Clients take turns,
// so a client with many connections delays another client by only one read.
//
// There are three queues, which also take turns: for the first step of a TLS handshake, for later
// reads, and for connections from members. In a single queue, the second step of each handshake
// would wait behind all first steps, perhaps until it times out.
#pragma once

#include <deque>
#include <map>

#include "net/loop/event_loop.h"
#include "net/tls/channel.h"

namespace vesper::net::io {

// The time limit for one call of ReadQueue::serve(). One step of a handshake takes about as long.
inline constexpr std::chrono::milliseconds kTimeSlice{1};

// Selects one of the three queues. kReserved is for connections that only members and probes can
// use.
enum class ReadKind : std::uint8_t { kFirst, kLater, kReserved };

inline ReadKind next_read_of(const Channel& channel) {
  return channel.tls() != nullptr && !channel.tls()->has_heard() ? ReadKind::kFirst
                                                                 : ReadKind::kLater;
}

template <class Id>
class ReadQueue {
 public:
  bool empty() const { return lines_.empty(); }

  void push(Id connection, std::uint64_t client, ReadKind kind) {
    Line& line = lines_[kind];
    if (!line.waiting.contains(client)) line.turns.push_back(client);
    line.waiting.emplace(client, connection);
  }

  // Passes queued connections to `read` until kTimeSlice is over, but at least one connection.
  void serve(const Reactor& loop, auto read) {
    if (empty()) return;
    const LoopTime until = loop.read_clock() + kTimeSlice;
    do {
      read(pop());
    } while (!empty() && loop.read_clock() < until);
  }

 private:
  struct Line {
    std::deque<std::uint64_t> turns;           // the waiting clients, in round-robin order
    std::multimap<std::uint64_t, Id> waiting;  // by client
  };

  Id pop() {
    const auto next = lines_.upper_bound(served_last_);
    served_last_ = (next == lines_.end() ? lines_.begin() : next)->first;
    Line& line = lines_[served_last_];
    const std::uint64_t client = line.turns.front();
    line.turns.pop_front();
    const Id first = line.waiting.extract(line.waiting.lower_bound(client)).mapped();
    if (line.waiting.contains(client)) line.turns.push_back(client);
    if (line.turns.empty()) lines_.erase(served_last_);
    return first;
  }

  std::map<ReadKind, Line> lines_;  // a Line is erased when it becomes empty
  ReadKind served_last_ = ReadKind::kFirst;
};

}  // namespace vesper::net::io
