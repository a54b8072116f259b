// Caches the IP addresses of one peer's host name. While lookups fail or take long, the addresses
// from the last successful lookup stay in use, so an outage of DNS does not separate the members. A
// cached address is not trusted: the handshake shows whether the member is still there.
#pragma once

#include <map>

#include "net/address/host_lookup.h"

namespace vesper::net {

class KnownHost {
 public:
  void look_up(const std::string& host, std::uint16_t port) {
    addresses();  // keeps the result of the previous lookup, if nobody has read it yet
    lookup_.begin(host, port);
  }
  const HostLookup& lookup() const { return lookup_; }
  // Empty: no lookup has succeeded yet.
  const std::vector<HostAddress>& addresses() {
    if (lookup_.is_over() && !lookup_.found().empty()) found_ = lookup_.found();
    return found_;
  }

 private:
  HostLookup lookup_;
  std::vector<HostAddress> found_;
};

// Maps a peer's URL to the cached addresses of its host.
using KnownHosts = std::map<std::string, KnownHost>;

}  // namespace vesper::net
