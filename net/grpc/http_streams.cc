#include "net/grpc/http_streams.h"

#include <fmt/format.h>
#include <nghttp2/nghttp2.h>

#include "core/base/text.h"
#include "net/buffers.h"
#include "net/http/open_body.h"

namespace vesper::net {

// The fixed overhead that each exchange (a request and its reply) charges to the memory budget.
constexpr std::size_t kExchangeBytes = 1024;
constexpr std::size_t kExchangesARound = 16;

struct HttpStreams::Exchange {
  enum class State : std::uint8_t { kReceiving, kWhole, kWaiting, kAnswered, kSending, kOver };

  Exchange(Id of, Transport::Client from, HttpBudgets& budgets)
      : id(of),
        shares(std::make_unique<RequestShares>(budgets, std::move(from))),
        client(shares->client),
        unsent(budgets.replies, client->replies) {}
  ~Exchange() {
    if (state == State::kWaiting && on_abandoned) on_abandoned();
  }

  // Charges the reply to the budget. False: the budget is full. The first kExchangeBytes are free,
  // so that a short reply, which may be the result of a write, is never dropped.
  bool count_reply() {
    const std::size_t bytes =
        reply.body.size() + reply.rest.size() + (reply.long_body ? reply.long_body->memory() : 0);
    return unsent.resize(bytes - std::min(bytes, kExchangeBytes));
  }
  // Copies the next bytes of the reply: first reply.body, then `value`, then reply.rest.
  std::size_t copy_to(std::span<std::uint8_t> to) {
    char* const out = reinterpret_cast<char*>(to.data());
    const std::size_t own = reply.body.copy(out, to.size(), sent);
    sent += own;
    if (!value) return own;
    const std::size_t shared = value_left.copy(out + own, to.size() - own);
    value_left.remove_prefix(shared);
    if (value_left.empty()) {
      value.reset();
      reply.body += std::exchange(reply.rest, {});
    }
    return own + shared;
  }
  void end_open_body() {
    open_body->end();
    if (open_body->is_done()) open_body.reset();
  }
  bool can_pass_requests() const { return open_body && open_body->can_go_on(); }
  bool has_output() const {
    return sent < reply.body.size() || value || (reply.long_body && reply.long_body->left() > 0) ||
           (stream && stream->has_output());
  }

