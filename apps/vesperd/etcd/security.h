// The adapter's part for TLS, tokens and hosts. What cannot be kept at least as strictly as in etcd
// is an error. Pure.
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
