// Exchanges one kind of limit, of memory or of disk space, between the members: sends this node's
// limit to the peers, and keeps the last limit that each peer has sent.
#pragma once

#include <map>
#include <utility>

#include "core/node/api/policy.h"
#include "core/node/api/ports.h"
#include "core/raft/raft.h"

namespace vesper::node {

// `Limit` is an alternative of FrameBody.
template <class Limit>
class PeerLimits {
 public:
  PeerLimits(const raft::Raft& raft, FrameSink& peers) : raft_(raft), peers_(peers) {}

  void on_limit(NodeId from, Limit limit) { heard_[from] = limit; }
  // The last limit of each peer, including peers that are down or were removed.
  const std::map<NodeId, Limit>& heard() const { return heard_; }

  // Call it in each turn. Sends `own` to each member that has joined, if the term or the
  // configuration has changed, policy::kLimitInterval has passed, or `is_news` is true. Sends
  // nothing while no leader is known.
  void tell(Limit own, Instant now, bool is_news = false) {
    if (!raft_.leader()) return;
    const std::pair current(raft_.term(), raft_.configurations().latest_index());
    if (std::exchange(told_in_, current) == current && !is_news && now < tell_at_) return;
    tell_at_ = now + raft_.config().waits.of(policy::kLimitInterval);
    for (const raft::Member& each : raft_.configuration().members()) {
      if (each.id != raft_.id() && each.has_joined()) peers_.send_frame(each.id, own);
    }
  }

  // `heard_` must not contain this node, or the stored value would be used instead of the current
  // limit.
  void verify() const { VESPER_CHECK(!heard_.contains(raft_.id())); }

 private:
  const raft::Raft& raft_;
  FrameSink& peers_;
  std::map<NodeId, Limit> heard_;
  std::pair<Term, Index> told_in_;  // the term and the configuration's index at the last send
  Instant tell_at_;
};

}  // namespace vesper::node
