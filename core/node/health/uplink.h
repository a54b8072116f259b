// Detects a slow link from a follower to its leader. While forwarded writes take long, the follower
// pings the leader on the same connection, to learn whether the writes wait in the link or at the
// leader. If they wait in the link, the follower tests its links to the other voters
// (speed_check.h). If those links are fast, the fault is at the leader's end, and the follower
// tells the leader so.
#pragma once

#include "core/node/health/speed_check.h"

namespace vesper::node {

// A follower creates a new Uplink for each leader.
class Uplink {
 public:
  Uplink(const raft::Raft& raft, FrameSink& peers)
      : raft_(raft), peers_(peers), election_(raft.config().election_timeout_min) {}

  // `forwarded`: the age of the oldest forwarded write in flight, and the total bytes of such
  // writes.
  // Requires: there is a leader.
  void run_turn(Workload forwarded, Instant now);
  void on_pong(NodeId from, std::uint64_t id, Instant now);
  // Whether writes wait in the link for longer than `time`, and the fault is at the follower's end.
  bool is_slower_than(Duration time, Instant now) const;
  void verify() const;

 private:
  // The age of the oldest ping without an answer.
  Duration delay(Instant now) const { return pings_.empty() ? Duration() : now - pings_.front(); }

  const raft::Raft& raft_;
  FrameSink& peers_;
  const Duration election_;
  std::deque<Instant> pings_;  // when each unanswered ping was sent
  Instant next_ping_;
  bool was_quick_ = false;   // the last answer was fast, so the link has room for larger pings
  std::uint64_t bytes_ = 0;  // the peak bytes of forwarded writes while pings were unanswered
  std::optional<SpeedCheck> speed_check_;
  Instant tried_at_;
  Instant complains_until_;
};

}  // namespace vesper::node
