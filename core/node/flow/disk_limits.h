// Keeps the store so small that every voter's disk has room for its snapshot. From cluster version
// 4 on, members tell each other how much room they have; a voter that has not reported is assumed
// to have as much room as this node. Replication owns this class, and MemoryBudget enforces the
// limits of keys and history.
//
// One full disk must not stop the cluster's writes. So DiskLimits ignores a voter whose disk is
// nearly filled by other files, or is too small for the present keys. That voter's room limits the
// store only if the remaining voters are too few for a quorum.
#pragma once

#include <map>
#include <vector>

#include "core/node/api/ports.h"
#include "core/node/flow/disk_budget.h"
#include "core/node/flow/peer_limits.h"

namespace vesper::node {

class DiskLimits {
 public:
  struct Inputs {
    const DiskBudget& budget;
    const raft::Raft& raft;
    const kv::StateMachine& machine;
    const Index& applied;
    Snapshots& snapshots;
    FrameSink& peers;
  };
  explicit DiskLimits(const Inputs& inputs) : in_(inputs) { derive(); }

  void on_limit(NodeId from, DiskLimit limit);
  // Call it after DiskBudget::run_turn.
  void run_turn(Instant now);
  // The store's limits. They change only in run_turn.
  const StoreLimits& of_store() const { return store_; }
  void verify() const;

 private:
  void derive();

  const Inputs in_;
  PeerLimits<DiskLimit> peers_{in_.raft, in_.peers};
  DiskLimit told_;                           // the last limit that this node sent
  std::map<NodeId, std::uint64_t> offered_;  // the size of the snapshot made for a stuck member
  StoreLimits store_;
  std::vector<std::uint64_t> rooms_;  // reused to avoid allocations
};

}  // namespace vesper::node
