#include "net/server/listener.h"

#include <netinet/in.h>
#include <sys/socket.h>

#include <cerrno>
#include <cstring>

namespace vesper::net {

namespace {

// SO_REUSEPORT is not set: it would let a second process use the same port.
bool bind_one(const HostAddress& to, FileDescriptor& socket) {
  socket = FileDescriptor(::socket(to.storage.ss_family, SOCK_STREAM | SOCK_CLOEXEC, 0));
  if (!socket.is_open()) return false;
  const int on = 1;
  ::setsockopt(socket.get(), SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
  const int off = 0;
  if (to.storage.ss_family == AF_INET6) {
    ::setsockopt(socket.get(), IPPROTO_IPV6, IPV6_V6ONLY, &off, sizeof off);
  }
  return ::bind(socket.get(), to.get(), to.size) == 0;
}

template <class Address>
const Address& as(const sockaddr_storage& address) {
  return *reinterpret_cast<const Address*>(&address);
}

}  // namespace

Result<FileDescriptor> bind_socket(const std::string& host, std::uint16_t port) {
  const std::string place = "cannot listen on " + host + ":" + std::to_string(port) + ": ";
  const auto found = resolve_host(host, port);
  if (!found.ok()) return Error{ErrorCode::kIo, place + found.error().message};
  FileDescriptor socket;
  int error = EADDRNOTAVAIL;
  for (const HostAddress& one : found.value()) {
    if (bind_one(one, socket)) return socket;
    if (error == EADDRNOTAVAIL) error = errno;
  }
  return Error{error == EADDRNOTAVAIL ? ErrorCode::kUnavailable : ErrorCode::kIo,
               place + std::strerror(error)};
}

HostAddress bound_address(const FileDescriptor& socket) {
  HostAddress address{.size = sizeof(sockaddr_storage)};
  const int named =
      ::getsockname(socket.get(), reinterpret_cast<sockaddr*>(&address.storage), &address.size);
  VESPER_CHECK(named == 0);
  return address;
}

std::uint16_t port_of(const FileDescriptor& socket) {
  const sockaddr_storage address = bound_address(socket).storage;
  return ntohs(address.ss_family == AF_INET6 ? as<sockaddr_in6>(address).sin6_port
                                             : as<sockaddr_in>(address).sin_port);
}

bool is_loopback(const FileDescriptor& socket) {
  return bound_address(socket).is_loopback();
}

}  // namespace vesper::net
