// Chooses where the node listens, and waits for a name or an address that the machine does not have
// yet. A machine may know its own name as a loopback address (Debian writes 127.0.1.1 into
// /etc/hosts), which the other members cannot reach. Then the node listens
//
//   on all addresses                    if every client needs a certificate;
//   on its address towards the members  if it has a secret or a certificate, but serves any client;
//   on loopback, with a warning         otherwise.
#pragma once

#include "apps/vesperd/options.h"
#include "core/base/result.h"
#include "net/logger.h"
#include "net/loop/file_descriptor.h"

namespace vesper {

// Blocking. Requires: the options have the addresses. Errors: those of net::bind_socket.
Result<net::FileDescriptor> bind_own_port(const VesperdOptions& options, net::Logger& logger);

}  // namespace vesper
