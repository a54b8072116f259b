#include "net/http/server.h"

#include <fcntl.h>
#include <netinet/in.h>
#include <netinet/tcp.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstring>
#include <string>
#include <utility>

#include "net/buffers.h"
#include "net/http/listener.h"

namespace vesper::net {

namespace {

// The system's maximum: a client that is rejected here retries only after a second.
constexpr int kBacklog = 65'535;
// Body bytes read in one round: one or two milliseconds of work. The
// rest waits for the next rounds, so that the node and its peers do not wait.
constexpr std::size_t kBodyBytesARound = 1024 * 1024;
// After this time, a round postpones reading, except from nodes and once from each client.
constexpr std::chrono::milliseconds kReadTimeARound{1};
// After this time it postpones all handshakes of TLS: each takes about a millisecond.
constexpr std::chrono::milliseconds kHandshakeTimeARound{4};
// Read size for a head, in which most requests fit. The rest of a long body may not be needed.
constexpr std::size_t kHeadReadBytes = 16 * 1024;
constexpr std::size_t kPiecesARound = 256;
constexpr int kAcceptsARound = 256;
constexpr int kProbeSeconds = 60;  // of silence, until TCP asks whether the client is still there
// What the system holds for a client that does not read. No budget counts these bytes.
constexpr int kUnsentBytes = 32 * 1024;
// If a new connection has no room, so many open ones are examined. One of them may be ended if it
// has kept the server waiting for kIdleTime, and its client has more than kFewConnections.
constexpr int kExamined = 256;
constexpr std::chrono::milliseconds kIdleTime{250};
constexpr std::size_t kProgressBytes = 1024;  // fewer at a time do not end the idle time
constexpr std::size_t kFewConnections = 128;
// Pause before the next accept if the system has no descriptor or memory left.
constexpr std::chrono::milliseconds kAcceptPause{10};
// How long to linger after the last reply if the client has sent more. At first nothing is read:
// most clients close at once and need not send the rest of a long body. Then input is read and
// dropped: other clients read the reply only after they have sent everything.
constexpr std::chrono::milliseconds kDeafTime{100};
constexpr std::chrono::milliseconds kLingerTime{2000};

}  // namespace

HttpServer::HttpServer(EventLoop& loop, HttpLimits limits, HttpHandler& handler)
    : loop_(loop),
      limits_(limits),
      handler_(handler),
      budgets_{.connections = Budget(limits.connections),
               .peer_connections = Budget(limits.peer_connections),
               .requests = Budget(limits.requests),
               .client_bodies = Budget(limits.body_bytes),
               .peer_bodies = Budget(limits.peer_body_bytes),
               .replies = Budget(limits.reply_bytes)},
      values_(budgets_.replies),
      long_bodies_(limits.answer_time / 2),
      scratch_(kReadBytes) {
  loop.add(*this);
}

// --- Accepting ---

Status HttpServer::bind(const std::string& host, std::uint16_t port) {
  auto bound = bind_socket(host, port);
  if (!bound.ok()) return bound.error();
  use(std::move(bound.value()));
  return {};
}

void HttpServer::use(FileDescriptor bound) {
  listener_ = std::move(bound);
  port_ = port_of(listener_);
}

Status HttpServer::serve() {
  VESPER_CHECK(listener_.is_open());
  // Connections inherit it. Without it, the watch of a vanished client would last for ever.
  const int on = 1;
  ::setsockopt(listener_.get(), SOL_SOCKET, SO_KEEPALIVE, &on, sizeof on);
  ::setsockopt(listener_.get(), IPPROTO_TCP, TCP_KEEPIDLE, &kProbeSeconds, sizeof kProbeSeconds);
  ::setsockopt(listener_.get(), IPPROTO_TCP, TCP_KEEPINTVL, &kProbeSeconds, sizeof kProbeSeconds);
  if (::listen(listener_.get(), kBacklog) != 0 ||
      ::fcntl(listener_.get(), F_SETFL, O_NONBLOCK) != 0) {
    return Error{ErrorCode::kIo,
                 "cannot listen on port " + std::to_string(port_) + ": " + std::strerror(errno)};
  }
  return loop_.watch(listener_.get(), EPOLLIN, *this);
}

bool HttpServer::may_wait(HttpTicket ticket) {
  HttpConnection* connection = connections_.find(ticket);
  return connection != nullptr && connection->waits.grow_to(1);
}

void HttpServer::answer(HttpTicket ticket, const HttpReply& reply) {
  HttpConnection* connection = connections_.find(ticket);
  if (connection == nullptr || connection->requests != ticket.request) return;
  if (connection->state == State::kAbandoned) return end(*connection);
  if (connection->state == State::kWaiting) respond(*connection, reply);
}

void HttpServer::on_ready(std::uint32_t /*events*/) {
  for (int i = 0; i < kAcceptsARound; ++i) {
    sockaddr_storage from{};
    socklen_t size = sizeof from;
    FileDescriptor socket(::accept4(listener_.get(), reinterpret_cast<sockaddr*>(&from), &size,
                                    SOCK_CLOEXEC | SOCK_NONBLOCK));
    if (socket.is_open()) {
      take_in(std::move(socket), from);
      continue;
    }
    if (errno == EMFILE || errno == ENFILE || errno == ENOBUFS || errno == ENOMEM) {
      // Stop watching the listener: it would be ready again at once, and accept would fail again.
      loop_.change(listener_.get(), 0, *this);
      accept_again_ = loop_.now() + kAcceptPause;
    }
    if (errno == EINTR || errno == ECONNABORTED) continue;
    return;
  }
}

void HttpServer::take_in(FileDescriptor socket, const sockaddr_storage& from) {
  HttpConnection::Client client = clients_.find(from);
  const bool has_room = make_room(*client);
  if (!has_room && !make_peer_room(*client)) return refuse_connection(socket.get());
  const int on = 1;
  ::setsockopt(socket.get(), IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
  ::setsockopt(socket.get(), IPPROTO_TCP, TCP_NOTSENT_LOWAT, &kUnsentBytes, sizeof kUnsentBytes);
  // The system gives up these bytes too, also after the connection was closed.
  const auto patience = static_cast<unsigned>(limits_.write_time.count());
  ::setsockopt(socket.get(), IPPROTO_TCP, TCP_USER_TIMEOUT, &patience, sizeof patience);
  HttpConnection::Owner& owner = *this;
  HttpConnection& connection = connections_.add([&](HttpTicket ticket) {
    Channel channel(std::move(socket), tls_ == nullptr ? nullptr : tls_->answer());
    return std::make_unique<HttpConnection>(owner, ticket, std::move(channel), limits_, budgets_,
                                            std::move(client), !has_room);
  });
  VESPER_CHECK(connection.seat.grow_to(1));
  if (!has_room) note_unproven(connection);
  connection.watched = EPOLLIN;
  if (!loop_.watch(connection.channel.socket(), EPOLLIN, connection).ok()) return end(connection);
  await_head(connection);
}

// Whether it takes a client's seat, and the server has waited for that client in vain.
bool HttpServer::is_idle(const HttpConnection& connection) const {
  if (connection.is_in_kept_place() || loop_.now() - connection.active_at < kIdleTime) return false;
  if (connection.state == State::kWaiting || connection.state == State::kAbandoned) return false;
  if (connection.watched == EPOLLOUT) return true;
  if (connection.grpc) return !connection.grpc->is_busy() && !connection.channel.has_input();
  const bool reads = connection.state == State::kHead || connection.state == State::kBody;
  return reads && !connection.has_output() && !connection.channel.has_input();
}

// Ends idle connections of clients that have at least as many as this one. False: there is no room.
bool HttpServer::make_room(const HttpClients::Client& client) {
  for (int i = 0; !budgets_.connections.admits(client.connections, 1); ++i) {
    HttpConnection* const other = connections_.sweep();
    if (other == nullptr || i == kExamined) return false;
    const std::size_t held = other->client->connections.used;
    if (held > kFewConnections && held >= client.connections.used && is_idle(*other)) end(*other);
  }
  return true;
}

void HttpServer::note_unproven(const HttpConnection& connection) {
  if (unproven_.size() > limits_.peer_connections * 2) {
    std::erase_if(unproven_, [this](HttpTicket ticket) {
      const HttpConnection* const known = connections_.find(ticket);
      return known == nullptr || known->is_trusted();
    });
  }
  unproven_.push_back(connection.ticket());
}

// Ends connections in reserved places that have given no proof, for which a node needs only a
// moment: the oldest of the client that has the most. False: all places are taken by nodes.
bool HttpServer::make_peer_room(const HttpClients::Client& client) {
  const auto held = [](const HttpConnection* of) { return of->client->peer_connections.used; };
  while (!budgets_.peer_connections.admits(client.peer_connections, 1)) {
    HttpConnection* chosen = nullptr;
    for (const HttpTicket ticket : unproven_) {
      HttpConnection* const next = connections_.find(ticket);
      if (next == nullptr || next->is_trusted()) continue;
      if (chosen == nullptr || held(next) > held(chosen)) chosen = next;
    }
    if (chosen == nullptr) return false;
    end(*chosen);
  }
  return true;
}

// For connections beyond the limit. They are not worth a handshake.
void HttpServer::refuse_connection(int socket) const {
  if (tls_ != nullptr) return;
  std::string text;
  append_reply(overloaded_reply("too many connections"), {.close = true}, text);
  ::send(socket, text.data(), text.size(), MSG_NOSIGNAL | MSG_DONTWAIT);
  ::shutdown(socket, SHUT_WR);
  std::array<char, 4096> rest;
  ::recv(socket, rest.data(), rest.size(), MSG_DONTWAIT);
}

// --- Rounds ---

void HttpServer::on_ready(HttpConnection& connection, std::uint32_t events) {
  if (!connection.is_open()) return;
  if ((events & (EPOLLERR | EPOLLHUP | EPOLLRDHUP)) != 0) return end(connection);
  if ((events & EPOLLOUT) != 0) {
    const bool has_pieces = connection.grpc || connection.long_reply || connection.dialog;
    if (!has_pieces || ++pieces_ <= kPiecesARound) touch(connection);
  }
  if ((events & EPOLLIN) == 0) return;
  if (connection.is_trusted() || has_time_for(connection)) return on_bytes(connection);
  if (!std::exchange(connection.is_postponed, true)) postponed_.push_back(connection.ticket());
}

bool HttpServer::has_time_for(const HttpConnection& connection) const {
  const auto used = [this] { return std::chrono::steady_clock::now() - loop_.now(); };
  if (std::exchange(connection.client->read_at, loop_.now()) != loop_.now())
    return connection.channel.is_established() || used() < kHandshakeTimeARound;
  return postponed_.empty() && used() < kReadTimeARound;
}

// In their own order: that of epoll would favour the same connections in every round.
void HttpServer::read_postponed() {
  if (postponed_.empty()) return;
  const LoopTime until = std::chrono::steady_clock::now() + kReadTimeARound;
  do {
    HttpConnection* const connection = connections_.find(postponed_.front());
    postponed_.pop_front();
    if (connection == nullptr) continue;
    connection->is_postponed = false;
    if (connection->is_open() && (connection->watched & EPOLLIN) != 0) on_bytes(*connection);
  } while (!postponed_.empty() && std::chrono::steady_clock::now() < until);
}

void HttpServer::on_bytes(HttpConnection& connection) {
  // Until the reply, further input stays in the system's buffer, even the connection's end.
  if (connection.state == State::kWaiting || connection.state == State::kPipelined ||
      connection.long_reply || connection.dialog) {
    return pause(connection);
  }
  if (connection.state == State::kClosing || connection.state == State::kRefusing ||
      connection.state == State::kLingering) {
    if (!connection.channel.discard()) end(connection);
    return;
  }
  if (connection.grpc) connection.grpc->prefetch();  // during the system call
  if (!receive(connection)) return;
  switch (connection.state) {
    case State::kHead:
    case State::kBody:
      return work(connection);
    case State::kStream:
      return feed_stream(connection);
    case State::kGrpc:
      return feed_grpc(connection);
    default:
      return;
  }
}

bool HttpServer::receive(HttpConnection& connection) {
  const bool is_body = connection.state == State::kBody;
  if (is_body && body_bytes_ >= kBodyBytesARound) return false;
  Channel& channel = connection.channel;
  const bool was_established = channel.is_established();
  const std::size_t before = connection.reader.waiting().size();
  const std::size_t most = connection.state == State::kHead ? kHeadReadBytes : kReadBytes;
  const bool goes_on = channel.receive(std::span(scratch_).first(most), connection.reader.input());
  const std::size_t count = connection.reader.waiting().size() - before;
  if (is_body) body_bytes_ += count;
  if (count >= kProgressBytes) connection.active_at = loop_.now();
  if (channel.tls() != nullptr && !channel.tls()->problem().empty()) {
    was_established ? end(connection) : refuse_handshake(connection);
    return false;
  }
  // A client that ended only its sending side has all replies: nothing is read while one is due.
  if (!goes_on && count == 0) {
    end(connection);
    return false;
  }
  if (was_established != channel.is_established()) set_reading_deadline(connection);
  if (channel.held() > 0) touch(connection);
  return count > 0;
}

// The client gets TLS's alert, or words that it can read.
void HttpServer::refuse_handshake(HttpConnection& connection) {
  if (TlsSession& tls = *connection.channel.tls(); tls.is_plain_text()) {
    append_reply(error_reply(400, "this node speaks only TLS: use https://"), {.close = true},
                 tls.output());
  }
  connection.reader.drop_all();
  connection.state = State::kRefusing;
  touch(connection);
}

void HttpServer::end_round() {
  read_postponed();
  while (HttpConnection* late = connections_.take_late(loop_.now())) on_late(*late);
  if (accept_again_ <= loop_.now()) {
    accept_again_ = kNever;
    loop_.change(listener_.get(), EPOLLIN, *this);
  }
  work_on_pipelined();
  // The list grows in this loop.
  for (std::size_t i = 0;; ++i) {
    if (i == touched_.size()) {
      give_turns();
      begin_long_reply();
      if (i == touched_.size()) break;
    }
    // The next connections load while the system sends for this one.
    if (i + 2 < touched_.size()) prefetch(touched_[i + 2], sizeof(HttpConnection));
    if (i + 1 < touched_.size() && touched_[i + 1]->grpc) touched_[i + 1]->grpc->prefetch();
    touched_[i]->is_touched = false;
    if (touched_[i]->is_open()) flush(*touched_[i]);
  }
  touched_.clear();
  connections_.end_round();
  body_bytes_ = 0;
  value_bytes_ = 0;
  pieces_ = 0;
}

void HttpServer::on_stop() {
  // Disconnects the clients in the backlog at once.
  listener_.close();
  go_away();
  connections_.for_each([](HttpConnection& each) {
    if (each.grpc) each.grpc->produce(kValueBytesARound, each.output);
  });
  connections_.end_all();
}

void HttpServer::on_late(HttpConnection& connection) {
  if (connection.grpc) return on_grpc_late(connection);
  // The client does not read replies, so it would not read a refusal either.
  if (connection.watched == EPOLLOUT) return end(connection);
  switch (connection.state) {
    case State::kHead:
      if (!connection.has_begun || connection.has_output()) return end(connection);
      return refuse(connection, error_reply(408, "the request's head took too long"));
    case State::kQueued:
      return refuse_turn(connection);
    case State::kBody:
      if (!connection.place) {
        return refuse(connection, error_reply(408, "the body took too long"));
      }
      // A slow client may continue unless others wait.
      if (!turns_.empty()) return refuse_turn(connection);
      connection.place.reset();
      return set_reading_deadline(connection);
    case State::kLingering:
      if (connection.watched == EPOLLIN) return end(connection);
      set_deadline(connection, kLingerTime);
      return watch(connection, EPOLLIN);
    default:
      return end(connection);
  }
}

void HttpServer::end(HttpConnection& connection) {
  if (connection.has_output() && connection.is_open()) connection.channel.drop_output();
  if (connection.state == State::kQueued) turns_.remove(connection);
  if (connection.state != State::kWaiting) return connections_.end(connection);
  // The node still works on the request. If the client got its share back now, it could fill the
  // node with requests that it abandons.
  connection.state = State::kAbandoned;
  connection.channel.close();
  connections_.set_deadline(connection, kNever);
}

void HttpServer::pause(HttpConnection& connection) {
  watch(connection, connection.watched & ~static_cast<std::uint32_t>(EPOLLIN));
}

void HttpServer::watch(HttpConnection& connection, std::uint32_t events) {
  if (connection.watched == events) return;
  connection.watched = events;
  loop_.change(connection.channel.socket(), events, connection);
}

void HttpServer::touch(HttpConnection& connection) {
  if (std::exchange(connection.is_touched, true)) return;
  touched_.push_back(&connection);
}

// Long replies start one after another, after those in progress: in parallel, all would be late.
void HttpServer::begin_long_reply() {
  if (unsent_.empty() || value_bytes_ >= kValueBytesARound) return;
  HttpConnection* connection = connections_.find(unsent_.front());
  unsent_.pop_front();
  if (connection != nullptr) touch(*connection);
}

// Sends all output. While the client does not accept it, its next request has to wait.
void HttpServer::flush(HttpConnection& connection) {
  if (connection.grpc) return flush_grpc(connection);
  if (connection.dialog) return flush_dialog(connection);
  if (connection.long_reply) return flush_long_reply(connection);
  const bool has_value = connection.value != nullptr;
  const bool must_wait = has_value && value_bytes_ >= kValueBytesARound;
  const std::optional<std::size_t> count = must_wait ? 0 : connection.send();
  if (!count) return end(connection);
  if (has_value) value_bytes_ += *count;
  if (must_wait || *count >= kProgressBytes) connection.active_at = loop_.now();
  if (connection.has_output()) {
    if (!connection.unsent.resize(connection.output_memory())) return end(connection);
    if (connection.watched != EPOLLOUT) set_deadline(connection, limits_.write_time);
    return watch(connection, EPOLLOUT);
  }
  connection.unsent.give_back();
  if (connection.is_in_kept_place() &&
      (connection.state == State::kClosing || connection.state == State::kRefusing)) {
    return end(connection);  // others need the place
  }
  switch (connection.state) {
    case State::kClosing:
      // Closing with unread input resets the connection, and the client may lose the reply.
      if (!connection.channel.has_input()) return end(connection);
      [[fallthrough]];
    case State::kRefusing:
      connection.channel.end_output();
      connection.state = State::kLingering;
      set_deadline(connection, kDeafTime);
      return watch(connection, 0);
    case State::kWaiting:
    case State::kPipelined:
    case State::kQueued:
      if (connection.watched == EPOLLOUT) watch(connection, 0);
      return;
    case State::kLingering:
    case State::kMeasuring:
    case State::kProducing:
    case State::kGrpc:
    case State::kAbandoned:
    case State::kClosed:
      return;
    case State::kStream:
    case State::kHead:
    case State::kBody:
      break;
  }
  if (connection.watched != EPOLLIN) set_reading_deadline(connection);
  watch(connection, EPOLLIN);
  if (connection.state == State::kStream) return feed_stream(connection);
  work(connection);
}

}  // namespace vesper::net
