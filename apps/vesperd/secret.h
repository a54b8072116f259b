// The secret that the nodes of a cluster share (net/peers/handshake.h). Nodes that only this
// machine can reach need no set-up: the first one writes a secret to the user's folder, and all use
// it.
#pragma once

#include "apps/vesperd_options.h"
#include "core/base/result.h"
#include "net/peers/handshake.h"

namespace vesper {

// It has the secret itself, or the word "insecure". Errors: kInvalid.
Status read_secret_variable(SecretOptions& options);

// `is_local`: the node listens only on a loopback address. Errors: kInvalid, kIo; they say what to
// do.
Result<net::Secret> find_secret(const SecretOptions& options, bool is_local);

}  // namespace vesper
