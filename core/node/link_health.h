// A leader whose links are too slow to serve hands over to a voter with faster ones. Its heartbeats
// still arrive, so nobody else would replace it.
//
// 1. The leader samples its heartbeats: does a quorum answer within the limit? A timely answer ends
//    all that follows, so a healthy cluster sends nothing for this.
// 2. After several late ones, it asks the voters. Each pings the others, and offers to take over if
//    a quorum answers much faster. If all links are slow, or a quorum is busy, nobody offers.
// 3. The delay may come from the leader's own data, and would then follow the leadership. So it
//    holds writes back until its links are empty, and hands over only if the delay stays.
#pragma once

#include <optional>
#include <set>

#include "core/node/disk_health.h"

namespace vesper::node {

class LinkHealth {
 public:
  struct Inputs {
    Duration request_timeout;
    raft::Raft& raft;
    const kv::StateMachine& machine;
    const DiskHealth& disk_health;
    FrameSink& peers;
    Reporter& reporter;
  };
  explicit LinkHealth(const Inputs& inputs);

  void on_probe(NodeId from, const LinkProbe& probe, Instant now);
  // Any frame that arrives.
  void on_traffic(const FrameBody& body);
  // A leader's heartbeats cause enough turns.
  void run_turn(Instant now);
  // The leader must not append it now.
  bool holds_back(ByteView command, Instant now) const;

 private:
  struct Sample {
    Round round;
    Instant due;
  };
  struct Drain {
    NodeId successor;
    Instant ends;
    Round newest;  // at the last turn
    std::optional<Sample> timed;
    std::optional<Duration> excess;  // of the last timed round trip over the limit
  };
  // Since the last timely sample.
  struct Slowness {
    std::uint64_t samples = 0;
    std::size_t forwarded_bytes = 0;  // beyond what any link carries
    std::optional<std::uint64_t> question;
    std::optional<Drain> drain;
  };
  struct Leading {
    Term term;
    Instant last_turn;
    Instant rests_until;  // after a drain
    Sample sample;
    Slowness slowness;
  };
  // A voter measures its own round trips.
  struct Trial {
    NodeId leader;
    LinkProbe question;
    int passed = 0;
    Instant pinged_at;
    std::set<NodeId> answered;
  };

  bool leads() const {
    return leading_ && leading_->term == in_.raft.term() && in_.raft.is_leader();
  }
  bool is_draining(Instant now) const;
  bool is_unloaded(Instant now) const;
  void on_late_sample(Instant now);
  void on_offer(NodeId from, std::uint64_t question, Instant now);
  void drain(Instant now, Duration lateness);
  void ping(Instant now);
  void on_pong(NodeId from, std::uint64_t id, Instant now);
  void tell_voters(const LinkProbe& probe);

  const Inputs in_;
  const Duration limit_;
  std::optional<Leading> leading_;
  std::optional<Trial> trial_;
};

}  // namespace vesper::node
