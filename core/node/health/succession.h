// Makes a sick leader transfer leadership if it completes far less than another voter could. Such a
// leader's heartbeats still arrive, so no election would replace it.
//
// - A slow leader (commit_latency.h) asks the voters to prove that they are faster (trial.h). It
//   transfers leadership once the faster voters and the voters that cannot answer are together a
//   quorum. If all voters are equally slow, or the load is too high, no voter passes the trial.
// - If the leader has long been cut off from several voters, their clients get nothing. The leader
//   hands over to a voter that reaches all voters. With one cut link, nobody can tell which end is
//   sick.
// - If the leader's disk is full or hangs (disk_health.h), the leader hands over once a trial shows
//   that a quorum of the others has working disks, or they have committed an entry without it. So
//   storage that fails for all members causes no election.
//
// The leader tries its successors in turn. A transfer needs the whole log at the successor, which a
// bad link prevents. So if a transfer fails although a quorum has proved faster, the leader
// resigns.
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
    const CommitLatency& commit_latency;
    FrameSink& peers;
    Reporter& reporter;
  };
  explicit Succession(const Inputs& inputs)
      : in_(inputs), election_(in_.raft.config().election_timeout_min) {}

  void on_offer(NodeId from, std::uint64_t question);
  // Needs no timer, because a leader's heartbeats cause enough turns.
  void run_turn(Instant now);
  // Whether the leader must not append this command now.
  bool holds_back(ByteView command, Instant now) const;
  void verify() const;

 private:
  struct Question {
    LinkProbe probe;
    Duration took;  // the commit latency that caused the question
    bool is_severe = false;
    Instant asked_at;
    // Offers may wait in a sick link. So the question ages only after a quorum has answered this
    // round of heartbeats.
    Round round;
    Instant ages_from;
    Instant repeat_at;  // a sick link may lose it
    Duration rest;      // until the next question
    std::set<NodeId> offers;
    bool has_tried_transfer = false;
  };
  void ask(Workload symptom, Instant now);
  bool is_cut_off(Instant now) const;
  void repeat(Question& question, Instant now);
  bool is_better(NodeId voter, Ailment ailment, Instant now) const;
  void seek_successor(Ailment ailment, Instant now);
  bool is_open(Instant now) const;
  bool carries_bytes() const { return in_.features().has_loaded_trials; }
  bool is_outdone(Instant now) const;
  std::optional<NodeId> next_successor(Ailment ailment, bool resigns, Instant now);
  bool cannot_feed_successor(Instant now) const;
  void give_way(Ailment ailment, Instant now);

  const Inputs in_;
  const Duration election_;
  std::optional<Question> question_;
  std::optional<Question> challenge_;  // while the leader is cut off, or its disk fails
  std::optional<Index> failed_after_;  // the last entry when the disk was found to fail
  std::set<NodeId> tried_;
  Instant next_try_;
  Instant rests_until_;  // no question before then, because writes were held back
  Term term_;
};

}  // namespace vesper::node
