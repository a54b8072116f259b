// Refuses an --auth-token with which etcd would not start, or could not issue a token. vesper signs
// its own tokens, so it would otherwise accept passwords where etcd accepts none.
#pragma once

#include "apps/vesperd/etcd/values.h"

namespace vesper::etcd_start {

// Reads the files of the keys. Errors: kInvalid.
Status check_auth_token(const Values& values);

}  // namespace vesper::etcd_start
