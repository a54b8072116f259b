// By a speed check, a voter finds out whether it could do the leader's work much
// faster. The voter pings the other voters on the connections that carry entries (the bulk lane). A
// quorum without the leader must answer each ping in time. The pings begin small and double until
// they match the leader's traffic, so a speed check fails before it saturates a slow link. A large
// ping is split into many frames, to imitate the processor load of a leader's many small requests.
#pragma once

#include <set>

#include "core/node/api/ports.h"
#include "core/node/health/commit_latency.h"

namespace vesper::node {

// What a speed check must achieve to be far better than `measured`.
Workload far_better_than(Workload measured, const raft::RaftConfig& config);
// Sends the probe to each voter except this node and the leader.
void tell_other_voters(const raft::Raft& raft, FrameSink& peers, const LinkProbe& probe);
bool is_quorum(const raft::Raft& raft, const std::set<NodeId>& nodes);

class SpeedCheck {
 public:
  enum class Needs : std::uint8_t { kQuorum, kAll };
  // A large ping is split into several frames. All frames except the last have this id: they only
  // add load, and get no answer.
  static constexpr std::uint64_t kBallast = 0;

  // Sends the first ping.
  SpeedCheck(const raft::Raft& raft, FrameSink& peers, Workload goal, Instant now,
             Needs needs = Needs::kQuorum);

  // Returns true if this answer makes the speed check pass.
  bool on_pong(NodeId from, std::uint64_t id, Instant now);
  // Resends an unanswered ping, but only if nothing was committed since the speed check began. A
  // voter whose link loses some frames is still far better than a leader that commits nothing.
  void repeat_lost_ping(Instant now);
  bool has_passed() const { return pings_left_ == 0; }
  void verify() const;

 private:
  void ping(Instant now);

  const raft::Raft& raft_;
  FrameSink& peers_;
  const Workload goal_;
  const Needs needs_;
  unsigned pings_left_ = policy::kSpeedCheckPings;
  unsigned repeats_left_ = policy::kLostPings;
  const Index commit_ = raft_.commit();  // the commit index when the speed check began
  Instant pinged_at_;
  std::set<NodeId> answered_;
};

}  // namespace vesper::node
