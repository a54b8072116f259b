// What a process needs before others can connect to it: certificates, bound ports and the peer
// secret. A node has an endpoint, and so has an empty process that listens for its cluster.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "apps/vesperd/port.h"
#include "apps/vesperd/secret.h"
#include "net/server/server.h"

namespace vesper {

struct PeerSecret {
  net::Secret secret;
  std::string why_alone = {};  // not empty: the secret is random, so it admits no peer
};

struct Endpoint {
  // Loads the certificates and binds the ports, and may block as bind_ports does. `is_member`: the
  // data directory has the node's peer URL, which counts if the one in `options` is outdated.
  // Requires: `options` has the node's own address, and the logger outlives the result.
  static Result<Endpoint> open(VesperdOptions& options, bool is_member, net::Logger& logger);

  // Requires: the ports are not handed over yet. Errors: those of find_secret.
  Result<PeerSecret> secret(const VesperdOptions& options) const;
  bool is_on_loopback() const;
  // Gives the ports to a server, which must not outlive this object.
  void hand_over(net::HttpServer& server);

  std::unique_ptr<net::NodeTls> peer_tls;    // nullptr: plain text
  std::unique_ptr<net::NodeTls> client_tls;  // of the listeners that serve no peers
  std::vector<Port> ports;
};

}  // namespace vesper
