// Compares the replicated state that the state's hash leaves out. (sim/check/safety/applied.h
// compares that hash, which covers keys, history, leases, users, alarms, sessions, and the table
// that deduplicates forwarded writes.)
//   state-machine-safety  after the same entry, all nodes have the same cluster version, and the
//                         same members with the same voter or learner status, addresses and
//                         published profiles
#pragma once

#include <map>

#include "sim/check/node/facts.h"

namespace vesper::sim {

class Replicas {
 public:
  // The node has just applied the entry `facts.applied`.
  void on_applied(const NodeFacts& facts);

 private:
  // A run of consecutive entries during which the cluster version and the members do not change.
  struct Stretch {
    Index last;
    NodeId witness;  // the first node that applied one of the entries
    ClusterVersion version;
    raft::Configuration members;
  };

  std::map<Index, Stretch> stretches_;  // by their first entry
};

}  // namespace vesper::sim
