// One accepted connection: a transport, and the protocol that it speaks now. HttpServer owns it.
// Each protocol takes three events: on_readable(), on_deadline(), and flush() at the end of a round
// in which it has asked for that or the socket has room again.
#pragma once

#include <variant>

#include "net/grpc/connection.h"
#include "net/http1/connection.h"
#include "net/server/closing.h"
#include "net/server/upgraded.h"
#include "net/websocket/connection.h"

namespace vesper::net {

class Connection : private Reactor::Source {
 public:
  Connection(ServerContext& server, Http1Queues& queues, Transport::Accepted accepted);

  void answer(HttpTicket ticket, const HttpReply& reply);
  void go_away();
  // These may replace the protocol, so it must not be running.
  void read_postponed();
  void on_timer(LoopTime time);
  void flush();
  void close();
  // Frees the replies that its client has not read since then.
  void shed(LoopTime stalled_since);
  // Before the server stops: sends what it can without waiting.
  void send_last();

  // Nullptr: it speaks another protocol.
  Http1Connection* http1() { return std::get_if<Http1Connection>(&protocol_); }
  HttpStreams* http2() { return grpc() ? grpc()->http() : nullptr; }
  const HttpClients::Client& client() const { return *transport_.client(); }
  bool is_closed() const { return std::holds_alternative<Closed>(protocol_); }
  // A request may still wait for its reply without one.
  bool has_socket() { return transport_.channel().is_open(); }
  // Whether another node has proved itself on it.
  bool is_trusted() const;
  // Whether it has an ordinary seat, and the server has waited so long for its client.
  bool is_idle_for(std::chrono::milliseconds time);
  // Whether a gRPC call or a reply in pieces is in progress.
  bool is_unfinished() const;

 private:
  struct Closed {
    void on_readable() {}
    void flush() {}
    void on_deadline() {}
  };

  GrpcConnection* grpc() { return std::get_if<GrpcConnection>(&protocol_); }
  void on_ready(std::uint32_t events) override;
  bool has_time_to_read();
  template <class Event>
  void dispatch(Event event);
  void switch_protocol();
  void release();

  ServerContext& server_;
  Transport transport_;
  std::variant<Closed, Http1Connection, GrpcConnection, UpgradedConnection, WebSocketConnection,
               ClosingConnection>
      protocol_;
  bool is_postponed_ = false;
};

}  // namespace vesper::net
