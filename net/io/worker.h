// Does the work of one I/O thread: TLS handshakes, encryption and socket calls for the connections
// that the main event loop has given to the thread. Each round of the thread's loop serves
// established connections before handshakes. A Worker knows nothing about HTTP, gRPC or Raft.
#pragma once

#include <unordered_map>

#include "net/io/worker_socket.h"

namespace vesper::net::io {

class Worker final : private Reactor::User {
 public:
  // `loop` is the I/O thread's own loop. Both arguments must outlive the worker.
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
