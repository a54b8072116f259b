#include "tests/net/transport/model_clients.h"

#include <fmt/format.h>

namespace vesper::transport_test {

namespace {

constexpr net::HttpLimits kLimits{.write_time = kWriteTime};
constexpr const char* kWholeReplies = "replies arrive whole and in order";
constexpr const char* kStaysConnected = "a healthy client keeps its connection";

// Whether the server may have seen a stall of at least `limit`. `stalled` counts only the time in
// Run::wait(). The margin of 4 s covers the time that the seed's other steps take.
bool may_exceed(LoopTime::duration stalled, std::chrono::milliseconds limit) {
  return stalled + 4s >= limit;
}

bool clientv3_repeats(const Method& method, const RpcError& status) {
  if (status.code == Code::kUnavailable) return !method.writes || &method == &kGrant;
  return status.code == Code::kCancelled || status.code == Code::kDeadlineExceeded ||
         status.message.ends_with("invalid auth token") ||
         status.message.ends_with("user name is empty") ||
         status.message.ends_with("revision of auth store is old");
}

std::string_view view_of(const std::uint8_t* bytes, std::size_t size) {
  return {reinterpret_cast<const char*>(bytes), size};
}

std::uint8_t* bytes_of(std::string_view text) {
  return reinterpret_cast<std::uint8_t*>(const_cast<char*>(text.data()));
}

}  // namespace

bool ModelClient::exchange() {
  if (!is_open()) return false;
  produce();
  std::size_t taken = 0;
  const bool has_sent =
      stall_ != Stall::kWriting && channel_.send({output_}, taken).value_or(0) > 0;
  output_.erase(0, taken);
  if (output_.empty() && channel_.held() == 0 && std::exchange(ends_output_, false))
    channel_.end_output();
  if (stall_ == Stall::kReading) return has_sent;
  const bool had_input = channel_.has_input();
  std::array<char, 32 * 1024> scratch;
  std::string input;
  const bool goes_on = channel_.receive(scratch, input);
  if (!input.empty()) on_input(input);
  if (!goes_on) on_server_closed();
  return has_sent || had_input;
}

void ModelClient::on_time_passed(LoopTime::duration time) {
  if (stall_ != Stall::kNone) stalled_ += time;
  if (stall_ == Stall::kReading || stall_ == Stall::kWriting) socket_stalled_ += time;
}

bool ModelClient::may_be_dropped() const {
  return trial_.has_small_budgets || may_exceed(socket_stalled_, kLimits.write_time);
}

// --- HTTP/1.1 ---

Http1Client::Http1Client(Trial& trial, net::Channel channel, Call& call)
    : ModelClient(trial, std::move(channel)), call_(call) {
  output_ = "POST /v3/kv/range HTTP/1.1\r\nHost: node\r\n";
  ends_output_ = trial.one_in(2);
  if (!ends_output_) output_ += "Connection: close\r\n";
  for (const auto& [name, value] : trial.metadata_of(call_, "Grpc-Metadata-"))
    output_ += name + ": " + value + "\r\n";
  output_ += "Content-Length: " + std::to_string(call_.request.size()) + "\r\n\r\n" + call_.request;
}

void Http1Client::on_server_closed() {
  const bool is_whole =
      call_.replies.size() == 1 && input_.starts_with("HTTP/1.1 200 ") &&
      input_.ends_with(std::to_string(call_.replies[0].size()) + "\r\n\r\n" + call_.replies[0]);
  require(is_whole || may_be_dropped(), kWholeReplies);
  call_.is_answered = is_whole;
  if (is_whole) count(Event::kHttp1);
  leave();
}

void Http1Client::leave() {
  call_.has_ended = true;
  channel_.close();
}

OpenBodyClient::OpenBodyClient(Trial& trial, net::Channel channel, std::size_t messages)
    : ModelClient(trial, std::move(channel)), messages_(messages) {
  output_ = fmt::format(
      "POST {} HTTP/1.1\r\nHost: node\r\nConnection: close\r\nTransfer-Encoding: chunked\r\n\r\n",
      kOpenBodyPath);
  // With this length of a message, only the long read of an I/O thread has over 1,024 of them.
  std::string body;
  for (std::size_t i = 0; i < messages; ++i) body += fmt::format("{{\"number\":{:<12}}}\n", i);
  for (std::string_view rest = body; !rest.empty();) {
    const std::string_view chunk = rest.substr(0, trial.pick<std::size_t>({7, 5000, 200'000}));
    output_ += fmt::format("{:x}\r\n{}\r\n", chunk.size(), chunk);
    rest.remove_prefix(chunk.size());
  }
  output_ += "0\r\n\r\n";
}

void OpenBodyClient::on_server_closed() {
  std::size_t replies = 0;
  for (auto at = input_.find(kOpenBodyReply); at != std::string::npos;
       at = input_.find(kOpenBodyReply, at + 1))
    ++replies;
  require(replies == messages_ && input_.ends_with("0\r\n\r\n"),
          "an open body gets a reply to each message");
  count(Event::kOpenBody);
  leave();
}

// --- gRPC: the connection ---

struct GrpcClient::Callbacks {
  static GrpcClient& self(void* client) { return *static_cast<GrpcClient*>(client); }

  static ssize_t on_read(nghttp2_session*, std::int32_t id, std::uint8_t* to, std::size_t most,
                         std::uint32_t* flags, nghttp2_data_source*, void* client) {
    Stream* const stream = self(client).find(id);
    if (stream == nullptr || stream->output.empty()) return NGHTTP2_ERR_DEFERRED;
    if (self(client).trial_.one_in(8))
      most = 1 + self(client).trial_.random.below(std::min(most, stream->output.size()));
    const std::size_t size = stream->output.copy(reinterpret_cast<char*>(to), most);
    if (stream->output.erase(0, size).empty() && stream->call.method != &kWatch)
      *flags = NGHTTP2_DATA_FLAG_EOF;
    return static_cast<ssize_t>(size);
  }
  static int on_header(nghttp2_session*, const nghttp2_frame* frame, const std::uint8_t* name,
                       std::size_t name_size, const std::uint8_t* value, std::size_t value_size,
                       std::uint8_t /*flags*/, void* client) {
    Stream* const stream = self(client).find(frame->hd.stream_id);
    if (stream == nullptr) return 0;
    const std::string text(view_of(value, value_size));
    if (view_of(name, name_size) == "grpc-status")
      stream->status = RpcError{static_cast<Code>(std::stoi(text))};
    if (view_of(name, name_size) == "grpc-message") stream->status.value().message = text;
    return 0;
  }
  static int on_data(nghttp2_session*, std::uint8_t /*flags*/, std::int32_t id,
                     const std::uint8_t* data, std::size_t size, void* client) {
    self(client).unacknowledged_.emplace_back(id, size);
    if (Stream* const stream = self(client).find(id))
      self(client).on_data(*stream, view_of(data, size));
    return 0;
  }
  static int on_frame(nghttp2_session*, const nghttp2_frame* frame, void* client) {
    if (frame->hd.type == NGHTTP2_GOAWAY) self(client).on_goaway(frame->goaway);
    Stream* const stream = self(client).find(frame->hd.stream_id);
    if (stream == nullptr) return 0;
    if (frame->hd.type == NGHTTP2_RST_STREAM) {
      self(client).on_reset(*stream, frame->rst_stream.error_code);
    } else if ((frame->hd.flags & NGHTTP2_FLAG_END_STREAM) != 0) {
      self(client).on_status(*stream);
    } else {
      stream->has_headers |= frame->hd.type == NGHTTP2_HEADERS;
      return 0;
    }
    self(client).end(frame->hd.stream_id);
    return 0;
  }
};

GrpcClient::GrpcClient(Trial& trial, net::Channel channel)
    : ModelClient(trial, std::move(channel)) {
  nghttp2_session_callbacks* callbacks = nullptr;
  nghttp2_option* options = nullptr;
  VESPER_CHECK(nghttp2_session_callbacks_new(&callbacks) == 0 && nghttp2_option_new(&options) == 0);
  nghttp2_session_callbacks_set_on_header_callback(callbacks, Callbacks::on_header);
  nghttp2_session_callbacks_set_on_data_chunk_recv_callback(callbacks, Callbacks::on_data);
  nghttp2_session_callbacks_set_on_frame_recv_callback(callbacks, Callbacks::on_frame);
  nghttp2_option_set_no_auto_window_update(options, 1);
  VESPER_CHECK(nghttp2_session_client_new2(&session_, callbacks, this, options) == 0);
  nghttp2_session_callbacks_del(callbacks);
  nghttp2_option_del(options);
  const nghttp2_settings_entry window{NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE,
                                      static_cast<std::uint32_t>(trial.window)};
  nghttp2_submit_settings(session_, 0, &window, 1);
  if (trial.window > NGHTTP2_INITIAL_CONNECTION_WINDOW_SIZE)
    nghttp2_session_set_local_window_size(session_, 0, 0, static_cast<std::int32_t>(trial.window));
}

void GrpcClient::produce() {
  if (stall_ != Stall::kWindows) {
    for (const auto& [id, size] : unacknowledged_) nghttp2_session_consume(session_, id, size);
    unacknowledged_.clear();
  }
  const std::uint8_t* frame = nullptr;
  while (const ssize_t size = nghttp2_session_mem_send(session_, &frame)) {
    VESPER_CHECK(size > 0);
    output_ += view_of(frame, static_cast<std::size_t>(size));
  }
}

void GrpcClient::on_input(const std::string& bytes) {
  require(nghttp2_session_mem_recv(session_, bytes_of(bytes), bytes.size()) >= 0,
          "the server speaks HTTP/2");
}

void GrpcClient::on_goaway(const nghttp2_goaway& frame) {
  has_goaway_ = true;
  while (!streams_.empty() && streams_.rbegin()->first > frame.last_stream_id) {
    repeat(streams_.rbegin()->second.call);
    end(streams_.rbegin()->first);
  }
  if (frame.error_code == NGHTTP2_NO_ERROR) {
    require(trial_.is_draining || trial_.is_sick || trial_.clock - began_ >= kLimits.idle_time,
            kStaysConnected);
    return count(Event::kGoAway);
  }
  require(resets_ > kAllowedResets, "ordinary cancelling does not end a connection");
  count(Event::kFlood);
}

// When the connection closes, a real client makes up a status for each open call. That status does
// not come from the server, so the checks of on_status() do not apply.
void GrpcClient::on_server_closed() {
  if (!has_goaway_ || !streams_.empty()) {
    require(may_be_dropped(), kStaysConnected);
    count(Event::kBreak);
  }
  leave();
}

void GrpcClient::leave() {
  while (!streams_.empty()) end(streams_.begin()->first);
  channel_.close();
}

// --- gRPC: calls ---

GrpcClient::Stream* GrpcClient::find(std::int32_t id) {
  const auto found = streams_.find(id);
  return found == streams_.end() ? nullptr : &found->second;
}

std::int32_t GrpcClient::submit(const Method& method, const Headers& metadata) {
  const auto field = [](std::string_view name, std::string_view value) {
    return nghttp2_nv{bytes_of(name), bytes_of(value), name.size(), value.size(), 0};
  };
  // The model repeats calls as etcd's Go client does, so it sends that client's header.
  std::vector fields{field(":method", "POST"), field(":path", method.path),
                     field("content-type", "application/grpc"), field("client-api-version", "3.5")};
  for (const auto& [name, value] : metadata) fields.push_back(field(name, value));
  const nghttp2_data_provider body{.source = {}, .read_callback = Callbacks::on_read};
  return nghttp2_submit_request(session_, nullptr, fields.data(), fields.size(), &body, nullptr);
}

std::int32_t GrpcClient::begin(Call& call) {
  const std::int32_t id = submit(*call.method, trial_.metadata_of(call, ""));
  std::string prefix;
  net::append_grpc_prefix(call.request.size(), prefix);
  streams_.emplace(id, Stream{call, stalled_, prefix + call.request});
  return id;
}

void GrpcClient::cancel(std::int32_t id) {
  produce();  // otherwise the reset would make nghttp2 drop the unsent call
  nghttp2_submit_rst_stream(session_, 0, id, NGHTTP2_CANCEL);
  ++resets_;
  if (find(id)) end(id);
}

void GrpcClient::cancel_any() {
  if (streams_.empty()) return;
  const auto last = static_cast<std::uint64_t>(streams_.rbegin()->first);
  cancel(streams_.lower_bound(static_cast<std::int32_t>(trial_.random.below(last)))->first);
}

void GrpcClient::open_and_reset() {
  cancel(submit(kPut, {}));
}

void GrpcClient::on_data(Stream& stream, std::string_view bytes) {
  std::deque<std::string>& expected = stream.call.replies;
  for (stream.input += bytes; stream.input.size() >= 5; expected.pop_front()) {
    std::size_t size = 0;
    for (const char byte : stream.input.substr(0, 5))
      size = size * 256 + static_cast<unsigned char>(byte);
    require(!expected.empty() && size == expected.front().size(), kWholeReplies);
    if (stream.input.size() < 5 + size) return;
    require(stream.input.compare(5, size, expected.front()) == 0, kWholeReplies);
    stream.input.erase(0, 5 + size);
    stream.has_replies = true;
    count(Event::kReply);
  }
}

void GrpcClient::on_status(Stream& stream) {
  Call& call = stream.call;
  require(stream.status && stream.input.empty(), kWholeReplies);
  const RpcError& status = *stream.status;
  call.is_answered = call.is_finished && call.replies.empty();
  if (status.code == Code::kOk)
    return require(call.is_finished && !call.error && call.replies.empty(), kWholeReplies);
  // If no response headers came before the status, gRPC's own retry policy may repeat the call.
  // Such a policy can list any status code.
  if (!stream.has_headers || clientv3_repeats(*call.method, status)) repeat(call);
  if (status.code == Code::kDeadlineExceeded) count(Event::kDeadline);
  if (!call.error) return check_abort(stream);
  require(call.replies.empty(), kWholeReplies);
  require(call.takes_effect || (status == call.error && stream.has_headers == stream.has_replies),
          "a refusal arrives unchanged, and a retry policy can apply to it");
}

void GrpcClient::on_reset(Stream& stream, std::uint32_t code) {
  if (code == NGHTTP2_REFUSED_STREAM || code == NGHTTP2_CANCEL) repeat(stream.call);
  if (code == NGHTTP2_REFUSED_STREAM && (trial_.is_draining || has_goaway_)) return;
  require(code != NGHTTP2_CANCEL || stream.call.method != &kWatch,
          "a client can resume a watch that was reset");
  check_abort(stream);
  count(Event::kReset);
}

// For a call that the server's transport has ended instead of the handler, checks that the
// transport had a valid reason.
void GrpcClient::check_abort(const Stream& stream) const {
  const Call& call = stream.call;
  // A reply that has begun must get extra time after the deadline. Go's client reports a server
  // fault if the stream is reset before the client's own timer fires.
  const Span grace = stream.has_headers ? 500ms : 0ms;
  if (trial_.has_small_budgets || (trial_.clock - grace >= call.deadline && !call.takes_effect))
    return;
  const auto stalled = stalled_ - stream.stalled_before;
  require(may_exceed(stalled, kLimits.write_time),
          "only a stall or its deadline ends a call early");
  const bool is_kept = call.method->is_stream ? call.takes_effect || !call.is_finished
                                              : call.takes_effect && !call.has_long_reply;
  require(!call.has_arrived || !is_kept || may_exceed(stalled, kLimits.idle_time),
          "a write's result and an open stream wait for a client that pauses");
}

void GrpcClient::repeat(Call& call) {
  call.is_repeated = true;
  call.check_once();
  trial_.repeats.push_back(call.method);
  count(Event::kRepeat);
}

}  // namespace vesper::transport_test
