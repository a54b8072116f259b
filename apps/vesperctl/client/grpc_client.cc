#include "apps/vesperctl/client/grpc_client.h"

#include <arpa/inet.h>
#include <nghttp2/nghttp2.h>
#include <poll.h>

#include <algorithm>
#include <deque>

#include "net/address/host_lookup.h"
#include "net/etcd_messages/auth_messages.h"
#include "net/etcd_messages/fields.h"

namespace vesper::ctl {

namespace {

constexpr std::size_t kMessagePrefix = 5;
constexpr std::size_t kCallsAtOnce = 512;
constexpr std::int32_t kReceiveWindow = 16 * 1024 * 1024;
constexpr std::size_t kFlushBytes = 64 * 1024;
constexpr int kWaitMs = 20;
constexpr std::string_view kAuthenticate = "/etcdserverpb.Auth/Authenticate";

nghttp2_nv request_header(const char* name, const char* value) {
  const auto bytes = [](const char* of) {
    return reinterpret_cast<std::uint8_t*>(const_cast<char*>(of));
  };
  return {bytes(name), bytes(value), std::strlen(name), std::strlen(value), NGHTTP2_NV_FLAG_NONE};
}

std::string_view chars(const std::uint8_t* data, std::size_t size) {
  return {reinterpret_cast<const char*>(data), size};
}

bool may_pass(const net::GrpcError& error) {
  using enum service::Code;
  return error.code == kUnavailable || error.code == kDeadlineExceeded ||
         error.code == kCancelled || error.message == net::too_many_requests().message ||
         error.message == net::timed_out().message;
}

ErrorCode error_code_of(const net::GrpcError& error) {
  if (may_pass(error)) return ErrorCode::kUnavailable;
  const bool is_too_large = error.message.ends_with("request is too large") ||
                            error.message.starts_with("grpc: received message larger");
  return is_too_large ? ErrorCode::kLimit : ErrorCode::kInvalid;
}

}  // namespace

std::optional<std::string_view> GrpcClient::Call::take_message() {
  std::uint32_t size = 0;
  if (received.size() - taken >= kMessagePrefix)
    std::memcpy(&size, &received[taken + 1], sizeof size);
  size = ntohl(size);
  if (received.size() - taken < kMessagePrefix + size) {
    received.erase(0, std::exchange(taken, 0));
    return std::nullopt;
  }
  taken += kMessagePrefix + size;
  return std::string_view(received).substr(taken - size, size);
}

// nghttp2 calls them only for streams that this client has opened.
struct GrpcClient::Callbacks {
  static auto& calls(void* client) { return static_cast<GrpcClient*>(client)->calls_; }

