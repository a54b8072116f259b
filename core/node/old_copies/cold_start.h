// Lets the newest log win the election after a cold start. Raft lets any majority elect a leader,
// because some voter of each majority has every committed entry. But if a majority starts on old
// copies of their directories, only the other voters have the newest entries.
//
// So a member that starts tells the other members where its log ends, and asks for their ends. That
// includes learners, which may have become voters since the copy. Members that were added after the
// copy call by themselves (Membership::call_members), and are then asked too. The member grants no
// vote, and counts no pre-vote for itself, until it has heard
//   - all these members, and has listened for calls for a moment, or
//   - a voter that has had a leader since its own start, so that a failover does not wait.
// From then on the member helps only a log that is as new as the newest that it has heard of. All
// of this ends when the member has a leader, or after a bounded time.
//
// Replication owns this class.
#pragma once

#include <map>
#include <set>
#include <vector>

#include "core/node/api/ports.h"
#include "core/raft/raft.h"

namespace vesper::node {

class ColdStart {
 public:
  struct Inputs {
    const raft::Raft& raft;
    FrameSink& peers;
  };
  // `wait`: how long this node waits for silent members; 0: the node only answers others.
  ColdStart(const Inputs& inputs, Duration wait, Instant now);

  // Call it for each frame of this cluster.
  void on_frame_from(NodeId from, Instant now) {
    if (is_waiting(now)) note_caller(from, now);
  }
  void on_last_entry(NodeId from, const LastEntry& last, Instant now);
  // False: the message would help to elect a leader too early, and Raft must not get it now. This
  // class keeps the message for a moment, in case the missing voters are about to answer.
  bool admits(const raft::Message& message, Instant now);
  // The kept messages that Raft may get by now.
  std::vector<raft::Message> release(Instant now);
  // `may_ask`: the other voters would take this node's frames.
  void run_turn(bool may_ask, Instant now);
  Instant next_deadline() const { return ask_at_; }
  bool has_had_leader() const { return has_had_leader_; }
  void verify() const;

 private:
  struct Kept {
    raft::Message message;
    Instant until;
  };

  bool is_waiting(Instant now) const { return !has_had_leader_ && now < ends_at_; }
  void note_caller(NodeId caller, Instant now);
  std::vector<NodeId> unheard() const;
  bool has_heard_enough(Instant now) const;
  bool is_premature(const raft::Message& message, Instant now) const;
  LastEntry own_last_entry(bool asks) const;
  void note_leader() { has_had_leader_ = has_had_leader_ || in_.raft.leader().has_value(); }

  const Inputs in_;
  const Duration wait_;
  const Instant listens_until_;  // for the calls of members that this node does not know
  const Instant silent_until_;   // the end of the wait for silent members
  Instant ends_at_;              // later than that if a newer log is known
  Instant ask_at_;
  bool has_had_leader_ = false;
  bool has_heard_of_leader_ = false;
  std::set<NodeId> heard_;
  std::set<NodeId> callers_;           // members with an id that this node's log has not given out
  std::map<NodeId, Kept> kept_;        // the last message of each sender
  std::optional<LogPosition> newest_;  // of the logs that are newer than this node's, and may lead
  std::set<NodeId> askers_;            // that get an answer in the next turn
};

}  // namespace vesper::node
