// I/O threads without threads: the real workers and dispatchers, whose rounds run when the seed
// chooses. As in production, a worker runs only if it has been woken or has a ready socket, so a
// lost wake-up stops its connections.
#pragma once

#include "net/io/dispatcher.h"
#include "net/io/worker.h"
#include "tests/net/transport/memory_loop.h"

namespace vesper::transport_test {

class ModelThreads {
 public:
  ModelThreads(Trial& trial, Wires& wires, MemoryLoop& event_loop) : trial_(trial) {
    for (std::size_t i = 0; i < trial.io_threads; ++i)
      threads_.emplace_back(trial, wires, event_loop);
  }

  std::vector<net::io::Dispatcher*> dispatchers() {
    std::vector<net::io::Dispatcher*> all;
    for (Thread& each : threads_) all.push_back(&each.dispatcher);
    return all;
  }
  bool has_work() const {
    return std::ranges::any_of(threads_, [this](const Thread& each) { return is_due(each); });
  }
  // Each thread gets no round, or several.
  void run_some() {
    for (Thread& each : threads_) {
      while (is_due(each) && trial_.random.below(100) < trial_.thread_speed) {
        check_window<net::io::Send>(each.mail.orders, net::io::kSendWindow, Event::kFullSendWindow);
        each.loop.begin_round();
        each.loop.finish_round([] {});
        check_window<net::io::Received>(each.mail.reports, net::io::kReadWindow,
                                        Event::kFullReadWindow);
      }
    }
  }

  // Call when no loop has work. The event loop must not sleep on a report that opens a window.
  void check_rest() {
    for (Thread& thread : threads_) {
      std::vector<net::io::Report>& waiting = thread.mail.reports.take();
      std::map<net::io::SocketId, std::size_t> weights;
      for (const net::io::Report& each : waiting) {
        if (const auto* const sent = std::get_if<net::io::Sent>(&each.body))
          require((weights[each.socket] += sent->weight) < net::io::kSendWindow,
                  "no wake-up is lost");
      }
      thread.mail.reports.put(waiting);
    }
  }

 private:
  struct Thread {
    Thread(const Trial& trial, Wires& wires, MemoryLoop& event_loop)
        : loop(trial, wires),
          mail{net::io::Mailbox<net::io::Order>([this] { loop.wake(); }),
               net::io::Mailbox<net::io::Report>([&event_loop] { event_loop.wake(); })},
          dispatcher(event_loop, mail) {}

    MemoryLoop loop;
    net::io::Mailboxes mail;
    net::io::Worker worker{loop, mail};
    net::io::Dispatcher dispatcher;
  };

  bool is_due(const Thread& thread) const { return thread.loop.next_round() <= trial_.clock; }

  // Only a connection's last message with bytes may reach beyond its window.
  template <class WithBytes, class Message>
  static void check_window(net::io::Mailbox<Message>& mailbox, std::size_t window, Event full) {
    std::vector<Message>& waiting = mailbox.take();
    std::map<net::io::SocketId, std::size_t> queued;
    for (const Message& each : waiting) {
      const auto* const body = std::get_if<WithBytes>(&each.body);
      if (body == nullptr) continue;
      require(queued[each.socket] < window, "the queues between threads are bounded");
      if ((queued[each.socket] += body->bytes.size()) >= window) count(full);
    }
    mailbox.put(waiting);
  }

  Trial& trial_;
  std::deque<Thread> threads_;
};

}  // namespace vesper::transport_test
