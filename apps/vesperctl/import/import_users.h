// Copies users, roles and permissions from the source cluster of an import to the target. etcd's
// API does not give out passwords, so the new users have none. The copy never enables or disables
// authentication.
#pragma once

#include "apps/vesperctl/client/grpc_client.h"

namespace vesper::ctl::importing {

struct CopiedUsers {
  std::size_t users = 0;
  std::size_t roles = 0;
  bool are_enabled = false;           // whether the target has authentication enabled
  std::vector<std::string> left_out;  // what is not copied, and why
};

// `meanwhile` is called between requests to `target`, and may use `target` itself. Errors: those of
// GrpcClient.
Result<CopiedUsers> copy_users(GrpcClient& source, GrpcClient& target,
                               const std::function<Status()>& meanwhile);

}  // namespace vesper::ctl::importing
