// Appends a leader's commands to its Raft log, unless the leader is overloaded or its disk is full.
#pragma once

#include <deque>

#include "core/node/flow/disk_health.h"

namespace vesper::node {

class Appender {
 public:
  struct Inputs {
    Duration request_timeout;
    Duration call_timeout;
    std::size_t unwritten_bytes_max;
    raft::Raft& raft;
    storage::Wal& wal;
    const Index& applied;
    DiskHealth& disk_health;
  };
  explicit Appender(const Inputs& inputs) : in_(inputs) {}

  // Returns why not. Requires: this node is the leader.
  std::optional<Answer> append(Proposal proposal, Instant now);

 private:
  // All proposals that were made at the same time.
  struct Waiting {
    Instant since;
    Index last;
  };
  Duration longest_wait(Instant now);

  const Inputs in_;
  Term term_;
  std::deque<Waiting> waiting_;  // uncommitted; ordered by index, and so by time
};

}  // namespace vesper::node
