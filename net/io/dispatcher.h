// The event loop's end of one I/O thread. It collects a round's orders into one batch, and passes
// the thread's reports to their connections. For these connections it also takes the place of
// epoll: in each round it notifies those that are ready.
#pragma once

#include <unordered_map>

#include "net/io/messages.h"
#include "net/loop/event_loop.h"

namespace vesper::net::io {

class ServedChannel;

class Dispatcher final : private Reactor::User {
 public:
  // Adds itself to the event loop. Create it before the users that process requests, so that they
  // get the input in the same round. Both arguments must outlive the dispatcher.
  Dispatcher(Reactor& loop, Mailboxes& mail);

  // --- For the server ---
  // Call at the end of each round.
  void send_orders();
  std::size_t connections() const { return channels_.size(); }
  // Connections that have ended, but whose descriptors the thread may not have closed yet.
  std::size_t closing() const { return closing_; }

  // --- For a ServedChannel ---
  SocketId adopt(ServedChannel& owner, Adopt order);
  void order(SocketId id, decltype(Order::body) body);
  // The owner gets no further call.
  void close(SocketId id, Close order);
  // Looks at the connection in each round, until it is not ready.
  void poll(SocketId id);
  // Whether so much output waits for the thread that long replies must slow down.
  bool is_congested() const;

 private:
  struct Entry {
    ServedChannel* owner = nullptr;
    bool is_polled = false;
  };

  void end_round() override;
  LoopTime next_deadline() const override { return is_due_ ? loop_.now() : kNever; }
  void on_stop() override {}

  ServedChannel* find(SocketId id) const;
  void take(Report& report);
  std::uint32_t due_events(const ServedChannel& channel) const;
  bool stays_polled(SocketId id);

  const Reactor& loop_;
  Mailboxes& mail_;
  Mailbox<Order>::Batch orders_;
  std::unordered_map<SocketId, Entry> channels_;
  std::vector<SocketId> polled_;
  std::uint64_t adopted_ = 0;
  std::size_t closing_ = 0;
  std::size_t unacknowledged_ = 0;  // the weight of output, of all connections
  bool is_due_ = false;
};

}  // namespace vesper::net::io
