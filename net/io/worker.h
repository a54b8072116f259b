// The work of one I/O thread: TLS handshakes, encryption and socket calls for the connections that
// the event loop has given to it. In each round, established connections come before handshakes.
// The thread knows no protocol, and nothing of the node.
#pragma once

#include <unordered_map>

#include "net/io/worker_socket.h"

namespace vesper::net::io {

class Worker final : private Reactor::User {
 public:
  // `loop`: that of the I/O thread. Both arguments must outlive the worker.
  Worker(Reactor& loop, Mailboxes& mail);

 private:
  void end_round() override;
  LoopTime next_deadline() const override;
  void on_stop() override;

  void obey_orders();
  void obey(SocketId id, Adopt order);
  void obey(SocketId id, Close order);
  void obey(SocketId id, auto order) { sockets_.at(id).obey(std::move(order)); }
  void give_turns(ReadQueue<SocketId>& queue);
  void send_reports();

  Mailboxes& mail_;
  WorkerContext context_;
  std::unordered_map<SocketId, WorkerSocket> sockets_;
};

}  // namespace vesper::net::io
