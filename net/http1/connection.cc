#include "net/http1/connection.h"

namespace vesper::net {

// Every HTTP/2 connection begins with these bytes, and no valid HTTP/1 request does.
constexpr std::string_view kHttp2Start = "PRI * HTTP/2.0\r\n";
constexpr std::string_view kTlsStart = "\x16\x03";
constexpr const char* kTooManyBodies = "too many requests with long bodies in progress";
// The size of a read while a request's head is expected. Most requests fit whole. A larger read
// could be wasted, because a request with a long body may be refused by its head alone.
constexpr std::size_t kHeadReadBytes = 16 * 1024;

Http1Connection::Http1Connection(ServerContext& server, Http1Queues& queues, Transport& transport)
    : server_(server), queues_(queues), transport_(transport), reader_(server.limits) {
  await_head();
}

Http1Connection::~Http1Connection() {
  if (state_ == State::kQueued) queues_.turns.remove(transport_);
}

// --- Events ---

void Http1Connection::on_readable() {
  if (open_body_) {
    if (open_body_->has_backlog()) return transport_.pause_input();
    if (transport_.receive(reader_.input(), kHeadReadBytes) > 0) read_open_body();
    return;
  }
  const bool is_body = state_ == State::kBody;
  // While a request is being handled, further input and even EOF stay in the kernel's buffer.
  if (!is_body && state_ != State::kHead) return transport_.pause_input();
  // A postponed read can run while the previous reply is still unsent. That read is skipped,
  // because reading EOF would close the connection and drop the reply.
  if (!is_body && requests_ > 0 && transport_.has_output()) return;
  if (is_body && server_.round.bytes_read >= Round::kBulkBytes) return;
  if (!transport_.prepare_to_read()) return transport_.pause_input();
  const bool is_handshake = !transport_.channel().is_established();
  const auto count =
      transport_.receive(reader_.input(), is_body ? kSocketReadBytes : kHeadReadBytes);
  if (is_body) server_.round.bytes_read += count;
  if (is_handshake && refuse_failed_handshake()) return;
  if (is_handshake && transport_.channel().is_established()) set_read_timeout();
  if (count > 0) read_request();
}

// Returns true if the TLS handshake has failed. The client then gets a TLS alert, or a plain HTTP
// error if it has sent plain text.
bool Http1Connection::refuse_failed_handshake() {
  const Channel& channel = transport_.channel().local();
  if (!channel.has_tls_failed()) return false;
  const HttpReply words = error_reply(400, "this node speaks only TLS: use https://");
  if (channel.tls()->is_plain_text()) append_reply(words, {.close = true}, channel.tls()->output());
  transport_.switch_to(Successor::kLingering);
  transport_.schedule_flush();
  return true;
}

// While the client does not accept the output, its next request has to wait.
void Http1Connection::flush() {
  if (refuse_failed_handshake()) return;
  if (stream_) return flush_stream();
  if (long_reply_) return flush_long_reply();
  // A reset closes the connection, which cancels the request if the node has not submitted it yet.
  if (is_waiting() && !form_.is_begun && needs_probe()) send_probe();
  if (!transport_.send_all()) return;
  if (state_ == State::kHead || state_ == State::kBody) {
    if (!transport_.is_reading()) set_read_timeout();
    transport_.watch(EPOLLIN);
    return read_request();
  }
  if (transport_.is_blocked()) transport_.watch(0);
  if (state_ == State::kProbing) check_probe();
}

void Http1Connection::on_deadline() {
  if (open_body_ && open_body_->deadline() <= server_.loop.now()) return open_body_->expire();
  // The client does not read replies, so it would not read a refusal either.
  if (transport_.is_blocked()) return transport_.close();
  if (state_ == State::kProbing) return transport_.schedule_flush();
  if (state_ == State::kHead && has_begun_ && !transport_.has_output())
    return refuse(error_reply(408, "the request's head took too long"));
  if (state_ == State::kQueued) return refuse(overloaded_reply(kTooManyBodies));
  if (state_ != State::kBody) return transport_.close();
  if (!place_) return refuse(error_reply(408, "the body took too long"));
  // A slow client loses its place: the room that LongBodies has reserved for the request's body.
  // The client may go on sending without a place if no other request is queued, or if is_patient().
  if (!queues_.turns.empty() && !is_patient()) return refuse(overloaded_reply(kTooManyBodies));
  place_.reset();
  set_read_timeout();
}

bool Http1Connection::is_idle() const {
  if (transport_.is_blocked()) return !is_waiting();
  const bool reads = state_ == State::kHead || state_ == State::kBody;
  return reads && !transport_.has_output() && !transport_.channel().has_input();
}

// --- Requests ---

void Http1Connection::await_head() {
  form_.allowed_origin = {};
  form_.is_begun = false;
  state_ = State::kHead;
  has_begun_ = false;
  set_read_timeout();
  if (!reader_.has_bytes()) return;
  state_ = State::kPipelined;
  queues_.pipelined.push_back(transport_.id());
}

std::chrono::milliseconds Http1Connection::queue_time() const {
  const HttpLimits& limits = server_.limits;
  if (!is_patient()) return limits.answer_time * 3 / 4;
  const auto timeout = reader_.head().timeout;
  if (!timeout) return limits.idle_time;
  return std::min(limits.idle_time, std::chrono::ceil<std::chrono::milliseconds>(*timeout * 2 / 3));
}

void Http1Connection::set_read_timeout() {
  const HttpLimits& limits = server_.limits;
  if (state_ == State::kQueued) return transport_.set_read_timeout(queue_time());
  if (place_) return transport_.set_read_timeout(std::min(limits.answer_time, limits.body_time));
  if (transport_.has_reserved_seat())
    return transport_.set_read_timeout(std::min(limits.head_time, limits.peer_time));
  if (state_ == State::kBody) return transport_.set_read_timeout(limits.body_time);
  const bool has_begun = has_begun_ || !transport_.channel().is_established();
  transport_.set_read_timeout(has_begun ? limits.head_time : limits.idle_time);
}

void Http1Connection::read_pipelined() {
  state_ = State::kHead;
  read_request();
  // flush() goes on to read the next request. A reply with a long value needs no flush here,
  // because it is already in queues_.long_values.
  if (!transport_.has_value()) transport_.schedule_flush();
}

// Parses what has arrived, and handles at most one request.
void Http1Connection::read_request() {
  // Replies to pipelined requests collect in the output. Once that is full, the next request waits.
  const bool is_full = transport_.output().size() >= kSocketReadBytes || transport_.has_value();
  if (is_full || transport_.is_blocked()) return;
  const bool is_new = state_ == State::kHead && requests_ == 0;
  if (is_new && reader_.waiting().starts_with(kHttp2Start)) {
    const bool serves = !transport_.has_reserved_seat() && has_grpc(transport_.arrival().audience);
    return transport_.switch_to(serves ? Successor::kGrpc : Successor::kClosed);
  }
  if (is_new && reader_.waiting().starts_with(kTlsStart))
    return refuse(error_reply(400, "this node has no certificate: use http://"));
  if (state_ == State::kBody || read_head()) read_body();
}

// True: the body may be read now.
bool Http1Connection::read_head() {
  const HttpReader::Got got = reader_.read_head();
  if (got == HttpReader::Got::kRefused) refuse(reader_.take_refusal());
  // The head's timeout is set once, at the first byte. Further bytes do not extend it.
  if (got == HttpReader::Got::kMore && reader_.has_bytes() && !std::exchange(has_begun_, true))
    set_read_timeout();
  if (got != HttpReader::Got::kHead) return false;
  const HttpHead& head = reader_.head();
  const bool is_peer = server_.handler.is_from_peer(path_of(head.target));
  const bool is_client = !is_peer && has_clients(transport_.arrival().audience);
  if (transport_.has_reserved_seat() && is_client) {
    refuse(overloaded_reply(kTooManyConnections));
    return false;
  }
  form_ = {
      .close = !head.keep_alive, .is_http10 = head.is_http10, .is_head = head.method == "HEAD"};
  form_.allowed_origin = server_.handler.allowed_origin(head, transport_.arrival());
  if (is_client) transport_.identify(head.authorization);
  body_.emplace(is_peer ? server_.budgets.peer_bodies : server_.budgets.client_bodies,
                is_peer ? transport_.client()->peer_bodies : transport_.client()->bodies);
  // OpenBody limits each request instead, and takes the bytes of a chunk as they arrive.
  reader_.begin_body(is_body_open() ? SIZE_MAX : body_bytes_max());
  state_ = State::kBody;
  has_begun_ = false;
  return is_peer || admit_body();
}

// False: the request waits for its turn, or was refused.
bool Http1Connection::admit_body() {
  HttpHandler& handler = server_.handler;
  const HttpHead& head = reader_.head();
  const std::size_t bytes = reader_.body_bytes();
  if (bytes < LongBodies::kLongBytes || bytes > handler.body_bytes_max(head.target)) return true;
  auto reply = handler.refusal_at(head, transport_.arrival());
  if (!reply) reply = handler.reply_without_body(head.method, head.target, bytes);
  if (reply) {
    refuse(*reply);
    return false;
  }
  has_begun_ = true;
  if (!take_place(bytes)) {
    state_ = State::kQueued;
    queued_at_ = server_.loop.now();
    queues_.turns.add(transport_, is_patient());
    // If is_patient(), the request may wait for a long time. So the connection watches for the
    // client's hang-up, which removes the request from the queue.
    is_patient() ? transport_.watch(EPOLLRDHUP) : transport_.pause_input();
  }
  set_read_timeout();
  return state_ == State::kBody;
}

bool Http1Connection::take_turn() {
  if (!take_place(reader_.body_bytes())) return false;
  state_ = State::kBody;
  set_read_timeout();
  transport_.schedule_flush();  // flush() resumes reading
  return true;
}

// Reserves room in LongBodies for a body of `bytes`. Returns true if the room is reserved, or if
// the body is too short to need a reservation.
bool Http1Connection::take_place(std::size_t bytes) {
  if (place_ || bytes < LongBodies::kLongBytes) return true;
  Budget::Account& account = transport_.client()->long_bodies;
  if (!queues_.long_bodies.has_room(account, bytes)) return false;
  place_.emplace(queues_.long_bodies.take(account, bytes));
  return true;
}

void Http1Connection::read_body() {
  const HttpReader::Got got = reader_.read_body(*body_);
  if (got == HttpReader::Got::kRefused) return refuse(reader_.take_refusal());
  // "100 Continue" is sent even if the body has already arrived, so that the replies do not depend
  // on how the input was split into reads.
  if (reader_.take_wants_continue()) {
    transport_.output() += "HTTP/1.1 100 Continue\r\n\r\n";
    transport_.schedule_flush();
  }
  if (is_body_open()) return handle();
  if (got == HttpReader::Got::kWhole) {
    transport_.channel().look_ahead();
    return needs_probe() ? await_probe() : handle();
  }
  if (!std::exchange(has_begun_, true)) set_read_timeout();
}

bool Http1Connection::needs_probe() const {
  if (!transport_.channel().has_hung_up() || is_half_closed_) return false;
  return reader_.head().method != "GET" && reader_.head().method != "HEAD";
}

void Http1Connection::send_probe() {
  transport_.output() += kReplyStart;
  form_.is_begun = true;
}

void Http1Connection::await_probe() {
  state_ = State::kProbing;
  probed_at_ = server_.loop.now();
  place_.reset();  // other long bodies need not wait for this client
  send_probe();
  transport_.set_deadline(kNever);
  transport_.pause_input();
  transport_.schedule_flush();
}

// epoll reports no acknowledgements, so this function asks the socket, at growing intervals.
// Requires: all output is sent.
void Http1Connection::check_probe() {
  constexpr std::chrono::milliseconds kShortestPause{1};
  io::ServedChannel& channel = transport_.channel();
  const Delivery delivery = channel.recall() ? channel.local().delivery() : Delivery::kPending;
  if (delivery == Delivery::kAcknowledged) {
    is_half_closed_ = true;
    return handle();
  }
  const LoopTime now = server_.loop.now();
  if (delivery == Delivery::kReset || now - probed_at_ >= server_.limits.write_time)
    return transport_.close();
  transport_.set_deadline(now + kShortestPause + (now - probed_at_) / 4);
}

void Http1Connection::handle() {
  const HttpHead& head = reader_.head();
  HttpRequest request = transport_.request_of(head);
  request.body = reader_.take_body();
  request.is_body_open = is_body_open();
  std::optional<std::string> start;
  if (request.is_body_open) start = std::exchange(request.body, {});
  request.websocket_key = head.websocket_key;
  request.offers_bearer = head.offers_bearer;
  state_ = State::kWaiting;
  transport_.set_deadline(kNever);
  if (request.timeout && queued_at_) {
    const std::chrono::nanoseconds left = *request.timeout - (server_.loop.now() - *queued_at_);
    request.timeout = std::max(left, std::chrono::nanoseconds(1));
  }
  // If is_patient(), the request is passed on even without room in LongBodies, and waits in the
  // node's backlog.
  if (!take_place(request.body.size()) && !is_patient())
    return respond(overloaded_reply(kTooManyBodies));
  if (place_) place_->asked(server_.loop.now());
  const HttpTicket ticket{transport_.id(), ++requests_};
  // Exceptions are not caught: the node could not continue after an exception, so the exception
  // must end the process.
  auto reply = server_.handler.refusal_at(head, transport_.arrival());
  if (!reply) reply = server_.handler.handle(ticket, std::move(request));
  if (reply) respond(*reply);
  if (!stream_ || !start) return;
  open_body_.emplace(server_, transport_.client(), *stream_, body_bytes_max());
  open_body_->feed(*start);
  read_open_body();
}

void Http1Connection::read_open_body() {
  Budget::Share share(server_.budgets.client_bodies, transport_.client()->bodies);
  const HttpReader::Got got = reader_.read_body(share);
  share.give_back();
  open_body_->feed(reader_.take_body());
  if (got == HttpReader::Got::kWhole) open_body_->end();
  if (got == HttpReader::Got::kRefused) {
    stream_->finish(reader_.take_refusal().status == 503
                        ? service::too_many_requests()
                        : GrpcError{GrpcCode::kInvalidArgument, "a chunk of the body is invalid"});
  }
  if (got == HttpReader::Got::kRefused || open_body_->is_done()) open_body_.reset();
  // Timers run before flushes, and the deadline may belong to a message that is now whole.
  if (!transport_.has_output()) transport_.set_deadline(kNever);
  transport_.schedule_flush();
}

bool Http1Connection::may_wait() {
  return waiting_.emplace(server_.budgets.requests, transport_.client()->requests).grow_to(1);
}

// --- Replies ---

void Http1Connection::end_request() {
  if (state_ == State::kQueued) queues_.turns.remove(transport_);
  state_ = State::kAnswered;
  on_abandoned = nullptr;
  body_.reset();
  waiting_.reset();
  queued_at_.reset();
  place_.reset();
}

void Http1Connection::refuse(const HttpReply& reply) {
  transport_.report_refusal(reply);
  end_request();
  append_reply(reply,
               {.close = true, .allowed_origin = form_.allowed_origin, .is_begun = form_.is_begun},
               transport_.output());
  transport_.switch_to(Successor::kLingering);
  transport_.schedule_flush();
}

void Http1Connection::respond(const HttpReply& reply) {
  if (!reader_.is_body_whole()) return refuse(reply);
  transport_.report_refusal(reply);
  if (place_ && reply.status != 503) place_->answered(server_.loop.now());
  end_request();
  if (reply.long_body) {
    long_reply_ = std::make_unique<HttpReply>(reply);
    transport_.set_timeout(server_.limits.write_time);
    return transport_.schedule_flush();
  }
  if (!reply.value.empty() && !form_.is_head && !transport_.attach_value(reply.value, reply.rest))
    return respond(overloaded_reply("too many bytes of replies in progress"));
  upgrade_ = reply.stream;
  // A connection from the reserve for peers (Seat::kReserved) closes after one request, unless that
  // request upgrades it to a link between nodes.
  form_.close |= transport_.has_reserved_seat() && !upgrade_;
  append_reply(reply, form_, transport_.output());
  if (reply.websocket) {
    stream_ = reply.websocket;
    transport_.switch_to(Successor::kWebSocket);
  } else if (upgrade_ || form_.close) {
    transport_.switch_to(upgrade_ ? Successor::kUpgraded : Successor::kClosing);
  } else {
    await_head();
  }
  if (!transport_.has_value()) return transport_.schedule_flush();
  queues_.long_values.push_back(transport_.id());
  transport_.set_timeout(server_.limits.write_time);
  transport_.pause_input();
}

void Http1Connection::flush_long_reply() {
  LongReply& body = *long_reply_->long_body;
  if (body.is_lost()) return transport_.close();
  if (transport_.takes_piece()) {
    transport_.mark_active();
    transport_.set_timeout(server_.limits.write_time);
    if (state_ == State::kAnswered && body.measure()) {
      state_ = State::kSending;
      append_reply(*long_reply_, form_, transport_.output());
      if (form_.is_head) return end_pieces();
    }
    if (state_ == State::kSending) body.write(server_.round.piece_bytes(), transport_.output());
  }
  if (state_ == State::kSending && body.left() == 0) return end_pieces();
  if (transport_.send_piece(body.memory())) transport_.watch(EPOLLOUT);
}

void Http1Connection::begin_stream(std::shared_ptr<ServerStream> stream) {
  end_request();
  form_.close |= form_.is_http10;
  stream_ = std::move(stream);
  stream_->begin(form_.is_http10 ? ServerStream::Framing::kNone : ServerStream::Framing::kChunks,
                 server_.budgets, transport_.client(), [this] { transport_.schedule_flush(); });
  transport_.schedule_flush();
}

void Http1Connection::flush_stream() {
  ServerStream& stream = *stream_;
  if (transport_.takes_piece()) {
    transport_.mark_active();
    if (open_body_) open_body_->go_on();
    if (open_body_ && open_body_->is_done()) open_body_.reset();
    if (state_ == State::kAnswered && (stream.has_output() || stream.is_finished())) {
      state_ = State::kSending;
      if (stream.error() && !stream.has_output()) {
        form_.close |= !reader_.is_body_whole();
        append_reply(stream.error_as_reply(), form_, transport_.output());
        return end_pieces();
      }
      append_stream_head(stream.head(), form_, transport_.output());
    }
    stream.write(server_.round.piece_bytes(), transport_.output());
    if (stream.is_broken()) return transport_.close();
    if (stream.is_finished() && !stream.has_output()) {
      if (!form_.is_http10) transport_.output() += "0\r\n\r\n";
      return end_pieces();
    }
  }
  if (!transport_.send_piece()) return;
  const bool has_backlog = open_body_ && open_body_->has_backlog();
  const bool has_more = transport_.has_output() || stream.has_output() || stream.is_finished() ||
                        (open_body_ && open_body_->can_go_on());
  // A stream ends with its client's input. But a client that had half-closed before its request was
  // handled may await the first reply for a moment.
  if (!has_more && is_half_closed_ && state_ == State::kAnswered && !open_body_) {
    transport_.set_timeout(server_.limits.answer_time);
    return transport_.watch(0);
  }
  const LoopTime write_due = has_more ? transport_.active_at() + server_.limits.write_time : kNever;
  // While the client does not read replies, the server reads no further requests.
  const bool reads = open_body_ && !has_backlog && !transport_.has_output();
  if (reads && !transport_.is_reading()) open_body_->restart_timeout();
  transport_.set_deadline(std::min(write_due, reads ? open_body_->deadline() : kNever));
  transport_.watch((reads ? std::uint32_t{EPOLLIN} : 0) | (has_more ? EPOLLOUT : EPOLLRDHUP));
}

void Http1Connection::end_pieces() {
  if (stream_) transport_.pause_input();  // until flush() awaits the next request
  long_reply_.reset();
  open_body_.reset();
  stream_.reset();
  if (!reader_.is_body_whole()) {
    transport_.switch_to(Successor::kLingering);
  } else {
    form_.close ? transport_.switch_to(Successor::kClosing) : await_head();
  }
  transport_.schedule_flush();
}

}  // namespace vesper::net
