// Tells the cluster of a fork (history_guard.h). The member that has found the fork takes no
// further part in the cluster, and repeats a ForkNotice. The leader then records where the two
// histories part, and raises a CORRUPT alarm, so that no client writes until an operator has chosen
// a side. The member stops once the alarm is raised, or after a while.
//
// Replication owns this class.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>

#include "core/node/api/ports.h"
#include "core/raft/raft.h"
#include "core/storage/wal.h"
#include "core/store/state_machine.h"

namespace vesper::node {

class ForkAlarm {
 public:
  struct Inputs {
    raft::Raft& raft;
    storage::Wal& wal;
    const kv::StateMachine& machine;
    FrameSink& peers;
  };
  explicit ForkAlarm(const Inputs& inputs) : in_(inputs) {}

  // --- At the member that stops ---

  // `starts`: of this node's log. `may_notify`: all members read a ForkNotice.
  void begin(NodeId leader, kv::TermStarts starts, bool may_notify, Instant now);
  bool has_begun() const { return own_.has_value(); }
  void on_noted();
  // For the operator. Requires: has_begun().
  std::string why() const;
  // False: the time has come to stop. Requires: has_begun().
  bool notify(Instant now);
  Instant next_deadline() const;

  // --- At the other members ---

  void on_notice(NodeId from, ForkNotice notice) { notices_[from] = std::move(notice); }
  // The next turn sends this node's LeaderHistory to the candidate.
  void on_stranger(NodeId candidate) { strangers_.insert(candidate); }
  // `starts`: of this node's log. Call this function before Raft::collect.
  void run_turn(kv::TermStarts starts, Instant now);

 private:
  struct Own {
    NodeId leader;
    ForkNotice notice;
    Instant repeat_at;
    Instant stop_at;
  };
  void raise(NodeId member, const ForkNotice& notice);
  bool propose(ByteView command);

  const Inputs in_;
  std::optional<Own> own_;
  std::map<NodeId, ForkNotice> notices_;  // that have arrived since the last turn
  std::set<NodeId> strangers_;
  std::map<NodeId, Instant> retry_at_;  // after a proposal for this member
};

}  // namespace vesper::node
