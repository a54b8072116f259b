// Connects the event loop to one I/O thread. The dispatcher sends the thread one batch of orders in
// each round of the loop, and passes the thread's reports to their connections. The dispatcher also
// replaces epoll for the thread's connections: in each round it notifies the ready connections.
#pragma once

#include <deque>
#include <unordered_map>

#include "net/io/messages.h"
#include "net/io/output.h"
#include "net/loop/event_loop.h"

namespace vesper::net::io {

class ServedChannel;

class Dispatcher final : private Reactor::User {
 public:
  // Registers the dispatcher with the event loop. Create the dispatcher before any Reactor::User
  // that processes requests, so that input is processed in the round in which it arrives. Both
  // arguments must outlive the dispatcher.
  Dispatcher(Reactor& loop, Mailboxes& mail);

  // --- For the server ---
  // Call at the end of each round.
  void send_orders();
  std::size_t connections() const { return channels_.size(); }
  // Connections that have ended, but whose descriptors the thread may not have closed yet.
  std::size_t closing() const { return closing_; }
  // The output that the thread has not offered to its sockets yet.
  std::size_t unacknowledged() const { return unacknowledged_; }

  // --- For a ServedChannel ---
  SocketId adopt(ServedChannel& owner, Adopt order);
  // Adds the values of `loans` to the order, and keeps them alive until the thread has read them.
  // Returns the order's weight, and leaves `loans` empty.
  std::size_t send(SocketId id, Send order, Loans& loans);
  // Queues an order for the I/O thread.
  void order(SocketId id, auto body) {
    orders_.emplace_back(id, std::move(body));
    is_due_ = true;
  }
  // After close(), the dispatcher never calls the connection's ServedChannel again.
  void close(SocketId id, Close order);
  // Checks the connection for ready events in each round, until a round ends with none.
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
  std::deque<SharedBytes> lent_;  // in the order of the Sent reports that end their loans
  std::uint64_t adopted_ = 0;
  std::size_t closing_ = 0;
  std::size_t unacknowledged_ = 0;  // weight_of() all output that awaits a Sent report
  bool is_due_ = false;
};

}  // namespace vesper::net::io
