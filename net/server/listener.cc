#include "net/server/listener.h"

#include <netinet/in.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>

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

// Of size 0, which no system call takes, if the path is too long.
HostAddress unix_address(const std::string& path) {
  sockaddr_un named{.sun_family = AF_UNIX};
  if (path.size() >= sizeof named.sun_path) return {};
  path.copy(named.sun_path, path.size());
  HostAddress address{.size = sizeof named};
  std::memcpy(&address.storage, &named, sizeof named);
  return address;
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

Result<FileDescriptor> bind_unix_socket(const std::string& path) {
  const std::string place = "cannot listen on the socket " + path + ": ";
  const HostAddress address = unix_address(path);
  if (address.size == 0) return Error{ErrorCode::kIo, place + "use a path of at most 107 bytes"};
  remove_stale_socket(path);
  FileDescriptor socket;
  if (bind_one(address, socket)) return socket;
  return Error{ErrorCode::kIo,
               place + (errno == EADDRINUSE ? "another process or file has this path"
                                            : std::strerror(errno))};
}

// A node that is still starting would refuse a stream too. A datagram gets EPROTOTYPE there.
void remove_stale_socket(const std::string& path) {
  struct stat file {};
  if (::lstat(path.c_str(), &file) != 0 || !S_ISSOCK(file.st_mode)) return;
  const HostAddress address = unix_address(path);
  const FileDescriptor probe(::socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0));
  if (::connect(probe.get(), address.get(), address.size) != 0 && errno == ECONNREFUSED)
    ::unlink(path.c_str());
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
  if (address.ss_family == AF_UNIX) return 0;
  return ntohs(address.ss_family == AF_INET6 ? as<sockaddr_in6>(address).sin6_port
                                             : as<sockaddr_in>(address).sin_port);
}

bool is_loopback(const FileDescriptor& socket) {
  const HostAddress address = bound_address(socket);
  return address.storage.ss_family == AF_UNIX || address.is_loopback();
}

}  // namespace vesper::net
