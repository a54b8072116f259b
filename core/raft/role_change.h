// Why a node has changed its role, its term or its leader. The reason is only reported: no step of
// the protocol depends on it.
#pragma once

#include <cstdint>
#include <optional>

#include "core/base/time.h"
#include "core/base/types.h"

namespace vesper::raft {

enum class RoleCause : std::uint8_t {
  kNoLeader,       // the election timeout has passed, and the node knew no leader
  kLeaderSilent,   // the leader `peer` has sent nothing for `silence`
  kLearnerNeeded,  // see Raft::help_out
  kPreVoteWon,
  kElectionWon,
  kVotesRefused,  // in the pre-vote or in the election
  kLeaderHeard,   // `peer` leads
  kHigherTerm,    // in a message from `peer`
  kNoQuorum,      // this leader has heard no quorum for `silence`
  kHandedOver,    // to `peer`
  kTakesOver,     // the leader `peer` has sent TimeoutNow
  kTransferSeen,  // `peer` campaigns, because another leader hands over
  kRemoved,       // this leader is no longer a voter
  kRepair,        // see Raft::lead_anew_for_doubt
  // Raft cannot know the remaining causes. The node sets them (core/node/health/role_reporter.h).
  kStopping,  // kHandedOver in a graceful stop
  kSick,      // kHandedOver because of an ailment
  kPaused,    // a timeout has passed because the node itself did not run
};

struct RoleChange {
  RoleCause cause = RoleCause::kNoLeader;
  std::optional<NodeId> peer = {};
  Duration silence = {};
};

}  // namespace vesper::raft
