// Refuses an --auth-token with which etcd would not start, or could not issue a token. vesper does
// not use the flag's keys, and signs its tokens in its own way. So without this check, users could
// log in to vesper under a setting with which nobody can log in to etcd.
#pragma once

#include "apps/etcd_flags/values.h"

namespace vesper::etcd_start {

// Reads the key files that the flag names. Errors: kInvalid.
Status check_auth_token(const Values& values);

}  // namespace vesper::etcd_start
