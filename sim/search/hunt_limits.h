// Finite links, disks and processors in the random search. One seed in eight has no other theme: it
// belongs to a family that presses on one limit. Some others add mild limits to their faults.
#pragma once

#include "sim/search/hunt_chain.h"
#include "sim/search/hunt_small_disks.h"

namespace vesper::sim {

constexpr bool is_seed_of_limits(std::uint64_t seed) {
  return seed % 8 == 6 || is_seed_of_small_disks(seed);
}

// Fills a scenario that has only its name and seed. The families take turns.
void draw_hunt_limits(RandomStream draws, Scenario& scenario);
// Limits that delay the scenario's clients, but do not overload the cluster.
void draw_hunt_mild_limits(RandomStream draws, Scenario& scenario);

// Two clients pause in their backups while all keys are overwritten, sometimes at a full disk.
void draw_backups(RandomStream& draws, Scenario& scenario);
// Nodes restart after a large delete with the same memory, or after its compaction with less.
void draw_shrinking_store(RandomStream& draws, Scenario& scenario);

}  // namespace vesper::sim
