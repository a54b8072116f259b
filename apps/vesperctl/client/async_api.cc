#include "apps/vesperctl/client/async_api.h"

#include <array>
#include <utility>

#include "apps/http_reply.h"
#include "core/base/check.h"

namespace vesper::ctl {

AsyncApi::AsyncApi(Context& context, std::chrono::milliseconds answer_timeout,
                   std::function<void(const Reply&)> then)
    : context_(context), answer_timeout_(answer_timeout), then_(std::move(then)) {}

void AsyncApi::send(const std::string& address, std::string_view method, std::string_view path,
                    std::string_view body, std::string_view idempotency_key) {
  VESPER_CHECK(state_ == State::kIdle);
  const auto header = [this](std::string_view name, std::string_view value) {
    if (!value.empty()) output_.append(name).append(value).append("\r\n");
  };
  output_.assign(method).append(" ").append(path).append(" HTTP/1.1\r\n");
  header("Host: ", std::string_view(address).substr(address.rfind('/') + 1));
  header("Authorization: ", Api::authorization());
  header("Idempotency-Key: ", idempotency_key);
  header("Content-Type: ", body.empty() ? "" : "application/json");
  header("Content-Length: ", std::to_string(body.size()));
  output_.append("\r\n").append(body);
  sent_ = 0;
  input_.clear();
  deadline_ = context_.loop.read_clock() + answer_timeout_;

  if (!channel_.is_open() || address != to_.line) return connect(address);
  state_ = State::kExchanging;
  flush();
}

void AsyncApi::tick(net::LoopTime now) {
  if (state_ == State::kIdle) return;
  if (state_ == State::kExchanging && now >= deadline_) AddressQueue::avoid(to_.line, ip_);
  if (state_ == State::kUnreachable || now >= deadline_) return fail();
  if (state_ == State::kConnecting) dial();
}

void AsyncApi::connect(const std::string& address) {
  channel_.close();
  const auto parsed = net::parse_address_leniently(address);
  state_ = parsed.ok() ? State::kConnecting : State::kUnreachable;
  if (!parsed.ok()) return;
  to_ = parsed.value();
  net::HostLookup& shared = context_.lookups[address];
  shared.begin(to_.host, to_.port);
  // The dialer gets a copy, because another connection may restart the shared lookup.
  dialer_.emplace(to_, shared, to_.is_tls() ? Api::tls().get() : nullptr, "http/1.1", deadline_);
  dial();
}

void AsyncApi::dial() {
  std::optional<Dialer::Connection> made = dialer_->advance();
  if (!made && !dialer_->has_failed()) return;
  state_ = State::kUnreachable;
  watched_ = EPOLLOUT;
  if (!made || !context_.loop.watch(made->channel.socket(), watched_, *this).ok()) return;
  dialer_.reset();
  channel_ = std::move(made->channel);
  input_ = std::move(made->input);
  ip_ = std::move(made->ip);
  state_ = State::kExchanging;
}

void AsyncApi::on_ready(std::uint32_t events) {
  // An event on an idle connection means that the server has closed it, or sent unexpected data.
  if (state_ == State::kIdle) return channel_.close();
  if (events == EPOLLOUT) return flush();

  std::array<char, std::size_t{64} * 1024> scratch;
  const bool has_ended = !channel_.receive(scratch, input_);
  auto parsed = app::parse_http_reply(input_, has_ended);
  if (!parsed.ok()) return fail();
  std::optional<app::ParsedReply>& whole = parsed.value();
  if (!whole) return flush();
  // A node may reply with an error before the whole request is sent. The connection cannot be
  // reused after such a reply.
  if (!whole->keep_alive || sent_ < output_.size() || channel_.held() > 0) channel_.close();
  Reply reply{.delivery = Delivery::kAnswered,
              .status = whole->status,
              .body = std::move(whole->body),
              .outcome = std::move(whole->outcome),
              .retry_after = std::move(whole->retry_after)};
  // A node writes "code" as the first field, so a prefix check detects success. Parsing a long
  // value would cost this client more than serving the value costs the node.
  reply.is_success = reply.status == 200 && reply.body.starts_with(R"({"code":"success")");
  if (!reply.is_success) read_body(reply);
  finish(reply);
}

void AsyncApi::flush() {
  // A failed send is not reported here. The next read reports the closed connection, but first
  // delivers any reply that has already arrived.
  const bool is_alive = channel_.send({output_}, sent_).has_value();
  const bool has_more = channel_.held() > 0 || sent_ < output_.size();
  const std::uint32_t events = is_alive && has_more ? EPOLLIN | EPOLLOUT : EPOLLIN;
  if (std::exchange(watched_, events) != events)
    context_.loop.change(channel_.socket(), events, *this);
}

void AsyncApi::fail() {
  Reply reply;
  reply.delivery = sent_ == 0 ? Delivery::kNotSent : Delivery::kBroken;
  if (channel_.tls() != nullptr) reply.tls_problem = channel_.tls()->problem();
  if (dialer_) reply.tls_problem = dialer_->tls_problem();
  dialer_.reset();
  report_tls_problem(to_.line, reply.tls_problem);
  channel_.close();
  finish(reply);
}

void AsyncApi::finish(const Reply& reply) {
  state_ = State::kIdle;
  then_(reply);
}

}  // namespace vesper::ctl
