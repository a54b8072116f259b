// Makes a sick leader transfer leadership if another voter could serve clients far better. Such a
// leader's heartbeats still arrive, so no election would replace it.
//
// - A slow leader (commit_latency.h) asks the voters to prove that they are faster (speed_check.h).
//   It transfers leadership once a quorum has passed this speed check. If at least one voter has
//   passed, voters that cannot answer also count towards that quorum. If all voters are equally
//   slow, or the load is too high, no voter passes the speed check.
// - If the leader has long been cut off from several voters, those voters cannot serve their
//   clients. The leader hands over to a voter that reaches all voters. A single cut link causes no
//   handover, because nobody can tell which end is sick.
// - If the leader's disk is full or hangs (disk_health.h), the leader hands over once a quorum of
//   the others has shown that their disks work: by a speed check, or by committing an entry without
//   the leader's disk. So storage that fails for all members causes no election.
//
// The leader tries one successor after another. A transfer succeeds only if the successor has the
// leader's whole log, and a bad link may prevent that. So if a transfer fails although a quorum has
// proved faster, the leader steps down.
#pragma once

#include "core/node/flow/disk_health.h"
#include "core/node/health/speed_check.h"

namespace vesper::node {

class Succession {
 public:
  struct Inputs {
    raft::Raft& raft;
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
  void verify() const;

 private:
  // A request to the voters to run a speed check. Each voter that passes answers with an offer.
  struct Question {
    LinkProbe probe;
    Duration took;  // the commit latency that caused the question
    bool is_severe = false;
    Index commit;  // the leader's, when it asked
    Instant asked_at;
    // A sick link may delay the offers. So the question's age is counted from `ages_from`, the time
    // at which a quorum had answered the heartbeat round `round`.
    Round round;
    Instant ages_from;
    Instant repeat_at;  // when to resend the question, which a sick link may lose
    Duration rest;      // the pause until the next question
    std::set<NodeId> offers;
    bool has_tried_transfer = false;
  };
  void ask(Workload symptom, Instant now);
  bool is_cut_off(Instant now) const;
  void repeat(Question& question, Instant now);
  bool is_better(NodeId voter, Ailment ailment, Instant now) const;
  void seek_successor(Ailment ailment, Instant now);
  bool is_open(Instant now) const;
  bool is_outdone(Instant now) const;
  std::optional<NodeId> next_successor(Ailment ailment, bool resigns, Instant now);
  bool cannot_feed_successor(Instant now) const;
  void give_way(Ailment ailment, Instant now);

  const Inputs in_;
  const Duration election_;
  std::optional<Question> question_;
  std::optional<Question> challenge_;  // the question of a leader that is cut off or has a bad disk
  std::optional<Index> failed_after_;  // the log's last index when the disk's failure was noticed
  std::set<NodeId> tried_;
  Instant next_try_;
  Term term_;
};

}  // namespace vesper::node
