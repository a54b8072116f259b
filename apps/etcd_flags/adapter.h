// Turns the values of etcd's flags into vesperd's options, with etcd's defaults. So the rest of
// vesperd works from the same options, whichever kind of flags the node was started with.
#pragma once

#include "apps/etcd_flags/values.h"
#include "apps/vesperd_options.h"

namespace vesper::etcd_start {

// Errors: kInvalid. The message names the flag, variable or line of the file that has the bad
// value.
Status adapt(const Values& values, VesperdOptions& options);
// Checks what matters only at a member's first start: the peer listener and the advertised peer
// URLs must agree about TLS. Requires: adapt() has passed. Errors: kInvalid.
Status check_first_start(const Values& values, const VesperdOptions& options);

// The first line of `etcd --version`, which scripts read.
std::string version_line();

}  // namespace vesper::etcd_start
