// Simulates the I/O threads on the test's own thread, with the real workers and dispatchers. The
// seed decides when each worker runs a round (one iteration of its loop). Like a real thread, a
// worker runs only if it has been woken or has a ready socket, so a lost wake-up stalls the
// worker's connections.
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
  // Runs a random number of rounds, possibly zero, on each thread that has work.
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

  // Checks for a lost wake-up: the event loop must not be asleep while its unread Sent reports
  // acknowledge a whole send window of one connection, or tell that refused output is gone.
  // Requires: no loop has work.
  void check_rest() {
    for (Thread& thread : threads_) {
      std::vector<net::io::Report>& waiting = thread.mail.reports.take();
      std::map<net::io::SocketId, std::size_t> weights;
      for (const net::io::Report& each : waiting) {
        const auto* const sent = std::get_if<net::io::Sent>(&each.body);
        if (sent == nullptr) continue;
        const bool has_drained = sent->weight == 0 && !trial_.has_tls;  // or it is a handshake's
        require(!has_drained && (weights[each.socket] += sent->weight) < net::io::kSendWindow,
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

  static std::size_t size_of(const net::io::Received& report) { return report.bytes.size(); }
  static std::size_t size_of(const net::io::Send& order) {
    std::size_t size = order.text.size();
    for (const net::io::Send::Value& each : order.values) {
      size += each.bytes.size();
      count(order.rest == net::io::Send::Rest::kKept ? Event::kLentValue : Event::kOfferedValue);
    }
    return size;
  }

  // Checks flow control: once a connection's bytes in the mailbox reach `window`, no further
  // WithBytes message of that connection may follow.
  template <class WithBytes, class Message>
  static void check_window(net::io::Mailbox<Message>& mailbox, std::size_t window, Event full) {
    std::vector<Message>& waiting = mailbox.take();
    std::map<net::io::SocketId, std::size_t> queued;
    for (const Message& each : waiting) {
      const auto* const body = std::get_if<WithBytes>(&each.body);
      if (body == nullptr) continue;
      require(queued[each.socket] < window, "the queues between threads are bounded");
      if ((queued[each.socket] += size_of(*body)) >= window) count(full);
    }
    mailbox.put(waiting);
  }

  Trial& trial_;
  std::deque<Thread> threads_;
};

}  // namespace vesper::transport_test
