// Turns etcd's flags for TLS, tokens and allowed hosts into vesperd's options, as a part of
// adapter.h. A setting that vesperd cannot enforce at least as strictly as etcd is an error.
#pragma once

#include "apps/etcd_flags/values.h"
#include "apps/vesperd_options.h"

namespace vesper::etcd_start {

// Requires: options.listeners and options.identity are set. Errors: kInvalid.
Status adapt_security(const Values& values, VesperdOptions& options);

// Fails with kInvalid if a flag asks to verify peers, but neither a CA file with TLS nor a peer
// secret authenticates them. Requires: options.secret is set.
Status check_peer_protection(const Values& values, const VesperdOptions& options);

}  // namespace vesper::etcd_start
