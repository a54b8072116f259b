#include "apps/vesper-sim/serve/served_socket.h"

#include "sim/serve/recording.h"

namespace vesper::app {

static_assert(POLLIN == EPOLLIN && POLLOUT == EPOLLOUT && POLLERR == EPOLLERR &&
              POLLHUP == EPOLLHUP && POLLRDHUP == EPOLLRDHUP);

// How long a connection may stay open after the client has closed its side. Without this limit, the
// HTTP server would wait for ever for a reply that the simulation has lost.
constexpr std::chrono::seconds kHalfClosedTime{10};

void ServedSocket::start(net::HttpHandler& handler, net::Channel channel) {
  server_.emplace(*this, net::HttpLimits{.message_bytes = RequestLimits().message_bytes()},
                  handler);
  server_->add(std::move(channel), server_->clients().find(std::string("loopback")),
               net::Seat::kOrdinary, net::Audience::kClients);
}

void ServedSocket::hang_up() {
  // Shut the socket down before the server stops, so that the client gets no HTTP/2 GOAWAY.
  if (server_->has_socket(net::ConnectionId{1})) ::shutdown(watched_.fd, SHUT_RDWR);
  user_->on_stop();
}

void ServedSocket::pass(std::uint64_t call, sim::Input::What what) {
  shared_.inputs.push_back(sim::recording::encode({id_, call, std::move(what)}));
}

Status ServedSocket::watch(int descriptor, std::uint32_t events, Source& source) {
  watched_ = {descriptor, static_cast<short>(events)};
  source_ = &source;
  return {};
}

pollfd ServedSocket::awaited() const {
  if (given_up_at_ != net::kNever) return is_frozen_ ? pollfd{-1} : watched_;
  return {watched_.fd, static_cast<short>((is_frozen_ ? 0 : watched_.events) | POLLRDHUP)};
}

void ServedSocket::on_ready(short events) {
  now_ = read_clock();
  if ((events & (POLLRDHUP | POLLHUP | POLLERR)) != 0) given_up_at_ = now_ + kHalfClosedTime;
  if (is_frozen_) return;
  constexpr char kTlsHandshake = 22;
  if (char first = 0; std::exchange(is_new_, false) && !port_->tls)
    shared_.has_met_tls |= ::recv(watched_.fd, &first, 1, MSG_PEEK) == 1 && first == kTlsHandshake;
  source_->on_ready(static_cast<std::uint32_t>(events & (watched_.events | POLLHUP | POLLERR)));
}

net::LoopTime ServedSocket::flush(net::LoopTime time, bool freezes) {
  now_ = time;
  if (std::exchange(is_frozen_, freezes) && freezes) return given_up_at_;
  user_->end_round();
  return std::min(given_up_at_, user_->next_deadline());
}

}  // namespace vesper::app
