// Adds the users, roles and permissions of the old cluster to those of the new one. etcd's API does
// not give out passwords, so new users have none. It never enables or disables the rules.
#pragma once

#include "apps/vesperctl/client/grpc_client.h"

namespace vesper::ctl::importing {

struct CopiedUsers {
  std::size_t users = 0;
  std::size_t roles = 0;
  bool are_enabled = false;           // in the new cluster
  std::vector<std::string> left_out;  // what is not copied, and why
};

// `meanwhile` is called between requests to the target, and may use it. Errors: GrpcClient's.
Result<CopiedUsers> copy_users(GrpcClient& source, GrpcClient& target,
                               const std::function<Status()>& meanwhile);

}  // namespace vesper::ctl::importing