  static int on_header(nghttp2_session*, const nghttp2_frame* frame, const std::uint8_t* name,
                       std::size_t name_size, const std::uint8_t* value, std::size_t size,
                       std::uint8_t /*flags*/, void* client) {
    net::GrpcError& status = calls(client).at(frame->hd.stream_id)->status;
    const std::string text(chars(value, size));
    if (chars(name, name_size) == "grpc-status")
      status.code = static_cast<net::GrpcCode>(std::atoi(text.c_str()));
    if (chars(name, name_size) == "grpc-message") status.message = text;
    return 0;
  }
  static int on_data(nghttp2_session*, std::uint8_t /*flags*/, std::int32_t stream,
                     const std::uint8_t* data, std::size_t size, void* client) {
    calls(client).at(stream)->received += chars(data, size);
    return 0;
  }
  static int on_close(nghttp2_session*, std::int32_t stream, std::uint32_t /*code*/, void* client) {
    if (const auto call = calls(client).extract(stream)) call.mapped()->is_over = true;
    return 0;
  }
  static ssize_t on_read(nghttp2_session*, std::int32_t stream, std::uint8_t* to, std::size_t most,
                         std::uint32_t* flags, nghttp2_data_source*, void* client) {
    Call& call = *calls(client).at(stream);
    const std::size_t size = call.request.copy(reinterpret_cast<char*>(to), most, call.sent);
    call.sent += size;
    if (call.sent == call.request.size()) *flags = NGHTTP2_DATA_FLAG_EOF;
    if (call.keeps_sending) *flags |= NGHTTP2_DATA_FLAG_NO_END_STREAM;
    return static_cast<ssize_t>(size);
  }
};

GrpcClient::GrpcClient(std::vector<std::string> members, net::TlsContext tls, Times times)
    : members_(std::move(members)), tls_(std::move(tls)), times_(times) {}

// --- The connection ---

// Members take turns like the addresses of a name (address_queue.h). The winner becomes the first.
Result<Dialer::Connection> GrpcClient::dial(Clock::time_point end) {
  const Clock::duration delay = attempt_delay(end - Clock::now(), members_.size());
  std::deque<Dialer> dialers;
  for (Clock::time_point next_at; Clock::now() < end || dialers.empty();) {
    if (dialers.size() < members_.size() &&
        (dialers.empty() || dialers.back().has_failed() || Clock::now() >= next_at)) {
      const net::NodeAddress member = net::parse_address(members_[dialers.size()]).value();
      net::HostLookup lookup;
      lookup.begin(member.host, member.port);
      dialers.emplace_back(member, lookup, tls_.get(), "h2", end);
      next_at = Clock::now() + delay;
    }
    std::vector<pollfd> events;
    auto member = members_.begin();
    for (Dialer& each : dialers) {
      if (auto made = each.advance()) {
        std::rotate(members_.begin(), member, members_.end());
        return std::move(*made);
      }
      each.list_events(events);
      ++member;
    }
    if (dialers.size() == members_.size() && std::ranges::all_of(dialers, &Dialer::has_failed))
      break;
    meanwhile();
    ::poll(events.data(), events.size(), kWaitMs);
  }
  const auto refused =
      std::ranges::find_if(dialers, [](const Dialer& each) { return !each.tls_problem().empty(); });
  if (refused == dialers.end()) return Error{ErrorCode::kUnavailable, "it cannot be reached"};
  std::rotate(members_.begin(), members_.begin() + (refused - dialers.begin()), members_.end());
  return Error{ErrorCode::kUnavailable, "it " + refused->tls_problem()};
}

Status GrpcClient::connect(Clock::time_point end) {
  // A connection with TLS takes up to three round trips.
  Result<Dialer::Connection> made = dial(std::min(end, Clock::now() + 3 * times_.silence));
  if (!made.ok()) return made.error();
  channel_ = std::move(made.value().channel);
  ip_ = made.value().ip;
  nghttp2_session_callbacks* callbacks = nullptr;
  VESPER_CHECK(nghttp2_session_callbacks_new(&callbacks) == 0);
  nghttp2_session_callbacks_set_on_header_callback(callbacks, Callbacks::on_header);
  nghttp2_session_callbacks_set_on_data_chunk_recv_callback(callbacks, Callbacks::on_data);
  nghttp2_session_callbacks_set_on_stream_close_callback(callbacks, Callbacks::on_close);
  VESPER_CHECK(nghttp2_session_client_new(&session_, callbacks, this) == 0);
  nghttp2_session_callbacks_del(callbacks);
  const nghttp2_settings_entry settings[] = {
      {NGHTTP2_SETTINGS_ENABLE_PUSH, 0}, {NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE, kReceiveWindow}};
  nghttp2_submit_settings(session_, 0, settings, std::size(settings));
  nghttp2_session_set_local_window_size(session_, 0, 0, kReceiveWindow);
  if (!receive(made.value().input)) return Error{ErrorCode::kUnavailable, "it does not speak gRPC"};
  return {};
}

bool GrpcClient::receive(std::string_view input) {
  const auto* const bytes = reinterpret_cast<const std::uint8_t*>(input.data());
  return nghttp2_session_mem_recv(session_, bytes, input.size()) >= 0;
}

void GrpcClient::disconnect(const std::string& why) {
  nghttp2_session_del(std::exchange(session_, nullptr));
  channel_.close();
  output_.clear();
  for (const auto& [stream, call] : std::exchange(calls_, {})) {
    call->is_over = true;
    call->status = {net::GrpcCode::kUnavailable, why};
  }
}

void GrpcClient::produce() {
  const std::uint8_t* frame = nullptr;
  for (ssize_t size = 0; (size = nghttp2_session_mem_send(session_, &frame)) > 0;) {
    output_ += chars(frame, static_cast<std::size_t>(size));
  }
}

void GrpcClient::flush() {
  std::size_t sent = 0;
  channel_.send({output_}, sent);
  output_.erase(0, sent);
}

void GrpcClient::wait() {
  meanwhile();
  const bool has_output = channel_.held() > 0 || !output_.empty();
  pollfd watched{channel_.socket(), static_cast<short>(has_output ? POLLIN | POLLOUT : POLLIN), 0};
  if (::poll(&watched, 1, kWaitMs) <= 0) {
    if (Clock::now() - active_at_ <= times_.silence) return;
    if (channel_.is_open()) AddressQueue::avoid(members_.front(), ip_);
    return disconnect("it does not answer");
  }
  active_at_ = Clock::now();
  flush();
  std::array<char, 256 * 1024> scratch;
  input_.clear();
  const bool goes_on = channel_.receive(scratch, input_);
  if (!receive(input_) || !goes_on) {
    const net::TlsSession* const tls = channel_.tls();
    if (tls != nullptr && !tls->problem().empty()) return disconnect("it " + tls->problem());
    return disconnect(tls != nullptr
                          ? "it has closed the connection"
                          : "it has closed the connection, or does not speak gRPC without TLS");
  }
  produce();
}

// --- Calls ---

std::shared_ptr<GrpcClient::Call> GrpcClient::open(const char* method, std::string_view request,
                                                   Call fresh, Clock::time_point end) {
  const auto call = std::make_shared<Call>(std::move(fresh));
  net::append_grpc_prefix(request.size(), call->request);
  call->request += request;
  const Status connected = session_ ? Status() : connect(end);
  const std::string& member = members_.front();
  const std::string scheme = member.substr(0, member.find(':'));
  std::vector headers{request_header(":method", "POST"),
                      request_header(":scheme", scheme.c_str()),
                      request_header(":authority", &member[scheme.size() + std::strlen("://")]),
                      request_header(":path", method),
                      request_header("content-type", "application/grpc"),
                      request_header("te", "trailers"),
                      request_header("hasleader", "true")};
  if (!authorization_.empty()) headers.push_back(request_header("token", authorization_.c_str()));
  const nghttp2_data_provider provider{{}, Callbacks::on_read};
  const std::int32_t stream = connected.ok()
                                  ? nghttp2_submit_request(session_, nullptr, headers.data(),
                                                           headers.size(), &provider, nullptr)
                                  : -1;
  calls_[stream] = call;
  stream >= 0 ? produce()
              : disconnect(connected.ok() ? "it cannot be reached" : connected.error().message);
  active_at_ = Clock::now();
  // Otherwise a shorter request would overtake this one.
  while (call->sent < call->request.size() && !call->is_over) wait();
  if (output_.size() >= kFlushBytes) flush();  // the member works while more requests are made
  call->request.clear();
  call->request.shrink_to_fit();
  return call;
}

std::shared_ptr<GrpcClient::Call> GrpcClient::open_stream(const char* method,
                                                          std::span<const std::string> requests) {
  Call fresh{.keeps_sending = true};
  for (const std::string& each : requests.first(requests.size() - 1)) {
    net::append_grpc_prefix(each.size(), fresh.request);
    fresh.request += each;
  }
  return open(method, requests.back(), std::move(fresh), Clock::now() + times_.patience);
}

Result<std::vector<std::string>> GrpcClient::ask_all(const char* method,
                                                     std::span<const std::string> requests,
                                                     net::GrpcCode harmless) {
  std::vector<std::string> replies;
  std::deque<std::shared_ptr<Call>> sent;
  std::optional<Error> error;  // of this request
  for (auto gives_up = Clock::now() + times_.patience; replies.size() < requests.size();) {
    while (replies.size() + sent.size() < requests.size() && sent.size() < kCallsAtOnce &&
           (session_ || sent.empty())) {
      sent.push_back(open(method, requests[replies.size() + sent.size()], Call(), gives_up));
    }
    Call& first = *sent.front();
    // The messages of a stream may keep the connection busy.
    while (!first.is_over && Clock::now() < gives_up) wait();
    const bool is_late = !first.is_over || Clock::now() >= gives_up;
    if (!first.is_over) disconnect("it does not answer");
    if (first.status.code == net::GrpcCode::kOk || first.status.code == harmless) {
      replies.emplace_back(first.take_message().value_or(""));
      sent.pop_front();
      gives_up = Clock::now() + times_.patience;
      error.reset();
      continue;
    }
    // A try that had only the rest of the time says less than the one before it.
    if (!is_late || !error)
      error = Error{error_code_of(first.status), members_.front() + ": " + first.status.message};
    if (needs_new_token(first.status.message) && method != kAuthenticate &&
        Clock::now() < gives_up) {
      sent.clear();
      VESPER_TRY(renew_token());
      continue;
    }
    const bool may_repeat = may_pass(first.status);
    disconnect({});
    wait();
    if (!may_repeat || Clock::now() >= gives_up) return *error;
    sent.clear();
    std::rotate(members_.begin(), members_.begin() + 1, members_.end());
  }
  return replies;
}

std::string_view GrpcClient::reply_to(Call& call) {
  const auto gives_up = Clock::now() + times_.patience;
  while (!call.is_over && Clock::now() < gives_up) wait();
  if (!call.is_over) disconnect("it does not answer");
  return call.status.code == net::GrpcCode::kOk ? call.take_message().value_or("") : "";
}

std::optional<std::string_view> GrpcClient::next_message(Call& call) {
  active_at_ = Clock::now();  // the time that the caller has taken is no silence of the member
  for (;; wait()) {
    if (const auto message = call.take_message(); message || call.is_over) return message;
  }
}

Result<std::string> GrpcClient::ask(const char* method, const std::string& request,
                                    net::GrpcCode harmless) {
  auto replies = ask_all(method, {&request, 1}, harmless);
  if (!replies.ok()) return replies.error();
  return std::move(replies.value().front());
}

Status GrpcClient::log_in(std::string_view login) {
  login_request_.clear();
  const net::etcd::FieldOutput to{false, login_request_};
  to.text(net::etcd::kLoginRequest["name"], login.substr(0, login.find(':')));
  to.text(net::etcd::kLoginRequest["password"], login.substr(login.find(':') + 1));
  return renew_token();
}

// The token has expired or is older than a change of the rules, or users were enabled meanwhile.
bool GrpcClient::needs_new_token(std::string_view message) const {
  constexpr std::string_view kReasons[] = {"invalid auth token", "revision of auth store is old",
                                           "revision in header is old", "user name is empty"};
  return !login_request_.empty() && std::ranges::any_of(kReasons, [&](std::string_view each) {
    return message.ends_with(each);
  });
}

Status GrpcClient::renew_token() {
  if (login_request_.empty()) return {};
  authorization_.clear();  // etcd also refuses a login that comes with an invalid token
  constexpr auto kUsersAreDisabled = net::GrpcCode::kFailedPrecondition;
  const Result<std::string> reply = ask(kAuthenticate.data(), login_request_, kUsersAreDisabled);
  if (!reply.ok()) return reply.error();
  use(net::etcd::field_of<std::string>(reply.value(), net::etcd::kTokenField));
  return {};
}

}  // namespace vesper::ctl
