// A voter finds out whether it could do a leader's work much faster. It sends pings to the other
// voters, in the bulk lane and sized to match the leader's traffic. A quorum without the leader
// must answer each ping in time. The pings begin small and double, so a trial fails before it fills
// a narrow link. A long ping consists of many frames, because a leader's processor also spends its
// time on many small requests.
#pragma once

#include <set>

#include "core/node/api/ports.h"
#include "core/node/health/commit_latency.h"

namespace vesper::node {

// What a trial must achieve to be far better than `measured`.
Workload far_better_than(Workload measured, const raft::RaftConfig& config);
// To each voter but this node and its leader.
void tell_other_voters(const raft::Raft& raft, FrameSink& peers, const LinkProbe& probe);
bool is_quorum(const raft::Raft& raft, const std::set<NodeId>& nodes);

class Trial {
 public:
  enum class Needs : std::uint8_t { kQuorum, kAll };
  // The id of the frames of a ping that need no answer.
  static constexpr std::uint64_t kBallast = 0;

  // Sends the first ping.
  Trial(const raft::Raft& raft, FrameSink& peers, Workload goal, Instant now,
        Needs needs = Needs::kQuorum);

  // True: this answer completes the trial.
  bool on_pong(NodeId from, std::uint64_t id, Instant now);
  // A link that loses some frames is still far better than a leader that commits nothing.
  void repeat_lost_ping(Instant now);
  bool has_passed() const { return pings_left_ == 0; }
  void verify() const;

 private:
  void ping(Instant now);

  const raft::Raft& raft_;
  FrameSink& peers_;
  const Workload goal_;
  const Needs needs_;
  unsigned pings_left_ = policy::kTrialPings;
  unsigned repeats_left_ = policy::kLostPings;
  const Index commit_ = raft_.commit();  // at the start
  Instant pinged_at_;
  std::set<NodeId> answered_;
};

}  // namespace vesper::node
