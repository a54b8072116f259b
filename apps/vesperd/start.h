// Runs Bootstrap (core/bootstrap/bootstrap.h) with the real disk, clock and peers.
#pragma once

#include <string>

#include "apps/vesperd/options.h"
#include "core/bootstrap/place.h"
#include "net/logger.h"

namespace vesper {

// Blocking. Sets all in `options` that says who the node is, and the logger's id. `caller`: from
// Runtime::caller of an earlier attempt. Errors: as Bootstrap::result.
Result<node::Place> bootstrap(VesperdOptions& options, const std::string& caller,
                              net::Logger& logger);

// Blocking. A named node takes the spelling that the initial cluster has for its peer URLs.
void resolve_own_urls(VesperdOptions& options);

}  // namespace vesper
