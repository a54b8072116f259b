// Judges each vote when it is granted, and each election when it is won. Without this, a wrong vote
// shows only if it happens to elect a second leader, or one that lacks a committed entry.
//   leader-completeness  a node votes only for a candidate whose log is not behind its own
//   election-safety      a node leads a term only after a quorum has sent it votes in that term
#pragma once

#include <map>
#include <set>

#include "sim/check/node/facts.h"

namespace vesper::sim {

class Ballots {
 public:
  void on_send(const raft::Message& message);
  void on_ready(const NodeFacts& facts, const raft::Ready& ready);

 private:
  struct Candidacy {
    Term term;
    LogPosition last_log;
    std::set<NodeId> voters;
  };

  void judge_vote(const NodeFacts& facts, const raft::Message& vote);
  void judge_victory(const NodeFacts& facts);

  std::map<NodeId, Candidacy> candidacies_;  // the latest of each node
};

}  // namespace vesper::sim
