// Runs Bootstrap (core/bootstrap/bootstrap.h) with the real disk, clock and peers.
#pragma once

#include <functional>
#include <string>

#include "apps/vesperd/options.h"
#include "core/bootstrap/place.h"
#include "net/logger.h"

namespace vesper {

// What a starting node needs to contact an existing cluster.
struct ClusterContact {
  // The peer URL of a member whose message made this empty node repeat its start (Runtime::caller).
  // Empty at the first attempt.
  std::string caller;
  // With --auto-replace: returns the peer secret, or why the node could not run at this address.
  std::function<Result<net::Secret>(const std::string& address)> secret_at;
};

// Finds the node's id and peers, and stores them in `options` and `logger`. Blocks.
// Errors: those of Bootstrap::result.
Result<node::Place> bootstrap(VesperdOptions& options, const ClusterContact& contact,
                              net::Logger& logger);

// If the node has etcd's flags, replaces its peer URLs by its URLs in --initial-cluster, provided
// that both resolve to the same addresses. Blocks on DNS lookups.
void resolve_own_urls(VesperdOptions& options);

}  // namespace vesper
