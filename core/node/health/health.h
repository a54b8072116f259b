// Keeps one sick machine from stopping its cluster's clients. A sick leader transfers leadership
// (succession.h). A sick follower reports its ailment, so that the service sends its clients to
// another member. Neither mechanism sends any message while the cluster is healthy.
#pragma once

#include "core/node/health/succession.h"
#include "core/node/health/uplink.h"

namespace vesper::node {

class Health {
 public:
  struct Inputs {
    raft::Raft& raft;
    const Index& applied;
    const storage::Wal& wal;
    const Freshness& freshness;
    const DiskHealth& disk_health;
    FrameSink& peers;
    Reporter& reporter;
  };
  explicit Health(const Inputs& inputs);

  CommitLatency& commit_latency() { return commit_latency_; }
  // Call it for each Raft message, after Raft has handled it or the node has dropped it.
  void on_message(const raft::Message& message, Instant now);
  void on_probe(NodeId from, const LinkProbe& probe, Instant now);
  // Call it in each turn, with the age of the oldest forwarded write in flight, and the total bytes
  // of such writes.
  void on_forwarded(Workload forwarded, Instant now);
  // Needs no timer, because heartbeats cause enough turns.
  void run_turn(Instant now);

  // Why this follower cannot serve in time, as of the last turn.
  std::optional<Ailment> ailment() const { return following_ ? following_->ailment : std::nullopt; }
  // Whether this follower was late with applying a commit in the last turn, which may be the
  // beginning of an ailment.
  bool is_lagging() const { return following_ && following_->is_lagging; }
  void verify() const;

 private:
  struct Following {
    Term term;
    Uplink uplink;
    std::uint64_t question = 0;             // the id of the leader's last request for a speed check
    std::optional<SpeedCheck> speed_check;  // the speed check for that request
    // The leader's commit indexes that this node has not applied yet, and how long each has waited.
    IndexLag commits{policy::kTimedCommits};
    std::optional<Ailment> ailment;
    bool is_lagging = false;
  };
  void follow_role(Instant now);
  void on_question(const LinkProbe& question, Instant now);
  void offer(Instant now);
  bool can_store_within(Duration time, Instant now) const;
  void tell_laggards(Instant now);
  std::optional<Ailment> examine(Instant now) const;

  const Inputs in_;
  CommitLatency commit_latency_;
  Succession succession_;
  std::optional<Following> following_;
  // Pings are answered in the next turn, as entries are. So a ping's round trip also shows whether
  // this node's processor is slow.
  std::vector<std::pair<NodeId, std::uint64_t>> pings_;
  std::optional<Instant> offered_at_;
  Instant next_telling_;
  Index earlier_commit_;  // the commit index at the previous round of tell_laggards
};

}  // namespace vesper::node
