// What all connections of one server share: limits, budgets, and the queues in which they wait for
// the end of a round. HttpServer owns it and works through the queues.
#pragma once

#include <deque>
#include <queue>

#include "net/http/message.h"
#include "net/http/unsent_values.h"
#include "net/io/dispatcher.h"
#include "net/io/read_queue.h"

namespace vesper::net {

// The work of one round. What exceeds a limit waits, so that the node and its peers do not.
struct Round {
  // Of bodies that are read, and of long replies that are sent: one or two milliseconds of work.
  static constexpr std::size_t kBulkBytes = 1024 * 1024;
  static constexpr std::size_t kPieces = 256;
  // After this time, a round postpones reading, except from nodes and once from each client.
  static constexpr std::chrono::milliseconds kReadTime{1};

  bool may_send_bulk() const { return bytes_sent < kBulkBytes; }
  // A short request takes several rounds, and waits for one piece in each. When the round has had
  // its share of bulk, there is still room for short replies.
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
  // Requests over HTTP/2 whose clients have left, until the handler answers them.
  std::map<HttpTicket, std::unique_ptr<RequestShares>> abandoned;
  std::vector<char> scratch = std::vector<char>(kSocketReadBytes);
  std::string frames;  // the output of one HTTP/2 connection, during its flush
  Round round;
  bool is_draining = false;
  std::vector<io::Dispatcher*> io_threads;

  std::deque<ConnectionId> postponed;      // they have input for which a round had no time
  io::ReadQueue<ConnectionId> handshakes;  // they have input for a TLS handshake
  std::priority_queue<Timer, std::vector<Timer>, std::greater<>> timers;
  std::deque<ConnectionId> flushes;
  std::deque<ConnectionId> closed;  // kept until the round ends (Reactor::Source)
};

}  // namespace vesper::net
