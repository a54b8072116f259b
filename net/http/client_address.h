// The remote address of a connection. It is small, so each request can carry a copy.
#pragma once

#include <array>
#include <compare>
#include <cstdint>
#include <string>

namespace vesper::net {

struct ClientAddress {
  enum class Family : std::uint8_t { kUnknown, kUnix, kIpv4, kIpv6 };

  // Returns the address of the other end of a connected socket.
  static ClientAddress of_socket(int socket);
  // Returns the host without the port, such as "10.0.0.1", "::1", "unix" or "unknown".
  std::string host() const;
  // Returns the host, with the port in the case of an IP address: "10.0.0.1:4711", "[::1]:4711".
  std::string text() const;
  auto operator<=>(const ClientAddress&) const = default;

  std::array<unsigned char, 16> ip{};  // IPv4 uses the first four bytes
  std::uint16_t port = 0;
  Family family = Family::kUnknown;
  // Whether the client runs on the node's machine: the client's IP address equals the node's end of
  // the connection, or both are loopback addresses.
  bool is_on_this_machine = false;
};

}  // namespace vesper::net
