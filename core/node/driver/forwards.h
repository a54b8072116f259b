// The leader's side of the writes that other members forward. The leader appends each write once. A
// write for which the leader has no room yet is queued here, because the forwarding member would
// notice a dropped write only after a long timeout. StoreDriver owns this class.
#pragma once

#include <map>

#include "core/node/api/policy.h"
#include "core/node/api/ports.h"
#include "core/node/flow/index_lag.h"
#include "core/node/flow/memory_budget.h"
#include "core/raft/raft.h"
#include "core/store/state_machine.h"

namespace vesper::node {

class Forwards {
 public:
  struct Inputs {
    const StoreOptions& options;
    const Clock& clock;
    raft::Raft& raft;
    const kv::StateMachine& machine;
    const Index& applied;
    Proposer& log;
    Reporter& reporter;
    const MemoryBudget& budget;
  };
  explicit Forwards(const Inputs& inputs) : in_(inputs) {}

  // Appends or queues the command. If neither is possible, the command is dropped, and the
  // forwarding member sends it again.
  void on_forward(NodeId from, ByteView command);
  // Call it before Raft::collect.
  void run_turn(Instant now);
  Instant next_deadline() const { return retry_at_; }
  void verify() const;

 private:
  // Identifies the last write that this leader has appended for one forwarding member.
  struct Proposed {
    Term term;
    std::uint64_t life = 0;
    std::uint64_t number = 0;
  };
  struct Held {
    SharedBytes command;  // contains a put, or grants a lease
    Instant until;
    bool has_put = false;
  };
  struct Queue {
    std::map<std::uint64_t, Held> by_number;
    std::size_t bytes = 0;
  };
  // Detects that this node is slow to apply committed entries. It measures the delay of one commit
  // index at a time.
  struct ApplyLag {
    ApplyLag() { sample.note(Index(), Instant()); }

    IndexLag sample{1};
    bool is_long = false;

    void follow(Index commit, Index applied, Instant now);
  };

  bool settle(const kv::CallCommand& call, bool has_put, Instant now);
  void retry(Queue& queue, Instant now);
  Duration retry_interval() const { return policy::kWriteRetry.in(in_.raft.config()); }

  const Inputs in_;
  std::map<NodeId, Proposed> proposed_;
  std::map<NodeId, Queue> held_;  // no queue is empty
  Instant retry_at_ = Instant::never();
  ApplyLag lag_;
  std::vector<std::byte> command_;
};

}  // namespace vesper::node
