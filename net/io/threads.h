// Owns the I/O threads of a node, which do socket calls and TLS for the node's main event loop.
// Each thread runs a Worker in a loop of its own, and the main event loop talks to that Worker
// through a Dispatcher. vesperd owns this class. net/INTERNALS.md, "I/O threads", gives the
// overview.
#pragma once

#include <deque>

#include "net/io/dispatcher.h"
#include "net/io/worker.h"

namespace vesper::net::io {

class Threads {
 public:
  static constexpr std::size_t kDescriptorsEach = 2;

  // `event_loop` must outlive this object, and this object must outlive the server. Construct this
  // object before any Reactor::User that processes requests, because the constructor creates the
  // Dispatchers (see dispatcher.h).
  Threads(EventLoop& event_loop, std::size_t count) {
    for (std::size_t i = 0; i < count; ++i) threads_.emplace_back(event_loop);
  }

  // Errors: kIo.
  Status start() {
    for (Thread& each : threads_) VESPER_TRY(each.loop.start("vesper-io"));
    return {};
  }

  std::vector<Dispatcher*> dispatchers() {
    std::vector<Dispatcher*> all;
    for (Thread& each : threads_) all.push_back(&each.dispatcher);
    return all;
  }

  struct Load {
    std::chrono::nanoseconds cpu_time{};
    std::size_t connections = 0;
  };
  // Returns the load of each I/O thread. Call it only on the main event loop's thread.
  std::vector<Load> loads() const {
    std::vector<Load> all;
    for (const Thread& each : threads_)
      all.push_back({each.loop.cpu_time(), each.dispatcher.connections()});
    return all;
  }

 private:
  struct Thread {
    explicit Thread(EventLoop& event_loop)
        : mail{Mailbox<Order>([this] { loop.wake(); }),
               Mailbox<Report>([&event_loop] { event_loop.wake(); })},
          dispatcher(event_loop, mail) {}
    ~Thread() { loop.stop(); }

    EventLoop loop;
    Mailboxes mail;
    Worker worker{loop, mail};
    Dispatcher dispatcher;
  };

  std::deque<Thread> threads_;
};

}  // namespace vesper::net::io
