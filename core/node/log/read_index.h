// Asks Raft for read indexes: by the lease, by a round of heartbeats, or from the leader. The
// requests have increasing ids, and every part of the node hears every result. It does not matter
// which part has asked, because a read index is valid for all reads that arrived before the
// request.
#pragma once

#include "core/node/api/environment.h"
#include "core/raft/raft.h"

namespace vesper::node {

class ReadIndex {
 public:
  explicit ReadIndex(raft::Raft& raft) : raft_(raft) {}

  RequestId next_id() const { return last_.next(); }
  // Uses up next_id(). False: Raft refuses. Requires: `now` was read after the reads arrived,
  // because the process may have been paused, and the lease may be over.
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
  // Like `ask`, for the node's own use: it does not use the lease, and is not counted.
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
