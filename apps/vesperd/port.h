// Chooses where the node listens, and waits for a name or an address that the machine does not have
// yet. A machine may know its own name as a loopback address (Debian writes 127.0.1.1 into
// /etc/hosts), which the other members cannot reach. In that case the node listens
//
//   on all addresses                    if every client needs a certificate;
//   on its address towards the members  if it has a secret or a certificate, but serves any client;
//   on loopback, with a warning         otherwise.
//
// A listen address that the operator has set explicitly is used unchanged.
#pragma once

#include "apps/vesperd/options.h"
#include "core/base/result.h"
#include "net/logger.h"
#include "net/loop/file_descriptor.h"

namespace vesper {

struct Port {
  net::FileDescriptor socket;
  net::Audience audience;
  bool is_tls;
  bool is_plain;  // a port may accept both TLS and plaintext
};

// Binds all ports, and blocks while it waits for an address. Where a listener has port 0, writes
// the port that the system chose into the listener and the client URLs in `options`.
// Requires: the options have listeners or addresses. Errors: those of net::bind_socket.
Result<std::vector<Port>> bind_ports(VesperdOptions& options, net::Logger& logger);
// Removes the files of the node's Unix sockets. Call it after the ports are closed.
void remove_socket_files(const VesperdOptions& options);

}  // namespace vesper
