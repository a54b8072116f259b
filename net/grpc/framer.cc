#include "net/grpc/framer.h"

#include <fmt/format.h>
#include <nghttp2/nghttp2.h>

#include <algorithm>
#include <array>
#include <cstring>

namespace vesper::net {

namespace {

// The limit on concurrent HTTP/2 streams in one connection. The memory budget admits fewer
// long-lived streams than this, so some streams always remain for unary calls.
constexpr std::uint32_t kStreams = 64 * 1024;
// The HTTP/2 flow-control window is so large that a long request never waits for it. The window
// need not limit the memory of requests, because HttpBudgets does.
constexpr std::int32_t kWindowBytes = 4 * 1024 * 1024;
constexpr std::size_t kFrameHeaderBytes = 9;
// A rate limit on calls that the client resets before they are answered: a burst of
// kAbandonedBurst, plus one call per kAbandonedInterval. A connection that exceeds the limit gets
// GOAWAY.
constexpr int kAbandonedBurst = 10'000;
constexpr std::chrono::milliseconds kAbandonedInterval{1};
// The payload of the PING that measures the round trip after announce_goaway().
constexpr std::array<std::uint8_t, 8> kPingBeforeGoaway{'g', 'o', 'a', 'w', 'a', 'y'};

std::string_view text_at(const std::uint8_t* data, std::size_t size) {
  return {reinterpret_cast<const char*>(data), size};
}

// nghttp2 never copies `name`, and copies `value` only if `is_constant` is false. It writes to
// neither, so the const_cast is safe.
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

// The two headers of a reply, and then its trailers. The last trailer is sent only with a cause.
struct StatusFields {
  StatusFields(const GrpcError& status, std::string_view why, std::string_view http_status = "200")
      : code(std::to_string(static_cast<int>(status.code))),
        message(percent_encoded(status.message)),
        cause(percent_encoded(why)),
        all{header(":status", http_status), header("content-type", "application/grpc"),
            code == "0" ? header("grpc-status", "0") : header("grpc-status", code, false),
            header("grpc-message", message, false), header("vesper-cause", cause, false)} {}

  std::size_t count() const { return all.size() - (cause.empty() ? 1 : 0); }

  static constexpr std::size_t kHeaders = 2;
  const std::string code;
  const std::string message;
  const std::string cause;
  const std::array<nghttp2_nv, 5> all;
};

}  // namespace

// --- From nghttp2 ---

struct GrpcFramer::Callbacks {
  static GrpcFramer& self(void* framer) { return *static_cast<GrpcFramer*>(framer); }
  static Listener& listener(void* framer) { return self(framer).listener_; }
  static bool opens(const nghttp2_frame* frame) {
    return frame->hd.type == NGHTTP2_HEADERS && frame->headers.cat == NGHTTP2_HCAT_REQUEST;
  }
  static bool ends(const nghttp2_frame* frame) {
    const bool may_end = frame->hd.type == NGHTTP2_HEADERS || frame->hd.type == NGHTTP2_DATA;
    return may_end && (frame->hd.flags & NGHTTP2_FLAG_END_STREAM) != 0;
  }
  static bool announces_goaway(const nghttp2_frame* frame) {
    return frame->hd.type == NGHTTP2_GOAWAY && frame->goaway.last_stream_id == INT32_MAX;
  }
  static bool confirms_announcement(const nghttp2_frame* frame) {
    return frame->hd.type == NGHTTP2_PING && (frame->hd.flags & NGHTTP2_FLAG_ACK) != 0 &&
           std::ranges::equal(frame->ping.opaque_data, kPingBeforeGoaway);
  }

