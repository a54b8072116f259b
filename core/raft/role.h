// The state that a server has only as a follower, a candidate or a leader (paper figures 2 and 4).
// Raft owns this state, and shows it through Raft::role.
#pragma once

#include <deque>
#include <optional>
#include <variant>
#include <vector>

#include "core/base/time.h"
#include "core/raft/progress.h"

namespace vesper::raft {

// A follower cannot touch leader state, because it has none.
struct Follower {
  std::optional<NodeId> leader;
};
struct Candidate {
  bool pre_vote = true;  // false: the election itself
  std::vector<NodeId> granted;
  std::vector<NodeId> refused;
  // Pre-vote round only: the votes of this term's own election, which timed out. Late votes are
  // still added (count_late_vote). Empty if there was no such election.
  std::vector<NodeId> votes = {};
  // It led the previous term and campaigns again to repair voters in doubt (doubt.cc).
  bool leads_anew = false;
};
struct Leader {
  // One for each member of the latest configuration, in its order. This node may be one of them.
  std::vector<Progress> progress;
  // The no-op that begins this term: reads wait until it is committed.
  Index first_of_term;
  Round last_round;  // the last heartbeat round that was sent
  Instant next_heartbeat;
  struct WaitingRead {
    RequestId request;
    Round round;  // 0: no round was sent since the read arrived
    Index index;  // the commit index when that round was sent
    // Set: this is a follower's batch, not this node's own request.
    std::optional<NodeId> asker;
    ReadBatch batch;
  };
  std::deque<WaitingRead> reads;  // oldest first
  std::size_t own_reads = 0;      // those without an asker
  std::size_t uncommitted_bytes = 0;
  struct Transfer {
    NodeId target;
    Instant ends_at;    // then this leader accepts proposals again
    Instant next_tell;  // when to send TimeoutNow again, because it may be lost
  };
  std::optional<Transfer> transfer;  // in progress
  // True from the start of a transfer to the end of the term. Its TimeoutNow may arrive late and
  // let another node be elected while this one is still heard.
  bool has_begun_transfer = false;
  // Whether some voter is in doubt that only a leader of a later term can repair.
  bool has_voters_in_doubt = false;
  // Heartbeat rounds that no majority has acknowledged yet, oldest first. Only with leases.
  struct SentRound {
    Round round;
    Instant sent_at;
  };
  std::deque<SentRound> sent_rounds;
  Instant lease_until;
};
using RoleState = std::variant<Follower, Candidate, Leader>;

// nullptr if `member` is not a member.
Progress* progress_of(Leader& leader, NodeId member);
const Progress* progress_of(const Leader& leader, NodeId member);

}  // namespace vesper::raft
