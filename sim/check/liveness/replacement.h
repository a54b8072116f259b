// Decides whether a run with `auto_replace` still has to wait for a replacement, and for how long.
#pragma once

#include "sim/world/world.h"

namespace vesper::sim {

// True if a replacement is needed or unfinished, and nothing in the world hinders it: a quorum
// works, a spare is left, and a healthy process runs at every initial member's address.
bool is_replacement_due(const World& world);
// An upper bound for the leader's backoff at any address.
Duration longest_replacement_backoff(const World& world);

}  // namespace vesper::sim
