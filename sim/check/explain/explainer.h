// Says why a run has failed: what the violated rule means, and what is remarkable about the cluster
// at that moment. The runner owns one, adds its observers to the world, and asks it once. It only
// reads the world, so it changes no run.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

#include "sim/check/clients/leases.h"
#include "sim/check/explain/chronicle.h"
#include "sim/check/explain/refusals.h"
#include "sim/check/liveness/ledger.h"
#include "sim/world/observers.h"

namespace vesper::sim {

class Explainer {
 public:
  explicit Explainer(std::size_t machines) : ledger_(machines) {}

  Observers observers() { return {&ledger_, &chronicle_, &refusals_}; }
  // Lines "TOPIC: text" that each end in a newline. Call it between events.
  std::string explain(std::string_view violation, const World& world,
                      const LeaseChecker& leases) const;

 private:
  FaultLedger ledger_;  // its own, because a live run does not feed that of the checkers
  Chronicle chronicle_;
  Refusals refusals_;
};

}  // namespace vesper::sim
