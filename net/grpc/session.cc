#include "net/grpc/session.h"

#include <fmt/core.h>
#include <nghttp2/nghttp2.h>

#include "net/buffers.h"

namespace vesper::net {

namespace {

constexpr std::size_t kReplyBytes = INT32_MAX;
// On one connection. More than the budget for streams admits, so that these never take all.
constexpr std::uint32_t kStreams = 64 * 1024;
// Large enough that a long request never waits for the window. The budgets limit the memory.
constexpr std::int32_t kWindowBytes = 4 * 1024 * 1024;
constexpr std::size_t kFrameHeaderBytes = 9;
constexpr std::size_t kMethodBytes = 256;
// A connection may reset so many calls before any answer, and one more in each interval. Beyond
// that it gets GOAWAY.
constexpr int kAbandonedBurst = 10'000;
constexpr std::chrono::milliseconds kAbandonedInterval{1};
constexpr std::size_t kCallSlots = 1024;
constexpr int kQueuedCallsARound = 128;
// Beyond so many bytes of queued requests, the connection is not read while the node works for it.
constexpr std::size_t kQueuedRequestBytes = std::size_t{16} * 1024 * 1024;

std::string_view text_at(const std::uint8_t* data, std::size_t size) {
  return {reinterpret_cast<const char*>(data), size};
}

// nghttp2 copies the value unless it is a constant, and never writes to either text.
nghttp2_nv header(std::string_view name, std::string_view value, bool is_constant = true) {
  const auto bytes = [](std::string_view text) {
    return reinterpret_cast<std::uint8_t*>(const_cast<char*>(text.data()));
  };
  const int flags =
      NGHTTP2_NV_FLAG_NO_COPY_NAME | (is_constant ? NGHTTP2_NV_FLAG_NO_COPY_VALUE : 0);
  return {bytes(name), bytes(value), name.size(), value.size(), static_cast<std::uint8_t>(flags)};
}

std::string percent_encoded(std::string_view text) {
  std::string encoded;
  for (const char c : text) {
    const bool is_plain = c >= ' ' && c <= '~' && c != '%';
    encoded += is_plain ? std::string(1, c) : fmt::format("%{:02X}", static_cast<unsigned char>(c));
  }
  return encoded;
}

}  // namespace

GrpcError not_one_message() {
  return {GrpcCode::kInternal, "grpc: the request must be exactly one message"};
}

// --- A call ---

GrpcCall::GrpcCall(GrpcSession& session, std::int32_t stream)
    : session_(&session),
      id_(stream),
      client_(session.context_.client),
      body_(session.context_.budgets.client_bodies, client_->bodies),
      unsent_(session.context_.budgets.replies, client_->replies),
      began_(session.context_.loop.now()) {}

std::optional<std::chrono::nanoseconds> GrpcCall::time_left() const {
  if (deadline_ == kNever) return std::nullopt;
  return deadline_ - session_->context_.loop.read_clock();
}

Effect GrpcCall::effect() const {
  return stream_ ? stream_->effect() : effect_;
}

void GrpcCall::reply(std::string_view message) {
  if (state_ != State::kWaiting) return;
  session_->begin_reply(*this, message.size(), message);
}

void GrpcCall::reply(std::shared_ptr<LongReply> message) {
  if (state_ != State::kWaiting) return;
  rest_ = std::move(message);
  if (!session_->hold_reply(*this)) return;
  session_->enter(*this, State::kMeasuring);
  session_->measuring_.push_back(id_);
  session_->context_.on_output();
}

void GrpcCall::fail(const GrpcError& error) {
  if (state_ == State::kWaiting) session_->send_error(*this, error);
}

// --- From nghttp2 ---

struct GrpcSession::Callbacks {
  static GrpcSession& self(void* session) { return *static_cast<GrpcSession*>(session); }
  static GrpcCall* receiving(void* session, std::int32_t stream) {
    GrpcCall* const call = self(session).find(stream);
    if (call == nullptr || call->stream_) return call;
    return call->state_ == State::kReceiving || call->state_ == State::kQueued ? call : nullptr;
  }
  static bool opens(const nghttp2_frame* frame) {
    return frame->hd.type == NGHTTP2_HEADERS && frame->headers.cat == NGHTTP2_HCAT_REQUEST;
  }
  static bool ends(const nghttp2_frame* frame) {
    const bool may_end = frame->hd.type == NGHTTP2_HEADERS || frame->hd.type == NGHTTP2_DATA;
    return may_end && (frame->hd.flags & NGHTTP2_FLAG_END_STREAM) != 0;
  }

