// Keeps the store so small that every voter's disk has room for its snapshot. From cluster version
// 4 on, members tell each other that room; a voter that has not told is taken to be like this node.
// Replication owns it, and MemoryBudget enforces the limits of keys and history.
//
// A voter whose disk is crowded, or too small for the present keys, has failed, and must not stop
// the others. Its room counts only if a quorum needs it.
#pragma once

#include <map>
#include <vector>

#include "core/node/api/ports.h"
#include "core/node/flow/disk_budget.h"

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
  // Call it after the budget's.
  void run_turn(Instant now);
  // Only run_turn changes them.
  const StoreLimits& of_store() const { return store_; }

 private:
  struct Peer {
    DiskLimit limit;
    std::uint64_t offered = UINT64_MAX;  // the size of the snapshot made for it, while it is stuck
  };
  struct Told {
    DiskLimit limit;
    Term term;
    Index configuration;
    bool operator==(const Told&) const = default;
  };

  void tell(Instant now);
  void derive();

  const Inputs in_;
  std::map<NodeId, Peer> peers_;  // a member that is down keeps its last limit
  StoreLimits store_;
  Told told_;
  Instant tell_at_;
  std::vector<std::uint64_t> rooms_;  // kept for its memory
};

}  // namespace vesper::node
