// Turns the values of etcd's flags into vesperd's options, with etcd's defaults. Nothing after it
// knows in which way the node was started. Pure.
#pragma once

#include "apps/vesperd/etcd/values.h"
#include "apps/vesperd/options.h"

namespace vesper::etcd_start {

// Errors: kInvalid, naming the flag's place.
Status adapt(const Values& values, VesperdOptions& options);
// What a member with data need not get right. Requires: adapt() has passed. Errors: kInvalid.
Status check_first_start(const Values& values, const VesperdOptions& options);

// The first line of `etcd --version`, which scripts read.
std::string version_line();

}  // namespace vesper::etcd_start
