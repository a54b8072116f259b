// Turns etcd's flags for TLS, tokens and allowed hosts into vesperd's options, as a part of
// adapter.h. A setting that vesperd cannot enforce at least as strictly as etcd is an error.
#pragma once

#include "apps/vesperd/etcd/values.h"
#include "apps/vesperd/options.h"

namespace vesper::etcd_start {

// Requires: the options have their listeners and identity. Errors: kInvalid.
Status adapt_security(const Values& values, VesperdOptions& options);

// Requires: the options have their secret. Errors: kInvalid (a flag asks to verify peers, and
// nothing does).
Status check_peer_protection(const Values& values, const VesperdOptions& options);

}  // namespace vesper::etcd_start
