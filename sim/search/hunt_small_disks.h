// The hunt's seeds whose disks are too small for all that their clients write.
#pragma once

#include "core/base/random.h"
#include "sim/scenario/scenario.h"

namespace vesper::sim {

constexpr bool is_seed_of_small_disks(std::uint64_t seed) {
  return seed % 12 == 7;
}

// Adds sizes, clients and faults to a cluster that has none.
void draw_small_disks(RandomStream& draws, Scenario& scenario);

}  // namespace vesper::sim
