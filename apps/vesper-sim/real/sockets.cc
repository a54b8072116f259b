#include "apps/vesper-sim/real/sockets.h"

#include <arpa/inet.h>
#include <fmt/format.h>
#include <netinet/tcp.h>
#include <sys/socket.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <chrono>
#include <cstring>

namespace vesper::app::real {

namespace {

constexpr int kSocketFlags = SOCK_NONBLOCK | SOCK_CLOEXEC;

sockaddr_in socket_address(const char* host, std::uint16_t port) {
  return {.sin_family = AF_INET, .sin_port = htons(port), .sin_addr = {inet_addr(host)}};
}

}  // namespace

Instant read_clock() {
  const std::chrono::nanoseconds since = std::chrono::steady_clock::now().time_since_epoch();
  return Instant::from_nanoseconds(since.count());
}

void Socket::send(std::string_view bytes) {
  unsent_ += bytes;
  const ssize_t count = ::send(file_.get(), unsent_.data(), unsent_.size(), MSG_NOSIGNAL);
  has_sent_ = has_sent_ || count > 0;
  if (count > 0) unsent_.erase(0, static_cast<std::size_t>(count));
  if (count < 0 && errno != EAGAIN) unsent_.clear();
}

std::uint16_t Socket::own_port() const {
  sockaddr_in address{};
  socklen_t size = sizeof address;
  ::getsockname(file_.get(), reinterpret_cast<sockaddr*>(&address), &size);
  return ntohs(address.sin_port);
}

void Sockets::refused(const char* what) {
  if (problem_.empty()) problem_ = fmt::format("the system refused {}: {}", what, strerror(errno));
}

std::shared_ptr<Socket> Sockets::adopt(int file) {
  if (file < 0) refused("a socket");
  const int on = 1;
  ::setsockopt(file, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
  auto socket = std::make_shared<Socket>();
  socket->file_ = net::FileDescriptor(file);
  all_.push_back(socket);
  return socket;
}

std::shared_ptr<Socket> Sockets::listen() {
  std::shared_ptr<Socket> socket = adopt(::socket(AF_INET, SOCK_STREAM | kSocketFlags, 0));
  const sockaddr_in address = socket_address(kProxyHost, 0);
  const int file = socket->file_.get();
  if (::bind(file, reinterpret_cast<const sockaddr*>(&address), sizeof address) != 0 ||
      ::listen(file, SOMAXCONN) != 0)
    refused("a port on loopback");
  return socket;
}

std::shared_ptr<Socket> Sockets::connect_to_node(std::uint16_t port) {
  std::shared_ptr<Socket> socket = adopt(::socket(AF_INET, SOCK_STREAM | kSocketFlags, 0));
  const sockaddr_in address = socket_address(kNodeHost, port);
  const auto* const target = reinterpret_cast<const sockaddr*>(&address);
  if (::connect(socket->file_.get(), target, sizeof address) != 0 && errno != EINPROGRESS &&
      errno != ECONNREFUSED)
    refused("a connection on loopback");
  return socket;
}

void Sockets::wait(Instant until) {
  std::erase_if(all_, [](const std::weak_ptr<Socket>& each) { return each.expired(); });
  polled_.clear();
  for (const std::weak_ptr<Socket>& each : all_) {
    const std::shared_ptr<Socket> socket = each.lock();
    const int events = (socket->is_reading && !socket->has_ended_ ? POLLIN : 0) |
                       (socket->unsent_.empty() ? 0 : POLLOUT);
    polled_.push_back(
        {.fd = events == 0 ? -1 : socket->file_.get(), .events = static_cast<short>(events)});
  }
  const std::int64_t left = std::max<std::int64_t>((until - read_clock()).nanoseconds(), 0);
  const timespec timeout{.tv_sec = left / 1'000'000'000, .tv_nsec = left % 1'000'000'000};
  ::ppoll(polled_.data(), polled_.size(), &timeout, nullptr);
}

void Sockets::serve() {
  for (std::size_t i = 0; i < polled_.size(); ++i) {
    const std::shared_ptr<Socket> socket = polled_[i].revents == 0 ? nullptr : all_[i].lock();
    if (!socket) continue;
    if (!socket->unsent_.empty()) socket->send({});
    if ((polled_[i].events & POLLIN) != 0) take_input(*socket);
  }
}

void Sockets::take_input(Socket& socket) {
  if (socket.on_accept) {
    const int file = ::accept4(socket.file_.get(), nullptr, nullptr, kSocketFlags);
    if (file >= 0) return socket.on_accept(adopt(file));
    if (errno != EAGAIN && errno != ECONNABORTED) refused("a connection on loopback");
    return;
  }
  static std::array<char, std::size_t{256} * 1024> buffer;
  const ssize_t count = ::recv(socket.file_.get(), buffer.data(), buffer.size(), 0);
  if (count < 0 && errno == EAGAIN) return;
  socket.has_ended_ = count <= 0;
  socket.on_bytes({buffer.data(), socket.has_ended_ ? 0 : static_cast<std::size_t>(count)});
}

}  // namespace vesper::app::real
