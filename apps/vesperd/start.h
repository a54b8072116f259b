// Runs Bootstrap (core/bootstrap/bootstrap.h) with the real disk, clock and peers.
#pragma once

#include <string>

#include "apps/vesperd/options.h"
#include "core/bootstrap/place.h"
#include "net/logger.h"

namespace vesper {

// What the node needs to deal with a cluster that exists.
struct ClusterContact {
  std::string caller;  // Runtime::caller of an earlier attempt; empty: none
  net::Secret secret;  // needed only with --auto-replace
};

// Finds the node's id and peers, and stores them in `options` and `logger`. Blocks.
// Errors: those of Bootstrap::result.
Result<node::Place> bootstrap(VesperdOptions& options, const ClusterContact& contact,
                              net::Logger& logger);

// Blocking. A named node takes the spelling that the initial cluster has for its peer URLs.
void resolve_own_urls(VesperdOptions& options);

}  // namespace vesper
