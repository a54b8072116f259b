// The two links to one peer, one for each lane (core/node/api/lane.h). On a single connection, a
// heartbeat would wait behind all entries that the kernel has already taken. The peer treats both
// alike, and need not know which is which.
//
// A full link delays and loses packets, and a new connection would have to send long frames from
// their start. So the bulk link is patient, and the control link decides whether the peer is there.
#pragma once

#include "net/peers/link.h"

namespace vesper::net {

// Its functions are those of PeerLink.
class PeerLanes {
 public:
  PeerLanes(const OwnIdentity& own, NodeId to, const std::vector<NodeAddress>& addresses,
            EventLoop& loop, Logger& logger);

  void send(ByteView frame);
  // Connects, or finds out that the connection has ended.
  void probe() { control_.send({}); }
  void set_addresses(const std::vector<NodeAddress>& addresses);
  void set_record(SharedBytes record) { control_.set_record(std::move(record)); }
  void on_answer(PeerLink::OnAnswer then) { control_.on_answer(std::move(then)); }
  void end_round();
  LoopTime next_deadline() const;
  void close();
  bool is_open() const { return control_.is_open(); }
  std::uint64_t failures() const { return control_.failures() + bulk_.failures(); }

 private:
  PeerLink control_;
  PeerLink bulk_;
  EventLoop& loop_;
  LoopTime touch_at_;         // when the bulk link has been idle for too long
  std::uint64_t misses_ = 0;  // of the control link, at the end of the last round
};

}  // namespace vesper::net
