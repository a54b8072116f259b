// Failure detection: decides whether a leader considers a member alive. Raft and the rest of the
// node make all such decisions through a PeerView. Each caller chooses a timeout from Silence.
#pragma once

#include <algorithm>

#include "core/raft/config.h"
#include "core/raft/role.h"

namespace vesper::raft {

// The time without a message after which a member no longer counts as heard.
enum class Silence : std::uint8_t {
  // The minimum election timeout or more. Such a member is neither promoted nor made the leader,
  // does not count when the voters change, and is not waited for.
  kElection,
  // More than the minimum election timeout. A leader steps down if it hears no quorum.
  kOverElection,
  // More than the maximum election timeout. No snapshot or entry is kept for such a member.
  kOverLongestElection,
  // More than two heartbeat intervals. This short timeout is for a member that has never answered
  // this leader, and so was probably down before the election.
  kOverTwoHeartbeats,
};

class PeerView {
 public:
  // Measures each silence up to `now`.
  PeerView(const RaftConfig& config, Instant now) : config_(config), now_(now) {}
  // Measures each silence up to the newest message of any member, so time in which the leader
  // heard nobody does not count.
  static PeerView at_newest_message(const RaftConfig& config, const Leader& leader) {
    Instant newest;
    for (const Progress& each : leader.progress) newest = std::max(newest, each.heard_at);
    return {config, newest};
  }

  // Whether the member's last message is recent enough. A leader's election counts as a message
  // from every member. The result is meaningless for the leader itself, so the caller must handle
  // that case.
  bool is_heard(const Progress& member, Silence silence) const {
    switch (silence) {
      case Silence::kElection:
        return now_ - member.heard_at < config_.election_timeout_min;
      case Silence::kOverElection:
        return is_heard_within(member, config_.election_timeout_min);
      case Silence::kOverLongestElection:
        return is_heard_within(member, config_.election_timeout_max);
      case Silence::kOverTwoHeartbeats:
        return is_heard_within(member, config_.heartbeat_interval * 2);
    }
    VESPER_UNREACHABLE();
  }
  // Like is_heard, for a timeout that changes while the node runs.
  bool is_heard_within(const Progress& member, Duration time) const {
    return now_ - member.heard_at <= time;
  }

 private:
  const RaftConfig& config_;
  Instant now_;
};

}  // namespace vesper::raft
