// The KeepAlive requests of one node's clients, from their arrival to their answer. Only the leader
// counts the time of leases (lease_timers.h), so they go to it: one batch at a time, again after a
// loss or an election. Nothing is written to the log. StoreDriver owns it.
#pragma once

#include <deque>

#include "core/node/api/ports.h"
#include "core/node/api/store_options.h"
#include "core/raft/config.h"

namespace vesper::node {

class KeepAlives {
 public:
  struct Inputs {
    const StoreOptions& options;
    const Clock& clock;
    const raft::Raft& raft;
    FrameSink& peers;  // and this node itself
    Answers& answers;
  };
  KeepAlives(const Inputs& inputs, const Random& random);

  void add(RequestId request, KeepAlive asked);
  // Call it before Raft's work is collected.
  void send(Instant now);
  void on_reply(const LeaseReply& reply);
  void expire(Instant now);
  Instant next_deadline() const;
  void verify() const;

 private:
  struct Waiting {
    RequestId request;
    KeepAlive asked;
    Instant deadline;
  };

  const Inputs in_;
  std::deque<Waiting> waiting_;  // oldest first
  // Begins at a random number, so that a reply to an earlier life of the node does not count.
  std::uint64_t batch_;
  std::size_t sent_ = 0;                           // so many at the front are the end of that batch
  std::pair<Term, std::optional<NodeId>> leader_;  // that it was sent to
  std::vector<KeepAlive> questions_;               // of that batch
  Instant send_at_;
};

}  // namespace vesper::node
