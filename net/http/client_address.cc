#include "net/http/client_address.h"

#include <arpa/inet.h>
#include <sys/socket.h>

#include <cstring>

namespace vesper::net {

namespace {

// `look_up` is getpeername() or getsockname().
ClientAddress end_of_socket(int socket, int (*look_up)(int, sockaddr*, socklen_t*)) {
  using Family = ClientAddress::Family;
  sockaddr_storage from{};
  socklen_t size = sizeof from;
  ClientAddress address;
  if (look_up(socket, reinterpret_cast<sockaddr*>(&from), &size) != 0) return address;
  if (from.ss_family == AF_INET) {
    const auto& four = reinterpret_cast<const sockaddr_in&>(from);
    address = {.port = ntohs(four.sin_port), .family = Family::kIpv4};
    std::memcpy(address.ip.data(), &four.sin_addr, sizeof four.sin_addr);
  } else if (from.ss_family == AF_INET6) {
    const auto& six = reinterpret_cast<const sockaddr_in6&>(from);
    const bool is_four = IN6_IS_ADDR_V4MAPPED(&six.sin6_addr);
    const std::size_t skipped = is_four ? sizeof(in6_addr) - sizeof(in_addr) : 0;
    address = {.port = ntohs(six.sin6_port), .family = is_four ? Family::kIpv4 : Family::kIpv6};
    std::memcpy(address.ip.data(), &six.sin6_addr.s6_addr[skipped], sizeof(in6_addr) - skipped);
  } else if (from.ss_family == AF_UNIX) {
    address.family = Family::kUnix;
  }
  return address;
}

}  // namespace

// An address that can be bound proves nothing, because ip_nonlocal_bind allows every address. A
// program that dials another address of its machine gets that address as its source. So a loopback
// source at such an address shows a forwarder, such as the sidecar of a service mesh.
ClientAddress ClientAddress::of_socket(int socket) {
  ClientAddress client = end_of_socket(socket, ::getpeername);
  if (client.family == Family::kUnknown) return client;
  const ClientAddress dialled = end_of_socket(socket, ::getsockname);
  const auto is_ipv4_loopback = [](const ClientAddress& end) {
    return end.family == Family::kIpv4 && end.ip[0] == IN_LOOPBACKNET;
  };
  client.is_on_this_machine = client.family == Family::kUnix || client.ip == dialled.ip ||
                              (is_ipv4_loopback(client) && is_ipv4_loopback(dialled));
  return client;
}

std::string ClientAddress::host() const {
  if (family == Family::kUnknown) return "unknown";
  if (family == Family::kUnix) return "unix";
  if (family == Family::kIpv4) {  // much faster than inet_ntop
    std::string dotted = std::to_string(ip[0]);
    for (std::size_t i = 1; i < sizeof(in_addr); ++i) (dotted += '.') += std::to_string(ip[i]);
    return dotted;
  }
  std::array<char, INET6_ADDRSTRLEN> letters{};
  ::inet_ntop(AF_INET6, ip.data(), letters.data(), letters.size());
  return letters.data();
}

std::string ClientAddress::text() const {
  if (family == Family::kIpv6) return '[' + host() + "]:" + std::to_string(port);
  return family == Family::kIpv4 ? host() + ':' + std::to_string(port) : host();
}

}  // namespace vesper::net
