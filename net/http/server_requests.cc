#include <algorithm>
#include <string>
#include <utility>

#include "net/http/server.h"

namespace vesper::net {

namespace {

constexpr std::string_view kContinue = "HTTP/1.1 100 Continue\r\n\r\n";
constexpr std::string_view kTlsStart = "\x16\x03";
constexpr const char* kTooManyBodies = "too many requests with long bodies in progress";
// About a millisecond of work. One read can bring hundreds of requests.
constexpr int kPipelinedARound = 128;

Credentials credentials_of(const HttpConnection& connection, std::string_view authorization) {
  TlsSession* const tls = connection.channel.tls();
  return {std::string(authorization), tls ? tls->other_user() : std::string(),
          connection.client->hash()};
}

}  // namespace

// --- Requests ---

void HttpServer::await_head(HttpConnection& connection) {
  connection.state = State::kHead;
  connection.has_begun = false;
  set_reading_deadline(connection);
  if (!connection.reader.has_bytes()) return;
  connection.state = State::kPipelined;
  pipelined_.push_back(connection.ticket());
}

// Sets the deadline for the connection's state. (An idle stream has one too: a node that vanished
// would keep its connection for ever, and a living node reconnects when it has something to send.)
void HttpServer::set_reading_deadline(HttpConnection& connection) {
  if (connection.watched == EPOLLOUT && connection.has_output()) return;  // the time to write stays
  connection.active_at = loop_.now();
  const auto in_place = [&](std::chrono::milliseconds time) {
    return connection.is_in_kept_place() ? std::min(limits_.head_time, limits_.peer_time) : time;
  };
  if (connection.state == State::kBody) {
    return set_deadline(connection, connection.place
                                        ? std::min(limits_.answer_time, limits_.body_time)
                                        : in_place(limits_.body_time));
  }
  if (connection.state == State::kQueued) {
    return set_deadline(connection, limits_.answer_time * 3 / 4);
  }
  if (connection.state == State::kStream) {
    return set_deadline(connection,
                        connection.is_trusted() ? limits_.idle_time : limits_.peer_time);
  }
  if (connection.state != State::kHead) return connections_.set_deadline(connection, kNever);
  const bool has_begun = connection.has_begun || !connection.channel.is_established();
  set_deadline(connection, in_place(has_begun ? limits_.head_time : limits_.idle_time));
}

void HttpServer::work(HttpConnection& connection) {
  // Replies to pipelined requests are collected, up to a limit. Nothing may follow a long value.
  if (connection.watched == EPOLLOUT || connection.output.size() >= kReadBytes ||
      connection.value) {
    return;
  }
  const bool is_new = connection.state == State::kHead && connection.requests == 0;
  if (is_new && connection.reader.waiting().starts_with(kHttp2Start)) return begin_grpc(connection);
  if (is_new && connection.reader.waiting().starts_with(kTlsStart))
    return refuse(connection, error_reply(400, "this node has no certificate: use http://"));
  if (connection.state == State::kBody || work_on_head(connection)) work_on_body(connection);
}

// One request of each connection in turn.
void HttpServer::work_on_pipelined() {
  for (int i = 0; i < kPipelinedARound && !pipelined_.empty(); ++i) {
    HttpConnection* const connection = connections_.find(pipelined_.front());
    pipelined_.pop_front();
    if (connection == nullptr) continue;
    connection->state = State::kHead;
    work(*connection);
    // flush() continues to read. A long value has a turn of its own to be sent.
    if (!connection->value) touch(*connection);
  }
}

Credentials HttpServer::identify(HttpConnection& connection, std::string_view authorization) {
  Credentials found = credentials_of(connection, authorization);
  if (found.authorization.empty() && found.certificate.empty()) return found;
  std::string user = handler_.user_of(found);
  if (user.empty() || connection.client->is(user)) return found;
  // Beyond the user's share, it goes on counting for its address.
  HttpConnection::Client other = clients_.find(std::move(user));
  if (budgets_.connections.admits(other->connections, 0)) connection.count_for(std::move(other));
  found.client = connection.client->hash();
  return found;
}

// True: the body may be read now.
bool HttpServer::work_on_head(HttpConnection& connection) {
  const HttpReader::Got got = connection.reader.read_head();
  if (got == HttpReader::Got::kRefused) {
    refuse(connection, connection.reader.take_refusal());
    return false;
  }
  if (got == HttpReader::Got::kMore) {
    // Set once, at the first byte: further bytes do not extend the deadline.
    if (connection.reader.has_bytes() && !std::exchange(connection.has_begun, true)) {
      set_reading_deadline(connection);
    }
    return false;
  }
  const HttpHead& head = connection.reader.head();
  const bool is_peer = handler_.is_from_peer(path_of(head.target));
  if (connection.is_in_kept_place() && !is_peer) {
    refuse(connection, overloaded_reply("too many connections"));
    return false;
  }
  connection.form = {
      .close = !head.keep_alive, .is_http10 = head.is_http10, .is_head = head.method == "HEAD"};
  if (!is_peer) identify(connection, head.authorization);
  HttpClients::Client& client = *connection.client;
  connection.share.emplace(is_peer ? budgets_.peer_bodies : budgets_.client_bodies,
                           is_peer ? client.peer_bodies : client.bodies);
  connection.reader.begin_body(handler_.body_bytes_max(head.target));
  connection.state = State::kBody;
  connection.has_begun = false;
  return is_peer || await_turn(connection);
}

void HttpServer::work_on_body(HttpConnection& connection) {
  const HttpReader::Got got = connection.reader.read_body(*connection.share);
  if (got == HttpReader::Got::kRefused) return refuse(connection, connection.reader.take_refusal());
  // Also if the body is here already: the replies must not depend on how the bytes arrived.
  if (connection.reader.take_wants_continue()) {
    connection.output.append(kContinue);
    touch(connection);
  }
  if (got == HttpReader::Got::kMore) {
    if (!std::exchange(connection.has_begun, true)) set_reading_deadline(connection);
    return;
  }
  handle(connection);
}

void HttpServer::handle(HttpConnection& connection) {
  const HttpHead& head = connection.reader.head();
  HttpRequest request{.method = std::string(head.method),
                      .target = std::string(head.target),
                      .body = connection.reader.take_body(),
                      .idempotency_key = {},
                      .upgrade = std::string(head.upgrade),
                      .credentials = credentials_of(connection, head.authorization),
                      .needs_leader = head.needs_leader,
                      .tls = connection.channel.tls(),
                      .timeout = head.timeout};
  if (head.idempotency_key) request.idempotency_key = std::string(*head.idempotency_key);
  connection.state = State::kWaiting;
  connections_.set_deadline(connection, kNever);
  if (!has_place(connection, request.body.size())) {
    return respond(connection, overloaded_reply(kTooManyBodies));
  }
  if (connection.place) connection.place->asked(loop_.now());
  HttpTicket ticket = connection.ticket();
  ticket.request = ++connection.requests;
  // Exceptions are not caught: the node could not continue after one, so it must end the process.
  auto reply = handler_.refusal(head);
  if (!reply) reply = handler_.handle(ticket, std::move(request));
  if (reply) respond(connection, *reply);
}

void HttpServer::respond(HttpConnection& connection, const HttpReply& reply) {
  connection.share.reset();
  connection.waits.give_back();
  if (connection.place && reply.status != 503) connection.place->answered(loop_.now());
  connection.place.reset();
  if (reply.long_body) {
    connection.long_reply = reply.long_body;
    connection.state = State::kMeasuring;
    set_deadline(connection, limits_.write_time);
    return touch(connection);
  }
  if (!reply.value.empty() && !connection.form.is_head) {
    connection.value = values_.hold(reply.value, connection.client);
    if (!connection.value) {
      return respond(connection, overloaded_reply("too many bytes of replies in progress"));
    }
    connection.rest = reply.rest;
  }
  // A reserved place is for a node, which gets a stream at once.
  if (connection.is_in_kept_place() && reply.stream == nullptr) connection.form.close = true;
  append_reply(reply, connection.form, connection.output);
  if (reply.stream != nullptr) {
    connection.stream = reply.stream;
    connection.share.emplace(budgets_.peer_bodies, connection.client->peer_bodies);
    connection.state = State::kStream;
    set_reading_deadline(connection);
  } else if (connection.form.close) {
    connection.state = State::kClosing;
  } else {
    await_head(connection);
  }
  if (!connection.value) return touch(connection);
  unsent_.push_back(connection.ticket());
  set_deadline(connection, limits_.write_time);
  pause(connection);
}

void HttpServer::refuse(HttpConnection& connection, const HttpReply& reply) {
  // Free the budgets now: the client may be slow to read the reply and to close the connection.
  connection.share.reset();
  connection.place.reset();
  append_reply(reply, {.close = true}, connection.output);
  connection.reader.drop_all();
  connection.state = State::kRefusing;
  touch(connection);
}

void HttpServer::feed_stream(HttpConnection& connection) {
  const auto taken = connection.stream->take(connection.reader.waiting());
  if (!taken.ok()) return end(connection);
  // Only bytes that are proved to come from a node extend the deadline.
  if (connection.is_trusted() && taken.value() > 0) set_reading_deadline(connection);
  if (taken.value() > 0) connection.reader.consume(taken.value());
  connection.share->give_back();
  if (!connection.share->grow_to(connection.reader.waiting().size())) end(connection);
}

// --- Long bodies ---

bool HttpServer::await_turn(HttpConnection& connection) {
  const HttpHead& head = connection.reader.head();
  const std::size_t bytes = connection.reader.body_bytes();
  if (bytes < LongBodies::kLongBytes || bytes > handler_.body_bytes_max(head.target)) return true;
  auto reply = handler_.refusal(head);
  if (!reply) reply = handler_.reply_without_body(head.method, head.target, bytes);
  if (reply) {
    refuse(connection, *reply);
    return false;
  }
  connection.has_begun = true;
  const bool has_turn = has_place(connection, bytes);
  if (!has_turn) connection.state = State::kQueued;
  set_reading_deadline(connection);
  if (has_turn) return true;
  turns_.add(connection);
  if (connection.watched != EPOLLOUT) watch(connection, 0);
  return false;
}

// For a request that would be answered too late.
void HttpServer::refuse_turn(HttpConnection& connection) {
  if (connection.state == State::kQueued) turns_.remove(connection);
  refuse(connection, overloaded_reply(kTooManyBodies));
}

void HttpServer::give_turns() {
  const auto takes = [this](HttpConnection& next) {
    return has_place(next, next.reader.body_bytes());
  };
  while (HttpConnection* connection = turns_.give(LongBodies::kClientsLeast, takes)) {
    connection->state = State::kBody;
    set_reading_deadline(*connection);
    touch(*connection);  // flush() continues to read
  }
}

bool HttpServer::has_place(HttpConnection& connection, std::size_t bytes) {
  if (connection.place || bytes < LongBodies::kLongBytes) return true;
  if (!long_bodies_.has_room(connection.client->long_bodies, bytes)) return false;
  connection.place.emplace(long_bodies_.take(connection.client->long_bodies, bytes));
  return true;
}

}  // namespace vesper::net
