// The history of a run that an exploration keeps with each state, because invariants concern the
// whole run. Also the checks that need this history, the invariants over the whole cluster:
//   election-safety       at most one leader per term, across restarts
//   log-matching          if two logs (in memory or on disk) have an entry with the same index and
//                         term, they are identical up to that entry
//   state-machine-safety  no two nodes commit different entries at the same index
//   commit-durable        an entry that a node has committed is on the disks of a majority, in
//                         every later state
//   leader-completeness   a new leader has every entry that was committed in an earlier term
// sim/check has the same rules, so a path shows the same violation when it is run as a scenario.
// A ledger only grows, and a ledger with more content is never checked less strictly. machine.h
// has the checks that need only one node.
#pragma once

#include <compare>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <span>
#include <vector>

#include "sim/explore/catalog.h"

namespace vesper::sim::explore {

struct Ledger {
  struct Committed {
    Term term;
    std::uint32_t checksum = 0;
    Term by;  // the lowest term in which a node had it as committed
    auto operator<=>(const Committed&) const = default;
  };
  std::uint64_t led_terms = 0;  // one bit per term
  std::vector<Committed> committed;
  auto operator<=>(const Ledger&) const = default;
};

// Stores each distinct ledger once, as Catalog does with machines.
class Ledgers {
 public:
  using Id = std::uint32_t;
  Ledgers() { add({}); }

  static constexpr Id kEmpty = 0;
  Id add(const Ledger& ledger);
  const Ledger& ledger(Id id) const { return kept_[id].ledger; }
  // A ledger contains no node ids, so its hash is the same under every renaming.
  std::uint64_t hash(Id id) const { return kept_[id].hash; }

 private:
  struct Kept {
    Ledger ledger;
    std::uint64_t hash = 0;
  };
  std::deque<Kept> kept_;
  std::map<Ledger, Id> ids_;
};

// Checks the cluster after a step of `node`, and updates the ledger. `machines`: after that step.
std::optional<Finding> judge(const Catalog& catalog, std::span<const MachineId> machines,
                             std::uint32_t node, Term elected, Ledger& ledger);

}  // namespace vesper::sim::explore
