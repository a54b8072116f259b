// Measures the traffic and the round-trip time to each other member, for /metrics. Vitals owns this
// class.
#pragma once

#include <map>

#include "core/base/time.h"
#include "core/raft/configuration.h"
#include "core/raft/message.h"
#include "net/histogram.h"
#include "net/loop/event_loop.h"

namespace vesper::net {

class PeerVitals {
 public:
  using RoundOfTerm = std::pair<Term, decltype(raft::HeartbeatReply::round)>;
  struct Peer {
    std::uint64_t bytes_sent = 0;
    std::uint64_t bytes_received = 0;
    Histogram round_trips;  // from a heartbeat to its reply; measured only while this node leads

    RoundOfTerm last;  // identifies the last heartbeat sent to the peer
    LoopTime last_at;
    std::optional<RoundOfTerm> timed;  // the heartbeat whose round trip is being measured
    LoopTime timed_at;
  };

  void meet(const raft::Configuration& members, NodeId self);
  // Call it for each outgoing Raft message.
  void on_message(const raft::Message& message, Duration heartbeat_interval);
  void on_sent(NodeId to, ByteView frame);
  void on_received(const SharedBytes& frame);

  const std::map<NodeId, Peer>& all() const { return peers_; }
  // How many heartbeats were sent more than two heartbeat intervals after the previous one.
  std::uint64_t late_heartbeats() const { return late_heartbeats_; }

 private:
  Peer* find(NodeId id);

  std::map<NodeId, Peer> peers_;
  std::uint64_t late_heartbeats_ = 0;
};

}  // namespace vesper::net
