// An empty node whose initial cluster names only itself has nobody to ask whether that cluster
// exists. But if it does, its members call this node's peer URL. So the node listens there before
// it takes an id.
#pragma once

#include <string>
#include <vector>

#include "apps/vesperd/port.h"
#include "net/peers/handshake.h"

namespace vesper {

// The peer URL of the first caller that proves the secret, and its certificate if there is TLS.
// Empty: none has called in time. `own.id` is not used. All ports listen afterwards. Blocking.
// Errors: kIo.
Result<std::string> wait_for_caller(const std::vector<Port>& ports, const net::OwnIdentity& own,
                                    Duration time);

}  // namespace vesper
