// Checks how leaders time the leases. (sim/check/clients/leases.h checks that none ends early.)
//   lease-abandoned  a lease that nobody renews ends, however often the leader changes
//   lease-clock      the lease clock runs only while a node leads
//   needless-entry   a leader gives a lease no deadline while it is renewed, and stores the clock
//                    only while a lease has one
#pragma once

#include <map>

#include "sim/check/node/facts.h"

namespace vesper::sim {

// All nodes share it. Its times count only while a leader could end leases.
struct LeaseLedger {
  struct Idle {
    ClusterId cluster;
    kv::Revision serial = 0;
    Duration since;
  };
  Duration served;
  std::map<kv::LeaseId, Idle> idle;
};

std::unique_ptr<NodeInvariants> lease_invariants(const NodeFacts& facts, LeaseLedger& ledger);

}  // namespace vesper::sim
