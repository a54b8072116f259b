// The HTTP server: one port and a limited number of connections, all on the loop's thread.
// net/http/listener.h binds the port, net/http/reader.h parses requests, and net/http/connection.h
// holds the state of one connection. server.cc handles connections and rounds, server_requests.cc
// handles requests. A handler replies at once or later; replies are sent together
// at the end of a round, with one send per connection.
//
// The server of cpp-httplib is not used (vesperctl uses its client): it executes parts of bodies as
// requests, delays a stop and needs a thread for each connection.
#pragma once

#include <cstdint>
#include <deque>
#include <string>
#include <vector>

#include "core/base/result.h"
#include "net/http/connections.h"
#include "net/http/long_bodies.h"
#include "net/http/message.h"
#include "net/http/turns.h"
#include "net/http/unsent_values.h"
#include "net/loop/event_loop.h"
#include "net/tls/node_tls.h"

namespace vesper::net {

class HttpServer : private EventLoop::User,
                   private EventLoop::Source,
                   private HttpConnection::Owner {
 public:
  // Adds itself to the loop: users that were added before end their round first. Loop and handler
  // must outlive the server, and the loop's thread must have ended before the server does.
  HttpServer(EventLoop& loop, HttpLimits limits, HttpHandler& handler);
  HttpServer(const HttpServer&) = delete;
  HttpServer& operator=(const HttpServer&) = delete;

  // Binds the port; 0: the system chooses one. Call once. The system refuses connections until
  // serve(). Errors: kIo, naming the address and the reason.
  Status bind(const std::string& host, std::uint16_t port);
  // The same with a socket from bind_socket().
  void use(FileDescriptor bound);
  // From now on it speaks only TLS. `tls` must outlive the server.
  void use(NodeTls& tls) { tls_ = &tls; }
  // Starts to listen. Clients are served while the loop runs. Requires: bound, and the loop's
  // thread is not running. Call once. Errors: kIo.
  Status serve();
  std::uint16_t port() const { return port_; }

  // --- The loop's thread ---
  std::size_t connections() const { return connections_.live(); }
  // Call before a request waits for its reply. False: too many do, or too many of this client.
  bool may_wait(HttpTicket ticket);
  // Sends a reply that the handler did not return at once. Ignored if the client has disconnected.
  void answer(HttpTicket ticket, const HttpReply& reply);
  // Instead of a reply, from within HttpHandler::handle: the messages of the dialog are the body.
  void begin_dialog(HttpTicket ticket, std::shared_ptr<Dialog> dialog);
  // Call before a stop: tells gRPC clients to go to other nodes.
  void go_away();
  // The connections with a gRPC call or a long reply in progress. Takes linear time.
  std::size_t unfinished();

 private:
  using State = HttpConnection::State;
  static constexpr std::size_t kReadBytes = 64 * 1024;
  // Bytes of long replies sent in one round: one or two milliseconds of work.
  static constexpr std::size_t kValueBytesARound = 1024 * 1024;

  // --- Called by the loop ---
  void on_ready(std::uint32_t events) override;  // the listener
  void on_ready(HttpConnection& connection, std::uint32_t events) override;
  void end_round() override;
  LoopTime next_deadline() const override {
    if (!unsent_.empty() || !pipelined_.empty()) return loop_.now();
    return std::min(connections_.next_deadline(), accept_again_);
  }
  void on_stop() override;

  // --- Connections ---
  void take_in(FileDescriptor socket, const sockaddr_storage& from);
  void note_unproven(const HttpConnection& connection);
  bool is_idle(const HttpConnection& connection) const;
  bool make_room(const HttpClients::Client& client);
  bool make_peer_room(const HttpClients::Client& client);
  void refuse_connection(int socket) const;
  bool has_time_for(const HttpConnection& connection) const;
  void read_postponed();
  void on_bytes(HttpConnection& connection);
  // False: there is nothing new to work on.
  bool receive(HttpConnection& connection);
  void refuse_handshake(HttpConnection& connection);
  void on_late(HttpConnection& connection);
  // Stops reading from the connection for now.
  void pause(HttpConnection& connection);
  void watch(HttpConnection& connection, std::uint32_t events);
  void touch(HttpConnection& connection);
  void begin_long_reply();
  void flush(HttpConnection& connection);
  void end(HttpConnection& connection);
  void set_deadline(HttpConnection& connection, std::chrono::milliseconds from_now) {
    connections_.set_deadline(connection, loop_.now() + from_now);
  }

  // --- Requests ---
  // Parses what has arrived, and handles at most one request.
  void work(HttpConnection& connection);
  void work_on_pipelined();
  // The connection counts for the user of these credentials from now on, if they prove one.
  Credentials identify(HttpConnection& connection, std::string_view authorization);
  bool work_on_head(HttpConnection& connection);
  void work_on_body(HttpConnection& connection);
  void await_head(HttpConnection& connection);
  void set_reading_deadline(HttpConnection& connection);
  void handle(HttpConnection& connection);
  void respond(HttpConnection& connection, const HttpReply& reply);
  void refuse(HttpConnection& connection, const HttpReply& reply);
  void feed_stream(HttpConnection& connection);

  // --- server_pieces.cc ---
  std::size_t piece_bytes() const;
  bool send_piece(HttpConnection& connection, std::size_t held);
  void flush_long_reply(HttpConnection& connection);
  void flush_dialog(HttpConnection& connection);
  void end_pieces(HttpConnection& connection);
  void begin_grpc(HttpConnection& connection);
  void feed_grpc(HttpConnection& connection);
  void flush_grpc(HttpConnection& connection);
  void on_grpc_late(HttpConnection& connection);

  // --- Long bodies ---
  // False: the request waits for its turn, or was refused.
  bool await_turn(HttpConnection& connection);
  void give_turns();
  void refuse_turn(HttpConnection& connection);
  // Whether the body may be read. Takes a place in `long_bodies_` if the body needs one.
  bool has_place(HttpConnection& connection, std::size_t bytes);

  EventLoop& loop_;
  const HttpLimits limits_;
  HttpHandler& handler_;
  NodeTls* tls_ = nullptr;
  HttpBudgets budgets_;
  HttpClients clients_;
  UnsentValues values_;
  LongBodies long_bodies_;
  Turns turns_;                       // in State::kQueued
  std::deque<HttpTicket> pipelined_;  // in State::kPipelined, except some that have ended since
  std::deque<HttpTicket> postponed_;  // they have input for which a round had no time
  std::deque<HttpTicket> unproven_;   // in reserved places, except some that have proved themselves
  std::deque<HttpTicket> unsent_;  // their replies with long values wait to be sent, oldest first
  std::size_t body_bytes_ = 0;     // read in this round
  std::size_t value_bytes_ = 0;    // sent in this round
  std::size_t pieces_ = 0;         // connections that may send their next piece in this round
  bool is_leaving_ = false;
  std::uint16_t port_ = 0;
  FileDescriptor listener_;
  LoopTime accept_again_ = kNever;
  std::vector<char> scratch_;
  HttpConnections connections_;
  std::vector<HttpConnection*> touched_;  // in this round
};

}  // namespace vesper::net