  static int on_begin(nghttp2_session* h2, const nghttp2_frame* frame, void* session) {
    if (!opens(frame) || self(session).on_open(frame->hd.stream_id)) return 0;
    nghttp2_submit_rst_stream(h2, 0, frame->hd.stream_id, NGHTTP2_REFUSED_STREAM);
    return NGHTTP2_ERR_TEMPORAL_CALLBACK_FAILURE;
  }
  static int on_header(nghttp2_session*, const nghttp2_frame* frame, const std::uint8_t* name,
                       std::size_t name_size, const std::uint8_t* value, std::size_t value_size,
                       std::uint8_t /*flags*/, void* session) {
    if (GrpcCall* const call = receiving(session, frame->hd.stream_id); call && opens(frame)) {
      self(session).on_header(*call, text_at(name, name_size), text_at(value, value_size));
    }
    return 0;
  }
  static int on_data(nghttp2_session*, std::uint8_t /*flags*/, std::int32_t stream,
                     const std::uint8_t* data, std::size_t size, void* session) {
    if (GrpcCall* const call = receiving(session, stream))
      self(session).on_data(*call, text_at(data, size));
    else if (HttpStreams* const http = self(session).http())
      http->on_data(stream, text_at(data, size));
    return 0;
  }
  static int on_frame(nghttp2_session*, const nghttp2_frame* frame, void* session) {
    GrpcCall* const call = receiving(session, frame->hd.stream_id);
    HttpStreams* const http = self(session).http();
    if (http != nullptr && (call == nullptr || !call->is_grpc_)) {
      if (call != nullptr) {
        self(session).calls_.erase(frame->hd.stream_id);
        http->open(frame->hd.stream_id);
      }
      if (ends(frame)) http->on_input_end(frame->hd.stream_id);
      return 0;
    }
    if (call == nullptr) return 0;
    if (opens(frame)) self(session).on_headers_end(*call);
    if (ends(frame)) self(session).on_input_end(*call);
    return 0;
  }
  // nghttp2 also makes frames of its own. If one breaks the guard's rule, the connection ends.
  static int before_send(nghttp2_session*, const nghttp2_frame* frame, void* session) {
    bool is_allowed = true;
    if (frame->hd.type == NGHTTP2_GOAWAY) {
      self(session).guard_.close();
      is_allowed = self(session).guard_.allows_goaway(frame->goaway.last_stream_id);
    } else if (GrpcCall* const call = self(session).find(frame->hd.stream_id)) {
      call->is_answered_ |= frame->hd.type == NGHTTP2_HEADERS;
      is_allowed = frame->hd.type != NGHTTP2_RST_STREAM ||
                   RetryGuard::allows_reset(frame->rst_stream.error_code, call->effect());
    }
    return is_allowed ? 0 : NGHTTP2_ERR_CALLBACK_FAILURE;
  }
  // After an early error, the client need not send the rest (RFC 9113 section 8.1).
  static int on_sent(nghttp2_session* h2, const nghttp2_frame* frame, void* /*session*/) {
    if (ends(frame) && nghttp2_session_get_stream_remote_close(h2, frame->hd.stream_id) == 0) {
      nghttp2_submit_rst_stream(h2, 0, frame->hd.stream_id, NGHTTP2_NO_ERROR);
    }
    return 0;
  }
  static int on_close(nghttp2_session*, std::int32_t stream, std::uint32_t /*code*/,
                      void* session) {
    if (const auto call = self(session).calls_.extract(stream)) {
      if (!call.mapped()->is_answered_) self(session).count_abandoned();
      self(session).cancel(*call.mapped());
      self(session).context_.handler.on_call_end(*call.mapped());
    } else if (self(session).http_ && self(session).http_->on_close(stream)) {
      self(session).count_abandoned();
    }
    return 0;
  }
  // Writes the payload straight into the output, after room for the frame's header. Unless it is
  // empty, nghttp2 calls on_frame_header next.
  static ssize_t on_read(nghttp2_session*, std::int32_t stream, std::uint8_t* /*to*/,
                         std::size_t most, std::uint32_t* flags, nghttp2_data_source*,
                         void* session) {
    GrpcCall& call = *self(session).find(stream);
    std::string& out = *self(session).output_.text;
    const std::size_t frame = out.size();
    out.resize(frame + kFrameHeaderBytes);
    const std::optional<std::size_t> part = self(session).take_part(call, most, out);
    if (part.value_or(0) == 0) out.resize(frame);
    if (!part) return NGHTTP2_ERR_TEMPORAL_CALLBACK_FAILURE;
    const ServerStream* const source = call.stream_.get();
    const bool has_more =
        source ? source->has_output() || !source->is_finished() : bool(call.rest_);
    if (has_more && *part == 0) return NGHTTP2_ERR_DEFERRED;
    if (call.sent_ == call.bytes_.size() && !has_more) {
      *flags = NGHTTP2_DATA_FLAG_EOF | NGHTTP2_DATA_FLAG_NO_END_STREAM;
      self(session).send_status(call, source ? source->error() : std::nullopt);
    }
    self(session).context_.handler.on_grpc_sent(*part);
    if (*part > 0) *flags |= NGHTTP2_DATA_FLAG_NO_COPY;
    return static_cast<ssize_t>(*part);
  }
  static int on_frame_header(nghttp2_session*, nghttp2_frame*, const std::uint8_t* bytes,
                             std::size_t payload, nghttp2_data_source*, void* session) {
    const auto [out, wanted] = self(session).output_;
    std::memcpy(out->data() + out->size() - payload - kFrameHeaderBytes, bytes, kFrameHeaderBytes);
    return out->size() < wanted ? 0 : NGHTTP2_ERR_PAUSE;
  }
};

// --- The connection ---

GrpcSession::GrpcSession(Context context)
    : context_(std::move(context)), decompressor_(context_.loop, context_.limits.message_bytes) {
  nghttp2_session_callbacks* callbacks = nullptr;
  nghttp2_option* options = nullptr;
  VESPER_CHECK(nghttp2_session_callbacks_new(&callbacks) == 0 && nghttp2_option_new(&options) == 0);
  nghttp2_session_callbacks_set_on_begin_headers_callback(callbacks, Callbacks::on_begin);
  nghttp2_session_callbacks_set_on_header_callback(callbacks, Callbacks::on_header);
  nghttp2_session_callbacks_set_on_data_chunk_recv_callback(callbacks, Callbacks::on_data);
  nghttp2_session_callbacks_set_on_frame_recv_callback(callbacks, Callbacks::on_frame);
  nghttp2_session_callbacks_set_before_frame_send_callback(callbacks, Callbacks::before_send);
  nghttp2_session_callbacks_set_on_frame_send_callback(callbacks, Callbacks::on_sent);
  nghttp2_session_callbacks_set_on_stream_close_callback(callbacks, Callbacks::on_close);
  nghttp2_session_callbacks_set_send_data_callback(callbacks, Callbacks::on_frame_header);
  nghttp2_option_set_no_closed_streams(options, 1);
  // At its own limit, which ordinary clients reach, nghttp2 queues a GOAWAY without telling us and
  // still delivers later streams. count_abandoned replaces that limit.
  nghttp2_option_set_stream_reset_rate_limit(options, UINT32_MAX, UINT32_MAX);
  // etcd's own client sends an :authority that is not a host, which these checks would refuse.
  nghttp2_option_set_no_http_messaging(options, 1);
  VESPER_CHECK(nghttp2_session_server_new2(&session_, callbacks, this, options) == 0);
  nghttp2_session_callbacks_del(callbacks);
  nghttp2_option_del(options);
  const nghttp2_settings_entry settings[] = {{NGHTTP2_SETTINGS_MAX_CONCURRENT_STREAMS, kStreams},
                                             {NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE, kWindowBytes}};
  nghttp2_submit_settings(session_, 0, settings, std::size(settings));
  nghttp2_session_set_local_window_size(session_, 0, 0, kWindowBytes);
}

GrpcSession::~GrpcSession() {
  http_.reset();
  for (const auto& [stream, call] : calls_) {
    cancel(*call);
    context_.handler.on_call_end(*call);
  }
  nghttp2_session_del(session_);  // last: the end of one call may answer another
}

bool GrpcSession::receive(std::string_view bytes) {
  const auto* const data = reinterpret_cast<const std::uint8_t*>(bytes.data());
  return nghttp2_session_mem_recv(session_, data, bytes.size()) >= 0;
}

bool GrpcSession::produce(std::size_t bytes, std::string& out) {
  run_queued();
  if (http_) http_->run();
  if (!measuring_.empty()) measure_next();
  output_ = {&out, bytes};
  while (out.size() < bytes) {
    const std::uint8_t* frame = nullptr;
    const ssize_t size = nghttp2_session_mem_send(session_, &frame);
    if (size <= 0) return size == 0;
    out += text_at(frame, static_cast<std::size_t>(size));
  }
  return true;
}

bool GrpcSession::has_more() const {
  return !measuring_.empty() || can_run_queued() || (http_ && http_->has_work()) ||
         nghttp2_session_want_write(session_) != 0;
}

bool GrpcSession::is_over() const {
  return nghttp2_session_want_read(session_) == 0 && !has_more();
}

void GrpcSession::send_goaway(std::uint32_t code) {
  if (!guard_.is_closed()) nghttp2_submit_goaway(session_, 0, guard_.close(), code, nullptr, 0);
}

void GrpcSession::count_abandoned() {
  const LoopTime now = context_.loop.now();
  abandoned_until_ = std::max(abandoned_until_, now) + kAbandonedInterval;
  if (abandoned_until_ - now > kAbandonedBurst * kAbandonedInterval)
    send_goaway(NGHTTP2_ENHANCE_YOUR_CALM);
}

void GrpcSession::go_away() {
  send_goaway(NGHTTP2_NO_ERROR);
  refuse_queued();
  context_.on_output();
}

void GrpcSession::expire() {
  if (http_) http_->expire();
  expires_at_ = kNever;
  for (const auto& [stream, call] : calls_) {
    if (call->state_ == State::kOver) continue;
    const bool is_queued = call->state_ == State::kSending &&
                           nghttp2_session_get_stream_remote_window_size(session_, stream) > 0;
    if (is_queued)
      call->stalls_at_ = std::max(call->stalls_at_, progress_at_ + context_.limits.write_time);
    const bool is_handled =
        call->stream_ ? call->stream_->keeps_deadline() : call->state_ == State::kWaiting;
    // Only its reply has the result of a write.
    const bool is_kept = is_handled || call->effect() == Effect::kPossible;
    const LoopTime ends = std::min(is_kept ? kNever : call->deadline_, call->stalls_at_);
    if (ends > context_.loop.now()) {
      expires_at_ = std::min(expires_at_, ends);
      continue;
    }
    abort(*call);
  }
}

void GrpcSession::shed(LoopTime stalled_since) {
  if (http_) http_->shed(stalled_since);
  for (const auto& [stream, call] : calls_) {
    if (!context_.budgets.has_many_replies()) return;
    const bool has_output =
        call->stream_ ? call->stalls_at_ != kNever : call->state_ == State::kSending;
    const bool is_blocked = nghttp2_session_get_stream_remote_window_size(session_, stream) <= 0 ||
                            sent_at_ <= stalled_since;
    // Only its reply has the result of a write.
    if (!has_output || !is_blocked || call->read_at_ > stalled_since ||
        call->effect() == Effect::kPossible)
      continue;
    abort(*call);
    context_.on_output();
  }
}

void GrpcSession::abort(GrpcCall& call) {
  // After CANCEL, clients would not continue their watchers.
  const bool cancels = !call.stream_ && RetryGuard::allows_reset(NGHTTP2_CANCEL, call.effect());
  cancel(call);
  if (!call.has_response_) return send_error(call, deadline_exceeded());
  call.rest_.reset();
  empty(call.bytes_, 0);
  call.unsent_.give_back();
  nghttp2_submit_rst_stream(session_, 0, call.id_,
                            cancels ? NGHTTP2_CANCEL : NGHTTP2_INTERNAL_ERROR);
}

GrpcCall* GrpcSession::find(std::int32_t stream) const {
  const auto found = calls_.find(stream);
  return found == calls_.end() ? nullptr : found->second.get();
}

void GrpcSession::enter(GrpcCall& call, State state) {
  if (call.state_ == State::kQueued) {
    queued_.erase(call.id_);
    queued_bytes_ -= call.input_.size();
  }
  if (call.state_ == State::kWaiting) --at_node_;
  if (state == State::kWaiting) ++at_node_;
  const auto waits = [](State in) { return in == State::kWaiting || in == State::kStreaming; };
  if (waits(std::exchange(call.state_, state))) --waiting_;
  if (waits(state)) ++waiting_;
  call.stalls_at_ = kNever;
  if (state == State::kQueued) call.stalls_at_ = context_.loop.now() + context_.limits.idle_time;
  if (state == State::kReceiving) call.stalls_at_ = context_.loop.now() + context_.limits.body_time;
  if (state == State::kSending) {
    call.read_at_ = context_.loop.now();
    // A client that pauses can repeat a read, but only this reply has the result of its write.
    const bool is_kept = call.effect() == Effect::kPossible && !call.rest_;
    call.stalls_at_ =
        context_.loop.now() + (is_kept ? context_.limits.idle_time : context_.limits.write_time);
  }
  expires_at_ = std::min({expires_at_, call.stalls_at_, call.deadline_});
}

void GrpcSession::cancel(GrpcCall& call) {
  if (call.state_ == State::kWaiting && call.on_cancel) call.on_cancel();
  call.effect_ = call.effect();
  free_slot(call);
  call.stream_.reset();
  enter(call, State::kOver);
}

// --- Requests ---

std::size_t GrpcSession::announced_length(std::string_view message) {
  std::size_t length = 0;
  for (const char c : message.substr(1, 4)) length = length << 8 | static_cast<unsigned char>(c);
  return length;
}

std::optional<GrpcError> GrpcSession::refusal_of(const GrpcCall& call,
                                                 std::string_view message) const {
  if (message[0] != 0 && !(message[0] == 1 && call.is_gzip_))
    return {{GrpcCode::kUnimplemented, "grpc: a compressed request needs grpc-encoding: gzip"}};
  const std::size_t length = announced_length(message);
  const std::size_t most = context_.limits.message_bytes;
  if (length <= most) return std::nullopt;
  return {{GrpcCode::kResourceExhausted,
           fmt::format("grpc: received message larger than max ({} vs. {})", length, most)}};
}

bool GrpcSession::on_open(std::int32_t stream) {
  auto call = std::make_shared<GrpcCall>(*this, stream);
  if (!call->body_.grow_to(kCallBytes) || !guard_.admit(stream)) return false;
  enter(*call, State::kReceiving);
  if (http_) http_->begin_headers();
  calls_.emplace(stream, std::move(call));
  return true;
}

void GrpcSession::on_header(GrpcCall& call, std::string_view name, std::string_view value) {
  if (http_ && !call.is_grpc_) http_->on_header(name, value);
  if (name == ":path") {
    call.method_ = value.substr(0, kMethodBytes);
  } else if (name == ":method") {
    call.is_post_ = value == "POST";
  } else if (name == "content-type") {
    call.is_grpc_ = value.starts_with("application/grpc");
  } else if (name == "origin") {
    call.has_origin_ = true;
  } else if (name == "token" || (name == "authorization" && !call.has_token_)) {
    call.has_token_ = name == "token";  // the other one may be for a proxy
    call.credentials_.authorization = value.substr(0, kAuthorizationBytes);
  } else if (name == "grpc-encoding") {
    call.is_gzip_ = value == "gzip";
  } else if (name == "hasleader") {
    call.needs_leader_ = value == "true";
  } else if (name == "grpc-timeout") {
    // Not the loop's time: the round may have begun long before the client sent this.
    if (const auto time = parse_grpc_timeout(value))
      call.deadline_ = context_.loop.read_clock() + *time;
    expires_at_ = std::min(expires_at_, call.deadline_);
  }
}

// The host is not checked: etcd's clients name one endpoint to all, and browsers use HTTP/2 only
// with TLS.
void GrpcSession::on_headers_end(GrpcCall& call) {
  call.credentials_ = context_.identify(call.credentials_.authorization);
  if (call.client_ != context_.client) {
    call.body_.move_to(context_.client->bodies);
    call.unsent_.move_to(context_.client->replies);
    call.client_ = context_.client;
  }
  if (call.has_origin_) {
    send_error(call, {GrpcCode::kPermissionDenied, "a web page sent this request"}, "403");
  } else if (!call.is_post_ || !call.is_grpc_) {
    send_error(call, {GrpcCode::kInvalidArgument, "HTTP/2 is only for gRPC: use HTTP/1.1"}, "415");
  } else if (!context_.handler.has_method(call.method_)) {
    send_error(call, {GrpcCode::kUnimplemented, "unknown method " + call.method_});
  } else {
    run_or_queue(call);
  }
}

void GrpcSession::on_data(GrpcCall& call, std::string_view bytes) {
  if (call.state_ == State::kQueued) return feed_queued(call, bytes);
  if (call.stream_) return feed_stream(call, bytes);
  if (!call.body_.grow_to(kCallBytes + call.bytes_.size() + bytes.size())) {
    return send_error(call, too_many_requests());
  }
  call.bytes_ += bytes;
  if (call.bytes_.size() < GrpcCall::kPrefixBytes) return;
  if (const auto refusal = refusal_of(call, call.bytes_)) return send_error(call, *refusal);
  if (call.request().size() > announced_length(call.bytes_)) send_error(call, not_one_message());
}

void GrpcSession::on_input_end(GrpcCall& call) {
  call.has_all_input_ = true;
  if (call.stream_) {
    if (call.input_.empty()) return call.stream_->on_requests_end();
    return call.stream_->finish(
        GrpcError{GrpcCode::kInternal, "grpc: the stream ended in the middle of a message"});
  }
  if (call.state_ == State::kReceiving) on_request_end(call);
}

void GrpcSession::on_request_end(GrpcCall& call) {
  if (call.bytes_.size() < GrpcCall::kPrefixBytes ||
      call.request().size() != announced_length(call.bytes_)) {
    return send_error(call, not_one_message());
  }
  context_.handler.on_grpc_received(call.bytes_.size());
  if (call.bytes_[0] != 0) {
    std::string plain(GrpcCall::kPrefixBytes, '\0');
    if (const auto error = decompressor_.unpack(call.request(), call.body_, plain))
      return send_error(call, *error);
    call.bytes_ = std::move(plain);
  }
  enter(call, State::kWaiting);
  context_.handler.on_call(calls_.at(call.id_));
  if (call.state_ == State::kWaiting) empty(call.bytes_, kCallBytes);
}

// --- Replies ---

void GrpcSession::send_error(GrpcCall& call, const GrpcError& error, std::string_view status) {
  enter(call, State::kOver);
  call.rest_.reset();
  empty(call.bytes_, 0);
  send_status(call, error, status);
  context_.on_output();
}

// Every status leaves through here.
void GrpcSession::send_status(GrpcCall& call, const std::optional<GrpcError>& error,
                              std::string_view status) {
  const GrpcError told = error ? RetryGuard::status_for(*error, call.effect(), call.method_)
                               : GrpcError{GrpcCode::kOk, {}};
  call.code_ = told.code;
  const std::string code = std::to_string(static_cast<int>(told.code));
  const std::string message = percent_encoded(told.message);
  const std::array all{header(":status", status), header("content-type", "application/grpc"),
                       error ? header("grpc-status", code, false) : header("grpc-status", "0"),
                       header("grpc-message", message, false)};
  constexpr std::size_t kHeaders = 2;  // the others are trailers
  if (!std::exchange(call.has_response_, true)) {
    if (RetryGuard::allows_trailers_only(call.effect())) {
      nghttp2_submit_response(session_, call.id_, all.data(), all.size(), nullptr);
      return;
    }
    nghttp2_submit_headers(session_, 0, call.id_, nullptr, all.data(), kHeaders, nullptr);
  }
  nghttp2_submit_trailer(session_, call.id_, &all[kHeaders], error ? 2 : 1);
}

// Counts the reply's memory. False: there is no room, and the call is over.
bool GrpcSession::hold_reply(GrpcCall& call) {
  // Room for what a frame leaves over is reserved at the start, so that it does not fail half way.
  const std::size_t part = std::max(call.bytes_.size(), call.rest_ ? 2 * kCallBytes : 0);
  if (call.unsent_.resize(part + (call.rest_ ? call.rest_->memory() : 0))) return true;
  // Not "too many requests": a write has taken effect.
  if (call.state_ != State::kSending) send_error(call, timed_out());
  return false;
}

void GrpcSession::measure_next() {
  GrpcCall* const call = find(measuring_.front());
  measuring_.pop_front();
  if (call != nullptr && call->stream_) nghttp2_session_resume_data(session_, call->id_);
  if (call == nullptr || call->state_ != State::kMeasuring) return;
  if (call->rest_->is_lost()) return send_error(*call, timed_out());
  const bool is_measured = call->rest_->measure();
  if (!hold_reply(*call)) return;
  if (!is_measured) return measuring_.push_back(call->id_);
  const std::size_t size = call->rest_->left();
  if (size <= kReplyBytes) return begin_reply(*call, size, {});
  send_error(*call, {GrpcCode::kResourceExhausted,
                     fmt::format("grpc: trying to send message larger than max ({} vs. {})", size,
                                 kReplyBytes)});
}

void GrpcSession::begin_reply(GrpcCall& call, std::size_t size, std::string_view start) {
  call.bytes_.clear();
  append_grpc_prefix(size, call.bytes_);
  call.bytes_ += start;
  if (!hold_reply(call)) return;
  enter(call, State::kSending);
  send_headers(call);
}

void GrpcSession::send_headers(GrpcCall& call) {
  call.has_response_ = true;
  const std::array headers{header(":status", "200"), header("content-type", "application/grpc")};
  const nghttp2_data_provider provider{.source = {}, .read_callback = Callbacks::on_read};
  nghttp2_submit_response(session_, call.id_, headers.data(), headers.size(), &provider);
  context_.on_output();
}

// A call makes only what its window takes, so one that stalls keeps no buffer. Nullopt: the stream
// must be reset.
std::optional<std::size_t> GrpcSession::take_part(GrpcCall& call, std::size_t most,
                                                  std::string& out) {
  const std::size_t start = out.size();
  const std::size_t ready = out.append(call.bytes_, call.sent_, most).size() - start;
  call.sent_ += ready;
  if (call.stream_) {
    if (ready < most) call.stream_->write(most - ready, out);
    if (call.stream_->is_broken()) return std::nullopt;
    if (out.size() == start && call.stream_->has_output()) measuring_.push_back(call.id_);
  } else if (!write_rest(call, most - ready, out)) {
    return std::nullopt;
  }
  const std::size_t size = std::min(most, out.size() - start);
  call.bytes_.append(out, start + size);
  out.resize(start + size);
  sent_at_ = context_.loop.now();
  if (call.sent_ >= call.bytes_.size() / 2) {
    call.bytes_.erase(0, std::exchange(call.sent_, 0));
    if (call.bytes_.capacity() > kCallBytes) call.bytes_.shrink_to_fit();
  }
  if (!call.stream_) return hold_reply(call) ? std::optional(size) : std::nullopt;
  call.stalls_at_ = kNever;
  if (!call.bytes_.empty() || call.stream_->has_output()) await_reader(call);
  return call.unsent_.resize(call.bytes_.size()) ? std::optional(size) : std::nullopt;
}

bool GrpcSession::write_rest(GrpcCall& call, std::size_t bytes, std::string& out) {
  if (call.state_ != State::kSending || (call.rest_ && call.rest_->is_lost())) return false;
  if (!call.rest_ || bytes == 0) return true;
  if ((call.taken_ += bytes) >= kPartBytes) {
    call.taken_ = 0;
    enter(call, State::kSending);  // the client reads on
    progress_at_ = context_.loop.now();
  }
  call.rest_->write(bytes, out);
  if (call.rest_->left() == 0) call.rest_.reset();
  return true;
}

// --- Slots ---

// A connection has a limited number of slots, and further calls
// wait for one, so that a burst does not use up the client's share of requests. Long-lived streams
// give their slot back: otherwise the call that they wait for could never begin.
//
// HTTP/2's limit on streams cannot do this: it counts all streams alike, and gRPC's C library does
// not begin its queued calls when that limit rises.
void GrpcSession::run_or_queue(GrpcCall& call) {
  if (queued_.empty() && slots_ < kCallSlots) return run(call);
  enter(call, State::kQueued);
  queued_.insert(call.id_);
}

void GrpcSession::run(GrpcCall& call) {
  call.has_slot_ = true;
  ++slots_;
  if (auto stream = context_.handler.open_stream(call)) begin_stream(call, std::move(stream));
}

void GrpcSession::free_slot(GrpcCall& call) {
  if (std::exchange(call.has_slot_, false)) --slots_;
}

void GrpcSession::feed_queued(GrpcCall& call, std::string_view bytes) {
  if (!call.body_.grow_to(kCallBytes + call.input_.size() + bytes.size())) {
    return send_error(call, too_many_requests());
  }
  call.input_ += bytes;
  queued_bytes_ += bytes.size();
}

bool GrpcSession::can_run_queued() const {
  return !queued_.empty() && slots_ < kCallSlots;
}

void GrpcSession::run_queued() {
  for (int i = 0; i < kQueuedCallsARound && can_run_queued(); ++i) {
    GrpcCall& call = *calls_.at(*queued_.begin());
    enter(call, State::kReceiving);
    const std::string input = std::exchange(call.input_, {});
    run(call);
    on_data(call, input);
    if (call.has_all_input_) on_input_end(call);
  }
}

// Clients send them to another node.
void GrpcSession::refuse_queued() {
  while (!queued_.empty()) {
    GrpcCall& call = *calls_.at(*queued_.begin());
    cancel(call);
    nghttp2_submit_rst_stream(session_, 0, call.id_, NGHTTP2_REFUSED_STREAM);
  }
}

bool GrpcSession::wants_input() const {
  return queued_bytes_ < kQueuedRequestBytes || at_node_ == 0;
}

// --- Streams ---

void GrpcSession::begin_stream(GrpcCall& call, std::shared_ptr<ServerStream> stream) {
  call.stream_ = std::move(stream);
  enter(call, State::kStreaming);
  const auto on_long_lived = [this, &call] {
    free_slot(call);
    if (can_run_queued()) context_.on_output();
  };
  call.stream_->begin(
      ServerStream::Framing::kGrpc, context_.budgets, context_.client,
      [this, &call] { on_stream_output(call); }, on_long_lived);
}

void GrpcSession::on_stream_output(GrpcCall& call) {
  if (!call.has_response_ && call.stream_->error()) return send_error(call, *call.stream_->error());
  await_reader(call);
  if (!call.has_response_) return send_headers(call);
  nghttp2_session_resume_data(session_, call.id_);
  context_.on_output();
}

// A client may pause for minutes, but not for ever.
void GrpcSession::await_reader(GrpcCall& call) {
  const HttpLimits& limits = context_.limits;
  call.read_at_ = context_.loop.now();
  const bool is_dispensable = call.stream_->is_finished() && call.effect() == Effect::kNone;
  call.stalls_at_ = context_.loop.now() + (is_dispensable ? limits.write_time : limits.idle_time);
  expires_at_ = std::min(expires_at_, call.stalls_at_);
}

void GrpcSession::feed_stream(GrpcCall& call, std::string_view bytes) {
  ServerStream& stream = *call.stream_;
  if (stream.is_finished()) return;
  std::string_view rest = call.input_ += bytes;
  while (!stream.is_finished() && rest.size() >= GrpcCall::kPrefixBytes) {
    if (auto refusal = refusal_of(call, rest)) return stream.finish(std::move(refusal));
    const std::size_t length = announced_length(rest);
    if (rest.size() < GrpcCall::kPrefixBytes + length) break;
    pass_to_stream(call, rest.substr(0, GrpcCall::kPrefixBytes + length));
    rest.remove_prefix(GrpcCall::kPrefixBytes + length);
  }
  if (call.input_.erase(0, call.input_.size() - rest.size()).empty())
    empty(call.input_, kCallBytes);
  if (!call.body_.resize(kCallBytes + call.input_.capacity())) stream.finish(too_many_requests());
}

void GrpcSession::pass_to_stream(GrpcCall& call, std::string_view message) {
  context_.handler.on_grpc_received(message.size());
  const std::string_view content = message.substr(GrpcCall::kPrefixBytes);
  if (message[0] == 0) return call.stream_->on_request(content);
  Budget::Share share(context_.budgets.client_bodies, call.client_->bodies);
  std::string plain;
  const auto error = decompressor_.unpack(content, share, plain);
  error ? call.stream_->finish(error) : call.stream_->on_request(plain);
}

}  // namespace vesper::net
