// The one rule for a sick leader: it gives way if it completes far less than another voter could.
// Its heartbeats still arrive, so nobody else would replace it.
//
// - If it is slow (pace.h), it asks the voters to prove that they are faster (trial.h), and gives
//   way once those that have, and those that it does not hear, are a quorum. If all are equally
//   slow, or the load is too high, none can.
// - If it has long been cut off from several voters, their clients get nothing. It gives way to a
//   voter that reaches all. With one cut link, nobody can tell which end is sick.
// - If its disk takes nothing (disk_health.h), any voter is better, and needs no proof.
//
// It tries its successors in turn. A transfer needs the whole log at the successor, which a bad
// link prevents. So if one fails although a quorum has proved itself, the leader resigns.
//
// At cluster version 4 a trial carries no bytes. For a fair comparison, the leader then holds
// writes back after the offers, and gives way only if it stays slow on empty links.
#pragma once

#include "core/node/flow/disk_health.h"
#include "core/node/health/trial.h"

namespace vesper::node {

class Succession {
 public:
  struct Inputs {
    raft::Raft& raft;
    std::function<Features()> features;
    const storage::Wal& wal;
    const DiskHealth& disk_health;
    const Pace& pace;
    FrameSink& peers;
    Reporter& reporter;
  };
  explicit Succession(const Inputs& inputs)
      : in_(inputs), election_(in_.raft.config().election_timeout_min) {}

  void on_offer(NodeId from, std::uint64_t question);
  // A leader's heartbeats cause enough turns.
  void run_turn(Instant now);
  // The leader must not append it now.
  bool holds_back(ByteView command, Instant now) const;
  void verify() const;

 private:
  struct Question {
    LinkProbe probe;
    Duration took;  // by the symptom
    bool is_severe = false;
    Instant asked_at;
    // Offers may wait in a sick link. So it ages only once a heartbeat of its time is answered.
    Round round;
    Instant ages_from;
    Instant repeat_at;  // a sick link may lose it
    Duration rest;      // until the next question; it doubles
    std::set<NodeId> offers;
    bool has_tried_transfer = false;
  };
  void ask(Workload symptom, Instant now);
  bool is_cut_off(Instant now) const;
  void seek_better_links(Instant now);
  bool is_open(Instant now) const;
  bool carries_bytes() const { return in_.features().has_loaded_trials; }
  bool is_outdone(Instant now) const;
  std::optional<NodeId> next_successor(Ailment ailment, Instant now);
  bool cannot_feed_successor(Instant now) const;
  void give_way(Ailment ailment, Instant now);

  const Inputs in_;
  const Duration election_;
  std::optional<Question> question_;
  std::optional<Question> question_for_all_;
  std::set<NodeId> tried_;
  Instant next_try_;
  Instant rests_until_;  // after it has held writes back
  Term term_;
};

}  // namespace vesper::node
