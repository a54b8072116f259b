// Says why a cluster cannot work: which nodes it needs, and which fault keeps each of them away. A
// stopped clock is no such fault, because the node can still vote.
#pragma once

#include <optional>
#include <string>

#include "sim/check/liveness/ledger.h"
#include "sim/check/liveness/quorums.h"

namespace vesper::sim {

struct Blame {
  // Some configuration in force has no working majority, or a leader that may stay reaches none.
  bool is_stuck = false;
  // A fault explains every missing node.
  bool is_proved = false;
  // "needs 2 of {n0, n1, n2}; n1: ...; n2: ...". Empty if not stuck.
  std::string text;
};
Blame find_blame(const World& world, const FaultLedger& faults, const Group& group);

// The excuse of a cluster that cannot tell a slow member from the others; nothing if it can.
std::optional<Mark> why_sick_may_stay(const World& world);
// Whether a sick leader must give way to a healthy quorum (apps/manual/concepts/failures.md).
bool must_give_way(const World& world, const Group& group, NodeId leader);
// What still hinders the cluster without excusing it, as the end of a failure's text; or empty.
std::string lasting_hindrances(const World& world);
// Why the cluster has not formed, if a fault keeps a founder away.
std::optional<std::string> why_not_formed(const World& world, const FaultLedger& faults);

}  // namespace vesper::sim
