// Asks Raft for read indexes. A read index is the index that a node must have applied before it
// answers a linearizable read. A leader gets it from its read lease or by a round of heartbeats; a
// follower asks the leader. The requests have increasing ids, and each result is passed to all
// parts of the node, because a read index is valid for all reads that arrived before the request.
#pragma once

#include "core/node/api/environment.h"
#include "core/raft/raft.h"

namespace vesper::node {

class ReadIndex {
 public:
  explicit ReadIndex(raft::Raft& raft) : raft_(raft) {}

  RequestId next_id() const { return last_.next(); }
  // Makes a request with the id next_id(). Returns false if Raft refuses the request.
  // Requires: `now` was taken from the clock after the reads arrived. With an older time, a process
  // that was paused could use an expired lease.
  bool ask(Instant now) {
    last_ = next_id();
    if (raft_.read_by_lease(now, last_)) {
      ++lease_reads_;
      return true;
    }
    if (raft_.is_leader()) return raft_.read_index(last_).ok();
    if (!raft_.ask_read_index(now, last_).ok()) return false;
    ++follower_reads_;
    return true;
  }
  // Like `ask`, but for the node itself instead of a client. The request does not use the read
  // lease, and is not counted in NodeView.
  bool ask_for_node(Instant now) {
    last_ = next_id();
    return (raft_.is_leader() ? raft_.read_index(last_) : raft_.ask_read_index(now, last_)).ok();
  }
  void look(NodeView& view) const {
    view.lease_reads = lease_reads_;
    view.follower_reads = follower_reads_;
  }

 private:
  raft::Raft& raft_;
  RequestId last_;
  std::uint64_t lease_reads_ = 0;
  std::uint64_t follower_reads_ = 0;
};

}  // namespace vesper::node