  const Id id;
  std::unique_ptr<RequestShares> shares;
  const Transport::Client client;
  Budget::Share unsent;
  State state = State::kReceiving;
  bool is_due = false;
  bool wants_body = true;
  LoopTime deadline = kNever;
  std::size_t body_bytes_max = 0;
  std::uint64_t content_length = 0;  // 0 if the request has no such header
  std::string_view allowed_origin;   // for the CORS headers; empty: send none
  HttpRequest request;
  std::function<void()> on_abandoned;
  HttpReply reply;       // reply.body holds the part that is being sent
  std::size_t sent = 0;  // how much of reply.body has been sent
  std::shared_ptr<ServerStream> stream;
  std::optional<OpenBody> open_body;  // feeds `stream` until the request's body ends
  std::shared_ptr<const UnsentValues::Value> value;
  std::string_view value_left;
};

HttpStreams::HttpStreams(ServerContext& server, Transport& transport, nghttp2_session& session)
    : server_(server), transport_(transport), session_(session) {}

// exchanges_ is emptied before its elements are destroyed, because destroying one stream may answer
// another request, and answering looks that request up in exchanges_.
HttpStreams::~HttpStreams() {
  for (const auto& [id, exchange] : exchanges_) abandon(*exchange);
  std::exchange(exchanges_, {}).clear();
}

void HttpStreams::abandon(Exchange& exchange) {
  if (exchange.state == Exchange::State::kWaiting)
    server_.abandoned.emplace(ticket_of(exchange), std::move(exchange.shares));
}

HttpTicket HttpStreams::ticket_of(const Exchange& exchange) const {
  return {transport_.id(), static_cast<std::uint64_t>(exchange.id)};
}

HttpStreams::Exchange* HttpStreams::find(Id id) const {
  const auto found = exchanges_.find(id);
  return found == exchanges_.end() ? nullptr : found->second.get();
}

HttpStreams::Exchange* HttpStreams::find_waiting(HttpTicket ticket) const {
  Exchange* const exchange = find(static_cast<Id>(ticket.request));
  return exchange != nullptr && exchange->state == Exchange::State::kWaiting ? exchange : nullptr;
}

// --- Requests ---

void HttpStreams::begin_headers() {
  for (std::string* const text : {&headers_.method, &headers_.path, &headers_.lines}) text->clear();
  headers_.has_host = headers_.is_invalid = false;
}

void HttpStreams::on_header(std::string_view name, std::string_view value) {
  headers_.is_invalid |=
      name.contains('\n') || name.find(':', 1) != std::string_view::npos || value.contains('\n') ||
      headers_.lines.size() + name.size() + value.size() > server_.limits.head_bytes;
  if (headers_.is_invalid) return;
  if (name == ":method") headers_.method = value;
  if (name == ":path") headers_.path = value;
  if (name == ":authority") name = "host";
  if (name.starts_with(':') || (name == "host" && std::exchange(headers_.has_host, true))) return;
  headers_.lines.append(name).append(": ").append(value).append("\r\n");
}

void HttpStreams::open(Id id) {
  auto& exchange = exchanges_[id];
  exchange = std::make_unique<Exchange>(id, transport_.client(), server_.budgets);
  set_timeout(*exchange, server_.limits.body_time);
  if (!exchange->shares->body.grow_to(kExchangeBytes + headers_.path.size() +
                                      headers_.lines.size()))
    return respond(*exchange, overloaded_reply("too many requests in progress"));
  if (const auto refusal = read_head(*exchange)) respond(*exchange, *refusal);
  if (exchange->request.is_body_open) schedule(id);
}

std::optional<HttpReply> HttpStreams::read_head(Exchange& exchange) {
  exchange.wants_body = headers_.method != "HEAD";
  if (headers_.is_invalid) return error_reply(400, "a header is invalid or too long");
  const std::string text =
      fmt::format("{} {} HTTP/1.1\r\n{}\r\n", headers_.method, headers_.path, headers_.lines);
  const Result<HttpHead> parsed = parse_http_head(text);
  if (!parsed.ok()) return error_reply(400, parsed.error().message);
  const HttpHead& head = parsed.value();
  transport_.identify(head.authorization);
  exchange.request = transport_.request_of(head);
  exchange.request.upgrade.clear();
  exchange.request.is_body_open = head.content_length == 0 && server_.handler.takes_open_body(head);
  exchange.body_bytes_max = server_.handler.body_bytes_max(head.target);
  exchange.content_length = head.content_length;
  exchange.allowed_origin = server_.handler.allowed_origin(head, transport_.arrival());
  if (auto refusal = server_.handler.refusal_at(head, transport_.arrival())) return refusal;
  if (head.content_length > exchange.body_bytes_max) return std::nullopt;  // on_data() sends 413
  return server_.handler.reply_without_body(head.method, head.target, head.content_length);
}

void HttpStreams::on_data(Id id, std::string_view bytes) {
  Exchange* const exchange = find(id);
  if (exchange != nullptr && exchange->open_body) return feed_open_body(*exchange, bytes);
  if (exchange == nullptr || exchange->state != Exchange::State::kReceiving) return;
  if (exchange->request.body.size() + bytes.size() > exchange->body_bytes_max) {
    const auto why = fmt::format("the body is longer than {} bytes", exchange->body_bytes_max);
    return respond(*exchange, error_reply(413, why));
  }
  if (!exchange->shares->body.grow_to(exchange->shares->body.amount() + bytes.size()))
    return respond(*exchange, overloaded_reply("too many requests with long bodies in progress"));
  exchange->request.body += bytes;
}

void HttpStreams::feed_open_body(Exchange& exchange, std::string_view bytes) {
  exchange.open_body->feed(bytes);
  expires_at_ = std::min(expires_at_, exchange.open_body->deadline());
  set_input_paused(exchange.id, exchange.open_body->has_backlog());
  if (exchange.can_pass_requests()) schedule(exchange.id);
}

// The connection must go on reading, because the client's WINDOW_UPDATE frames let the replies
// flow. So only this stream gets no further credit. The client may use up the credit that it has.
// A pause must be repeated, because the client's acknowledgement of SETTINGS widens the window.
void HttpStreams::set_input_paused(Id id, bool is_paused) {
  const std::uint32_t usual =
      nghttp2_session_get_local_settings(&session_, NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE);
  nghttp2_session_set_local_window_size(&session_, NGHTTP2_FLAG_NONE, id,
                                        is_paused ? 0 : static_cast<std::int32_t>(usual));
}

void HttpStreams::on_input_end(Id id) {
  Exchange* const exchange = find(id);
  if (exchange != nullptr && exchange->open_body) return exchange->end_open_body();
  if (exchange == nullptr || exchange->state != Exchange::State::kReceiving) return;
  // A request whose body does not match its Content-Length is malformed (RFC 9113 section 8.1.1).
  if (exchange->content_length != 0 && exchange->content_length != exchange->request.body.size())
    return respond(*exchange,
                   error_reply(400, "the body does not have the length in Content-Length"));
  exchange->state = Exchange::State::kWhole;
  exchange->deadline = kNever;
  schedule(id);
}

bool HttpStreams::on_close(Id id) {
  const auto closed = exchanges_.extract(id);
  if (!closed) return false;
  abandon(*closed.mapped());
  return closed.mapped()->state < Exchange::State::kSending;
}

// --- Rounds ---

void HttpStreams::schedule(Id id) {
  Exchange* const exchange = find(id);
  if (exchange == nullptr || std::exchange(exchange->is_due, true)) return;
  due_.push_back(id);
  if (!is_running_) transport_.schedule_flush();
}

bool HttpStreams::has_backlog() const {
  return std::ranges::any_of(due_, [this](Id id) {
    const Exchange* const exchange = find(id);
    return exchange != nullptr && exchange->can_pass_requests();
  });
}

void HttpStreams::run() {
  is_running_ = true;
  for (std::size_t left = std::min(due_.size(), kExchangesARound); left > 0; --left) {
    Exchange* const exchange = find(due_.front());
    due_.pop_front();
    if (exchange == nullptr) continue;
    exchange->is_due = false;
    advance(*exchange);
  }
  is_running_ = false;
}

void HttpStreams::handle(Exchange& exchange) {
  const bool has_ended = exchange.state == Exchange::State::kWhole;
  exchange.state = Exchange::State::kWaiting;
  const bool is_open = exchange.request.is_body_open;
  const std::string start = is_open ? std::exchange(exchange.request.body, {}) : std::string();
  if (const auto reply = server_.handler.handle(ticket_of(exchange), std::move(exchange.request)))
    respond(exchange, *reply);
  if (!is_open || !exchange.stream) return;
  exchange.open_body.emplace(server_, exchange.client, *exchange.stream, exchange.body_bytes_max);
  feed_open_body(exchange, start);
  if (has_ended) exchange.end_open_body();
}

void HttpStreams::advance(Exchange& exchange) {
  using enum Exchange::State;
  if (exchange.can_pass_requests()) {
    exchange.open_body->go_on();
    feed_open_body(exchange, {});
    if (exchange.open_body->is_done()) exchange.open_body.reset();
  }
  if (exchange.state == kWhole || (exchange.state == kReceiving && exchange.request.is_body_open))
    handle(exchange);
  if (exchange.state == kSending) {
    if (exchange.deadline == kNever) set_timeout(exchange, server_.limits.write_time);
    nghttp2_session_resume_data(&session_, exchange.id);
  }
  if (exchange.state != kAnswered) return;
  if (exchange.stream && !exchange.stream->has_output()) {
    if (!exchange.stream->is_finished()) return;
    exchange.open_body.reset();
    if (exchange.stream->error())
      return respond(exchange, std::exchange(exchange.stream, nullptr)->error_as_reply());
  }
  LongReply* const rest = exchange.reply.long_body.get();
  if (rest != nullptr && (rest->is_lost() || !exchange.count_reply())) return reset(exchange);
  if (rest != nullptr && !rest->measure()) return schedule(exchange.id);
  send_headers(exchange);
}

void HttpStreams::set_timeout(Exchange& exchange, std::chrono::milliseconds time) {
  exchange.deadline = server_.loop.now() + time;
  expires_at_ = std::min(expires_at_, exchange.deadline);
}

void HttpStreams::expire() {
  expires_at_ = kNever;
  std::vector<Id> late;
  for (const auto& [id, exchange] : exchanges_) {
    if (exchange->open_body) {
      exchange->open_body->expire();
      expires_at_ = std::min(expires_at_, exchange->open_body->deadline());
    }
    if (exchange->deadline <= server_.loop.now()) {
      late.push_back(id);
    } else {
      expires_at_ = std::min(expires_at_, exchange->deadline);
    }
  }
  for (const Id id : late) reset(*find(id));
}

void HttpStreams::shed(LoopTime stalled_since) {
  std::vector<Id> stalled;
  for (const auto& [id, each] : exchanges_) {
    const bool holds_memory = each->value || each->stream || each->unsent.amount() > 0;
    const bool is_blocked = nghttp2_session_get_stream_remote_window_size(&session_, id) <= 0 ||
                            nghttp2_session_get_remote_window_size(&session_) <= 0;
    // The deadline is write_time after the client's last read, so it shows when the stall began.
    if (each->state == Exchange::State::kSending && holds_memory && is_blocked &&
        each->deadline <= stalled_since + server_.limits.write_time)
      stalled.push_back(id);
  }
  for (const Id id : stalled) {
    if (!server_.budgets.has_many_replies()) return;
    reset(*find(id));
    transport_.schedule_flush();
  }
}

// --- Replies ---

bool HttpStreams::may_wait(HttpTicket ticket) {
  Exchange* const exchange = find_waiting(ticket);
  return exchange != nullptr && exchange->shares->waiting.grow_to(1);
}

void HttpStreams::answer(HttpTicket ticket, const HttpReply& reply) {
  if (Exchange* const exchange = find_waiting(ticket)) respond(*exchange, reply);
}

std::function<void()>* HttpStreams::on_abandoned(HttpTicket ticket) {
  Exchange* const exchange = find_waiting(ticket);
  return exchange != nullptr ? &exchange->on_abandoned : nullptr;
}

void HttpStreams::begin_stream(HttpTicket ticket, std::shared_ptr<ServerStream> stream) {
  Exchange& exchange = *find_waiting(ticket);
  respond(exchange, stream->head());
  exchange.stream = std::move(stream);
  exchange.stream->begin(ServerStream::Framing::kNone, server_.budgets, exchange.client,
                         [this, id = exchange.id] { schedule(id); });
}

void HttpStreams::respond(Exchange& exchange, const HttpReply& reply) {
  exchange.state = Exchange::State::kAnswered;
  exchange.deadline = kNever;
  transport_.report_refusal(reply);
  std::exchange(exchange.request, {});
  exchange.shares->body.resize(kExchangeBytes);
  exchange.shares->waiting.give_back();
  exchange.reply = {.status = reply.status,
                    .body = reply.value.empty() ? reply.body + reply.rest : reply.body,
                    .headers = reply.headers,
                    .content_type = reply.content_type,
                    .long_body = reply.long_body};
  if (!reply.value.empty()) {
    exchange.value = server_.values.hold(reply.value, exchange.client);
    if (!exchange.value)
      return respond(exchange, overloaded_reply("too many bytes of replies in progress"));
    exchange.value_left = exchange.value->bytes.text();
    exchange.reply.rest = reply.rest;
  }
  if (!exchange.count_reply()) reset(exchange);
  schedule(exchange.id);
}

void HttpStreams::send_headers(Exchange& exchange) {
  HttpReply& reply = exchange.reply;
  auto headers = std::exchange(reply.headers, {});
  headers.emplace(headers.begin(), ":status", std::to_string(reply.status));
  if (reply.has_content()) headers.emplace_back("content-type", reply.final_content_type());
  const std::size_t length =
      reply.long_body ? reply.long_body->left()
                      : reply.body.size() + exchange.value_left.size() + reply.rest.size();
  if (!exchange.stream && reply.has_content())
    headers.emplace_back("content-length", std::to_string(length));
  if (!exchange.allowed_origin.empty()) {
    for (auto& each : cors_headers(exchange.allowed_origin)) headers.push_back(std::move(each));
  }
  std::vector<nghttp2_nv> fields;
  for (auto& [name, value] : headers) {
    name = ascii_lower_case(name);
    // HTTP/2 forbids connection-specific headers (RFC 9113 section 8.2.2).
    if (name == "upgrade" || name == "connection") continue;
    fields.push_back({reinterpret_cast<std::uint8_t*>(name.data()),
                      reinterpret_cast<std::uint8_t*>(value.data()), name.size(), value.size(), 0});
  }
  const auto read = [](nghttp2_session*, Id id, std::uint8_t* to, std::size_t most,
                       std::uint32_t* flags, nghttp2_data_source* source, void*) {
    auto& self = *static_cast<HttpStreams*>(source->ptr);
    return self.take_part(*self.find(id), {to, most}, *flags);
  };
  const nghttp2_data_provider body{.source = {.ptr = this}, .read_callback = read};
  nghttp2_submit_response(&session_, exchange.id, fields.data(), fields.size(),
                          exchange.wants_body ? &body : nullptr);
  exchange.state = Exchange::State::kSending;
  set_timeout(exchange, server_.limits.write_time);
}

ssize_t HttpStreams::take_part(Exchange& exchange, std::span<std::uint8_t> to,
                               std::uint32_t& flags) {
  std::string& part = exchange.reply.body;
  LongReply* const rest = exchange.reply.long_body.get();
  ServerStream* const stream = exchange.stream.get();
  if (exchange.state != Exchange::State::kSending || (rest != nullptr && rest->is_lost()))
    return NGHTTP2_ERR_TEMPORAL_CALLBACK_FAILURE;
  if (exchange.sent == part.size()) {
    exchange.sent = 0;
    empty(part, 2 * to.size());  // the budget does not count spare capacity
    if (rest != nullptr && rest->left() > 0) rest->write(to.size(), part);
    if (stream != nullptr) stream->write(to.size(), part);
  }
  set_timeout(exchange, server_.limits.write_time);
  if (!exchange.count_reply() || (stream != nullptr && stream->is_broken()))
    return NGHTTP2_ERR_TEMPORAL_CALLBACK_FAILURE;
  const std::size_t size = exchange.copy_to(to);
  if (exchange.can_pass_requests() && !std::exchange(exchange.is_due, true))
    due_.push_back(exchange.id);
  if (!exchange.has_output()) {
    exchange.deadline = kNever;
    if (stream == nullptr || stream->is_finished()) flags = NGHTTP2_DATA_FLAG_EOF;
  }
  if (size > 0 || flags == NGHTTP2_DATA_FLAG_EOF) return static_cast<ssize_t>(size);
  part.shrink_to_fit();
  if (exchange.has_output() && !std::exchange(exchange.is_due, true)) due_.push_back(exchange.id);
  return NGHTTP2_ERR_DEFERRED;
}

// Resets the stream with INTERNAL_ERROR, because clients do not automatically retry after that
// code.
void HttpStreams::reset(Exchange& exchange) {
  exchange.state = Exchange::State::kOver;
  exchange.deadline = kNever;
  std::exchange(exchange.reply, {});
  exchange.unsent.give_back();
  exchange.open_body.reset();
  exchange.stream.reset();
  exchange.value.reset();
  nghttp2_submit_rst_stream(&session_, 0, exchange.id, NGHTTP2_INTERNAL_ERROR);
}

}  // namespace vesper::net
