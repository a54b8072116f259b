// Says why a run has failed: what the violated rule means, and what is remarkable about the cluster
// at that moment. The runner owns an Explainer, adds observers() to the world, and calls explain()
// once. An Explainer only reads the world, so it never changes a run.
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
  // Returns lines of the form "TOPIC: text\n". During an event, a node may be half updated.
  std::string explain(std::string_view violation, const World& world,
                      const LeaseChecker& leases) const;
  // The line "faults:" alone. It reads no node, so it may be called at any time.
  std::string explain_faults(const World& world) const;
  // The line "node:", about the node whose code was running. Reads that node.
  static std::string explain_acting(NodeId node, const World& world);

 private:
  // Explainer needs its own ledger: under `vesper-sim serve`, the checkers' ledger gets no events.
  FaultLedger ledger_;
  Chronicle chronicle_;
  Refusals refusals_;
};

}  // namespace vesper::sim
