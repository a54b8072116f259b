// Decides whether a run with `auto_replace` must still wait for a lost member to be replaced, and
// for how long.
#pragma once

#include "sim/world/world.h"

namespace vesper::sim {

// True if a replacement is needed or unfinished, and nothing in the world hinders it: a quorum
// works, an unused member id is left (WorldConfig::spares), and a healthy process runs at every
// initial member's address.
bool is_replacement_due(const World& world);
// An upper bound for how long the leader waits between two replacements at the same address.
Duration longest_replacement_backoff(const World& world);

}  // namespace vesper::sim
