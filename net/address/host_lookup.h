// Resolves a host name without blocking the caller. The system's resolver blocks, sometimes for
// seconds, so it runs on a separate thread. A numeric address needs no lookup.
#pragma once

#include <sys/socket.h>

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "core/base/result.h"

namespace vesper::net {

struct HostAddress {
  sockaddr_storage storage{};
  socklen_t size = 0;

  const sockaddr* get() const { return reinterpret_cast<const sockaddr*>(&storage); }
  // In digits, without the port.
  std::string host() const;
  // Whether only programs on this machine can reach it.
  bool is_loopback() const;
};

// Blocking. At least one address. Errors: kUnavailable, with the resolver's words.
Result<std::vector<HostAddress>> resolve_host(const std::string& host, std::uint16_t port);
bool is_numeric_host(const std::string& host);

class HostLookup {
 public:
  // Starts a lookup unless one is running.
  void begin(const std::string& host, std::uint16_t port);
  bool is_over() const;
  // Requires: is_over(). Empty if no address was found. Valid until the next begin().
  const std::vector<HostAddress>& found() const;
  // Why nothing was found. Requires: is_over().
  const std::string& problem() const;

 private:
  // Shared with the lookup's thread, which nobody waits for.
  struct Job;
  std::shared_ptr<Job> job_;
};

}  // namespace vesper::net
