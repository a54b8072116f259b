// Measures the age of leases across changes of leader. LeaseTimers owns LeaseClock and Tenures.
#pragma once

#include <algorithm>

#include "core/raft/raft.h"

namespace vesper::node {

// The clock on which lease deadlines are measured, during one leader's term. Each leader resumes
// the clock from the last committed reading. So time without a leader is not counted, and the lease
// clock never runs ahead of the leaders' own clocks.
class LeaseClock {
 public:
  LeaseClock(Duration stored, Instant now, const raft::RaftConfig& times)
      : zero_(now - stored),
        began_(now),
        least_pause_(times.heartbeat_interval),
        longest_pause_(times.waits.of(kLongestPause)),
        due_(now + least_pause_) {}

  Duration reading(Instant at) const { return std::max(at, began_) - zero_; }
  Instant instant(Duration reading) const { return zero_ + reading; }

  // Whether the leader should store a reading in the Raft log. The interval between readings grows
  // with the age of the term. So a long term writes few readings, and when a short term ends, the
  // stored clock lacks at most a fifth of the term's duration.
  bool is_due(Instant at) const { return at >= due_; }
  void on_stored(Instant at) {
    due_ = at + std::max(least_pause_, std::min((at - began_) / 4, longest_pause_));
  }

 private:
  static constexpr FixedWait kLongestPause{WaitKind::kLeaseClock, Duration::seconds(60)};

  Instant zero_;
  Instant began_;
  Duration least_pause_;
  Duration longest_pause_;
  Instant due_;
};

// For how long this node has known each of the last two leaders.
class Tenures {
 public:
  void observe(const raft::Raft& raft, Instant now) {
    if (!raft.leader()) return;
    if (current_.term != raft.term()) previous_ = std::exchange(current_, {raft.term(), now, now});
    current_.until = now;
  }
  // How long this node knew the previous leader; zero if it never did. Requires: this node is the
  // leader.
  Duration of_predecessor(const raft::Raft& raft) const {
    const Index last = std::get<raft::Leader>(raft.role()).first_of_term.previous();
    return raft.log().contains({previous_.term, last}) ? previous_.until - previous_.from
                                                       : Duration();
  }

 private:
  struct Tenure {
    Term term;
    Instant from;
    Instant until;
  };
  Tenure previous_;
  Tenure current_;
};

}  // namespace vesper::node
