// Holds the state that all connections of one server share: limits, budgets, and the queues in
// which connections wait for the end of a round (one iteration of the event loop). HttpServer owns
// the ServerContext, and processes the queues.
#pragma once

#include <deque>
#include <queue>

#include "net/http/message.h"
#include "net/http/unsent_values.h"
#include "net/io/dispatcher.h"
#include "net/io/read_queue.h"

namespace vesper::net {

// Counts the I/O of one round. I/O beyond a limit waits for a later round, so that clients cannot
// delay the node's own work or its messages to peers.
struct Round {
  // The limit on the bytes of request bodies that a round reads. A separate limit of this size
  // applies to the bytes of long replies that a round sends. This many bytes are one or two
  // milliseconds of work.
  static constexpr std::size_t kBulkBytes = 1024 * 1024;
  static constexpr std::size_t kPieces = 256;

  bool may_send_bulk() const { return bytes_sent < kBulkBytes; }
  // How much output a connection produces at a time. Pieces are small, because a short request
  // takes several rounds, and in each round it waits while pieces of long replies are produced.
  // Once a round has sent kBulkBytes, pieces get smaller still, but stay large enough for a short
  // reply.
  std::size_t piece_bytes() const { return may_send_bulk() ? 16 * 1024 : 4 * 1024; }

  std::size_t bytes_read = 0;
  std::size_t bytes_sent = 0;
  std::size_t pieces = 0;
};

inline constexpr std::size_t kSocketReadBytes = 64 * 1024;
// A connection frees an empty buffer with more capacity than this.
inline constexpr std::size_t kIdleBufferBytes = 8 * 1024;

struct ServerContext {
  using Timer = std::pair<LoopTime, ConnectionId>;

  Reactor& loop;
  const HttpLimits limits;
  HttpHandler& handler;
  HttpBudgets budgets{.connections = Budget(limits.connections),
                      .peer_connections = Budget(limits.peer_connections),
                      .requests = Budget(limits.requests),
                      .client_bodies = Budget(limits.body_bytes),
                      .peer_bodies = Budget(limits.peer_body_bytes),
                      .replies = Budget(limits.reply_bytes)};
  HttpClients clients;
  UnsentValues values{budgets.replies};
  // The budget shares of HTTP/2 requests whose clients have left. They stay charged until the
  // handler answers.
  std::map<HttpTicket, std::unique_ptr<RequestShares>> abandoned;
  std::vector<char> scratch = std::vector<char>(kSocketReadBytes);
  std::string frames;  // the output of one HTTP/2 connection, during its flush
  io::Loans loans;     // the values that belong into `frames`
  Round round;
  bool is_draining = false;
  std::vector<io::Dispatcher*> io_threads;

  io::ReadQueue<ConnectionId> reads;       // connections whose read was put off to a later round
  io::ReadQueue<ConnectionId> handshakes;  // connections with input for a TLS handshake
  std::priority_queue<Timer, std::vector<Timer>, std::greater<>> timers;
  std::deque<ConnectionId> flushes;
  std::deque<ConnectionId> closed;  // destroyed only at the end of the round (see Reactor::Source)
};

}  // namespace vesper::net
