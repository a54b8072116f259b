// Decides whether the leader appends a client's command. Admission::admit runs all checks, and
// appends the command that passes them to the Raft log. The disk and memory budgets do the
// accounting. A put can also be refused before it gets here; core/README.md lists those places
// under "A put". Replication owns this class.
#pragma once

#include "core/node/flow/disk_health.h"
#include "core/node/flow/index_lag.h"
#include "core/node/flow/memory_budget.h"

namespace vesper::node {

class Admission {
 public:
  struct Inputs {
    Duration request_timeout;
    Duration call_timeout;
    std::size_t unwritten_bytes_max;
    raft::Raft& raft;
    storage::Wal& wal;
    const Index& applied;
    DiskBudget& disk_budget;
    const StoreLimits& store_limits;
    DiskHealth& disk_health;
    const kv::StateMachine& machine;
  };
  explicit Admission(const Inputs& inputs) : in_(inputs) {}

  // The state of the store's driver at the time of a proposal.
  struct Load {
    std::size_t unapplied = 0;      // committed entries that the driver has taken from Raft
    std::size_t room_to_apply = 0;  // how many more bytes of entries the driver would take
    std::size_t unapplied_memory = 0;
    const MemoryBudget& memory;
  };
  // Appends the command, or returns why not. Requires: this node is the leader.
  std::optional<Answer> admit(Proposal proposal, const Load& load, Instant now);

  void verify() const;

 private:
  std::optional<Answer> claim_memory(const Proposal& proposal, const Load& load) const;
  std::optional<Answer> claim_disk(const Proposal& proposal) const;
  std::optional<Answer> append(Proposal proposal, Instant now);
  Duration longest_wait(Instant now);

  const Inputs in_;
  Term term_;
  IndexLag uncommitted_;  // the proposals of `term_`
};

}  // namespace vesper::node
