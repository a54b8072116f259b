// Keeps two connections to one peer: a control link and a bulk link, one for each class of frames
// (Lane in core/node/api/lane.h). On a single connection, a heartbeat would wait behind all entries
// that the kernel has already buffered. The peer treats both links alike, and need not know which
// is which.
//
// A saturated network delays and loses packets. Reconnecting after a timeout would add to the load,
// because long frames would be sent again from their start. So the bulk link has longer timeouts,
// and the control link decides whether the peer is reachable.
#pragma once

#include "net/peers/link.h"

namespace vesper::net {

// PeerLink (link.h) documents the member functions that have no comment here.
class PeerLanes {
 public:
  PeerLanes(const OwnIdentity& own, NodeId to, const std::vector<NodeAddress>& addresses,
            EventLoop& loop, Logger& logger);

  void send(ByteView frame);
  // Connects the control link. If the link is already open, tests whether its connection has ended.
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
  LoopTime touch_at_;         // when the idle bulk link needs an empty send to stay open
  std::uint64_t misses_ = 0;  // the control link's count of timeouts at the last end_round()
};

}  // namespace vesper::net
