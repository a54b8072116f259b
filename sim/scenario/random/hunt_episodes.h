// Combines the faults of the random search (hunt_faults.h) into episodes. In most episodes a first
// fault brings a node into a transient state, such as an election, and a second fault strikes while
// that state lasts. Hunts and the table [nemesis] of a scenario both draw their faults here.
#pragma once

#include <span>
#include <vector>

#include "sim/scenario/random/hunt_faults.h"

namespace vesper::sim::hunt {

// A transient state that an episode can aim at.
struct Aim {
  Transient state;
  std::uint64_t weight;
  std::span<const FaultKind> fitting;  // faults of the resource that the state depends on most
};

// The states that the scenario can reach.
std::vector<Aim> aims_in(const Scenario& scenario);
// Adds a fault that leads to the state. Returns a node in the state, or one that is about to be.
Selector aim_at(StepChain& chain, Transient state);
// Adds a random fault of `kinds`. Returns false if it finds none that both fits the scenario and is
// permitted by the chain.
bool strike(StepChain& chain, std::span<const FaultKind> kinds, const Selector& who);
// With `ends_load`, the clients stop before the second fault, so that no request heals the damage.
void draw_episode(StepChain& chain, std::span<const FaultKind> kinds, bool ends_load);

}  // namespace vesper::sim::hunt
