#include "apps/vesper-sim/serve/served_port.h"

#include <fcntl.h>
#include <netinet/in.h>
#include <netinet/tcp.h>

#include <cerrno>
#include <cstring>

#include "net/server/listener.h"

namespace vesper::app {

Status ServedPort::listen() {
  if (url.is_everywhere()) url.host = "127.0.0.1";
  auto bound =
      url.is_unix() ? net::bind_unix_socket(url.host) : net::bind_socket(url.host, url.port);
  if (!bound.ok()) return bound.error();
  // The simulator's cryptography is fake, so other machines must not be able to connect.
  if (!net::is_loopback(bound.value()))
    return Error{ErrorCode::kInvalid, url.line + ": a simulated member listens only on loopback"};
  if (!url.is_unix() && !reserved.is_open()) {
    reserved = std::move(bound.value());
    url.port = net::port_of(reserved);
    url.line = url.spelt();
    return listen();
  }
  listener = std::move(bound.value());
  if (::listen(listener.get(), SOMAXCONN) == 0 && ::fcntl(listener.get(), F_SETFL, O_NONBLOCK) == 0)
    return {};
  return Error{ErrorCode::kIo, "cannot listen at " + url.line + ": " + std::strerror(errno)};
}

net::Channel ServedPort::accept() const {
  net::FileDescriptor socket(
      ::accept4(listener.get(), nullptr, nullptr, SOCK_CLOEXEC | SOCK_NONBLOCK));
  const int on = 1;
  ::setsockopt(socket.get(), IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
  return net::Channel(std::move(socket), tls ? tls->answer("loopback") : nullptr);
}

}  // namespace vesper::app