  static int on_begin(nghttp2_session*, const nghttp2_frame* frame, void* framer) {
    if (!opens(frame) || listener(framer).on_open(frame->hd.stream_id)) return 0;
    self(framer).refuse(frame->hd.stream_id);
    return NGHTTP2_ERR_TEMPORAL_CALLBACK_FAILURE;
  }
  static int on_header(nghttp2_session*, const nghttp2_frame* frame, const std::uint8_t* name,
                       std::size_t name_size, const std::uint8_t* value, std::size_t value_size,
                       std::uint8_t /*flags*/, void* framer) {
    const Id id = frame->hd.stream_id;
    if (opens(frame))
      listener(framer).on_header(id, text_at(name, name_size), text_at(value, value_size));
    return 0;
  }
  static int on_data(nghttp2_session*, std::uint8_t /*flags*/, Id id, const std::uint8_t* data,
                     std::size_t size, void* framer) {
    listener(framer).on_data(id, text_at(data, size));
    return 0;
  }
  static int on_frame(nghttp2_session*, const nghttp2_frame* frame, void* framer) {
    if (opens(frame)) listener(framer).on_headers_end(frame->hd.stream_id);
    if (ends(frame)) listener(framer).on_input_end(frame->hd.stream_id);
    if (confirms_announcement(frame)) self(framer).go_away();
    return 0;
  }
  // Checks each outgoing frame with RetryGuard, because nghttp2 also generates frames by itself. A
  // forbidden frame ends the connection instead of being sent.
  static int before_send(nghttp2_session*, const nghttp2_frame* frame, void* framer) {
    bool is_allowed = true;
    if (frame->hd.type == NGHTTP2_GOAWAY && !announces_goaway(frame)) {
      self(framer).guard_.close();
      is_allowed = self(framer).guard_.allows_goaway(frame->goaway.last_stream_id);
    } else if (frame->hd.type == NGHTTP2_RST_STREAM) {
      const Effect effect = listener(framer).effect_of(frame->hd.stream_id);
      is_allowed = RetryGuard::allows_reset(frame->rst_stream.error_code, effect);
    } else if (frame->hd.type == NGHTTP2_HEADERS) {
      listener(framer).on_answered(frame->hd.stream_id);
    }
    return is_allowed ? 0 : NGHTTP2_ERR_CALLBACK_FAILURE;
  }
  // If the response ends before the request does, a reset tells the client to stop sending (RFC
  // 9113 section 8.1).
  static int on_sent(nghttp2_session* h2, const nghttp2_frame* frame, void* /*framer*/) {
    if (ends(frame) && nghttp2_session_get_stream_remote_close(h2, frame->hd.stream_id) == 0) {
      nghttp2_submit_rst_stream(h2, 0, frame->hd.stream_id, NGHTTP2_NO_ERROR);
    }
    // nghttp2 sends a PING ahead of all other frames, so this PING is not submitted any earlier.
    if (announces_goaway(frame)) nghttp2_submit_ping(h2, 0, kPingBeforeGoaway.data());
    return 0;
  }
  static int on_close(nghttp2_session*, Id id, std::uint32_t /*code*/, void* framer) {
    if (listener(framer).on_close(id)) self(framer).count_abandoned();
    return 0;
  }
  // Writes a DATA frame's payload straight into the output, leaving room for the frame's header.
  // Unless the payload is empty, nghttp2 calls on_frame_header() next, which fills in the header.
  static ssize_t on_read(nghttp2_session*, Id id, std::uint8_t* /*to*/, std::size_t most,
                         std::uint32_t* flags, nghttp2_data_source*, void* framer) {
    const io::Output out = *self(framer).output_.to;
    const std::size_t frame = out.size();
    self(framer).output_.frame = out.text().size();
    out.text().append(kFrameHeaderBytes, '\0');
    const Flow flow = listener(framer).take_part(id, most, out);
    const std::size_t payload = out.size() - frame - kFrameHeaderBytes;
    if (payload == 0 || flow == Flow::kBroken) {
      std::string dropped;
      out.cut(frame, dropped);
    }
    if (flow == Flow::kBroken) return NGHTTP2_ERR_TEMPORAL_CALLBACK_FAILURE;
    if (flow == Flow::kWaits) return NGHTTP2_ERR_DEFERRED;
    if (flow == Flow::kEnded) *flags = NGHTTP2_DATA_FLAG_EOF | NGHTTP2_DATA_FLAG_NO_END_STREAM;
    if (payload > 0) *flags |= NGHTTP2_DATA_FLAG_NO_COPY;
    return static_cast<ssize_t>(payload);
  }
  static int on_frame_header(nghttp2_session*, nghttp2_frame*, const std::uint8_t* bytes,
                             std::size_t /*payload*/, nghttp2_data_source*, void* framer) {
    const auto [out, wanted, frame] = self(framer).output_;
    std::memcpy(out->text().data() + frame, bytes, kFrameHeaderBytes);
    return out->size() < wanted ? 0 : NGHTTP2_ERR_PAUSE;
  }
};

// --- The connection ---

GrpcFramer::GrpcFramer(const Reactor& loop, Listener& listener) : loop_(loop), listener_(listener) {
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
  // Disables nghttp2's rate limit on stream resets; count_abandoned() replaces it. Even ordinary
  // clients reach nghttp2's limit. nghttp2 then silently queues a GOAWAY, but still passes the
  // streams that arrive later to the callbacks.
  nghttp2_option_set_stream_reset_rate_limit(options, UINT32_MAX, UINT32_MAX);
  // Disables nghttp2's HTTP checks, because etcd's client sends an :authority that is not a host.
  nghttp2_option_set_no_http_messaging(options, 1);
  VESPER_CHECK(nghttp2_session_server_new2(&session_, callbacks, this, options) == 0);
  nghttp2_session_callbacks_del(callbacks);
  nghttp2_option_del(options);
  const nghttp2_settings_entry settings[] = {{NGHTTP2_SETTINGS_MAX_CONCURRENT_STREAMS, kStreams},
                                             {NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE, kWindowBytes}};
  nghttp2_submit_settings(session_, 0, settings, std::size(settings));
  nghttp2_session_set_local_window_size(session_, 0, 0, kWindowBytes);
}

GrpcFramer::~GrpcFramer() {
  nghttp2_session_del(session_);
}

bool GrpcFramer::receive(std::string_view bytes) {
  const auto* const data = reinterpret_cast<const std::uint8_t*>(bytes.data());
  return nghttp2_session_mem_recv(session_, data, bytes.size()) >= 0;
}

bool GrpcFramer::produce(std::size_t bytes, io::Output out) {
  output_ = {&out, bytes};
  while (out.size() < bytes) {
    const std::uint8_t* frame = nullptr;
    const ssize_t size = nghttp2_session_mem_send(session_, &frame);
    if (size <= 0) return size == 0;
    out.text() += text_at(frame, static_cast<std::size_t>(size));
  }
  return true;
}

bool GrpcFramer::wants_input() const {
  return nghttp2_session_want_read(session_) != 0;
}

bool GrpcFramer::has_output() const {
  return nghttp2_session_want_write(session_) != 0;
}

void GrpcFramer::send_goaway(std::uint32_t code) {
  if (!guard_.is_closed()) nghttp2_submit_goaway(session_, 0, guard_.close(), code, nullptr, 0);
}

void GrpcFramer::count_abandoned() {
  const LoopTime now = loop_.now();
  abandoned_until_ = std::max(abandoned_until_, now) + kAbandonedInterval;
  if (abandoned_until_ - now > kAbandonedBurst * kAbandonedInterval)
    send_goaway(NGHTTP2_ENHANCE_YOUR_CALM);
}

void GrpcFramer::go_away() {
  send_goaway(NGHTTP2_NO_ERROR);
}

void GrpcFramer::announce_goaway() {
  if (!guard_.is_closed() && !std::exchange(has_announced_goaway_, true))
    nghttp2_submit_shutdown_notice(session_);
}

void GrpcFramer::ping() {
  nghttp2_submit_ping(session_, 0, nullptr);
}

// --- Streams ---

bool GrpcFramer::has_window(Id id) const {
  return nghttp2_session_get_stream_remote_window_size(session_, id) > 0;
}

void GrpcFramer::begin_reply(Id id) {
  const std::array headers{header(":status", "200"), header("content-type", "application/grpc")};
  const nghttp2_data_provider provider{.source = {}, .read_callback = Callbacks::on_read};
  nghttp2_submit_response(session_, id, headers.data(), headers.size(), &provider);
}

void GrpcFramer::resume(Id id) {
  nghttp2_session_resume_data(session_, id);
}

void GrpcFramer::send_trailers(Id id, const GrpcError& status, std::string_view cause) {
  const StatusFields fields(status, cause);
  nghttp2_submit_trailer(
      session_, id, &fields.all[StatusFields::kHeaders],
      status.code == GrpcCode::kOk ? 1 : fields.count() - StatusFields::kHeaders);
}

void GrpcFramer::send_only_status(Id id, const GrpcError& status, std::string_view cause,
                                  Effect effect, std::string_view http_status) {
  const StatusFields fields(status, cause, http_status);
  if (RetryGuard::allows_trailers_only(effect)) {
    nghttp2_submit_response(session_, id, fields.all.data(), fields.count(), nullptr);
    return;
  }
  nghttp2_submit_headers(session_, 0, id, nullptr, fields.all.data(), StatusFields::kHeaders,
                         nullptr);
  send_trailers(id, status, cause);
}

void GrpcFramer::refuse(Id id) {
  nghttp2_submit_rst_stream(session_, 0, id, NGHTTP2_REFUSED_STREAM);
}

void GrpcFramer::cancel(Id id, Effect effect) {
  if (!RetryGuard::allows_reset(NGHTTP2_CANCEL, effect)) return fail(id);
  nghttp2_submit_rst_stream(session_, 0, id, NGHTTP2_CANCEL);
}

void GrpcFramer::fail(Id id) {
  nghttp2_submit_rst_stream(session_, 0, id, NGHTTP2_INTERNAL_ERROR);
}

}  // namespace vesper::net
