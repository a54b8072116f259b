// Checks how leaders time the leases. (sim/check/clients/leases.h checks that no lease ends early.)
// A leader can store a lease's deadline in the log, for later leaders. Such deadlines are measured
// on the replicated lease clock (core/store/lease_checkpoint.h).
//   lease-abandoned  a lease that nobody renews ends, however often the leader changes
//   lease-clock      the lease clock runs only while a node leads
//   lease-time       a leader promises a lease no time that an entry in its log would take away,
//                    and appends no deadline or end that takes away time that it has promised
//   needless-entry   a leader stores no deadline for a lease that is being renewed, and stores the
//                    lease clock only while some lease has a deadline
#pragma once

#include <map>

#include "sim/check/node/facts.h"

namespace vesper::sim {

// Records how long each lease has gone without a renewal. All nodes share one ledger. Its clock,
// `served`, advances only while some leader is able to end leases.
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
