#include "net/peers/lanes.h"

#include <algorithm>

#include "core/node/api/lane.h"

namespace vesper::net {

namespace {

constexpr int kBulkPatience = 5;
constexpr std::chrono::seconds kBulkIdleTime{10};

}  // namespace

PeerLanes::PeerLanes(const OwnIdentity& own, NodeId to, const std::vector<NodeAddress>& addresses,
                     EventLoop& loop, Logger& logger)
    : control_(own, to, addresses, loop, logger),
      bulk_(own, to, addresses, loop, logger),
      loop_(loop) {
  bulk_.make_secondary(control_, kBulkPatience);
}

void PeerLanes::send(ByteView frame) {
  const bool is_bulk = node::lane_of(frame) == node::Lane::kBulk;
  // Sending zero bytes on the link that does not carry this frame opens that link and keeps it
  // open, also in a firewall's connection table. The first frame after an idle time then does not
  // have to wait for a handshake.
  if (!is_bulk || !control_.is_open()) control_.send(is_bulk ? ByteView() : frame);
  if (!is_bulk && loop_.now() < touch_at_) return;
  bulk_.send(is_bulk ? frame : ByteView());
  touch_at_ = loop_.now() + kBulkIdleTime;
}

void PeerLanes::set_addresses(const std::vector<NodeAddress>& addresses) {
  control_.set_addresses(addresses);
  bulk_.set_addresses(addresses);
}

void PeerLanes::end_round() {
  bulk_.take_along(control_);
  control_.end_round();
  // A timeout on the control link suggests a partition, so reconnect the bulk link too. On the old
  // connection, TCP's backoff would delay the next retransmission by seconds.
  if (misses_ != control_.misses()) {
    misses_ = control_.misses();
    bulk_.start_over();
    touch_at_ = {};
  }
  bulk_.end_round();
}

LoopTime PeerLanes::next_deadline() const {
  return std::min(control_.next_deadline(), bulk_.next_deadline());
}

void PeerLanes::close() {
  bulk_.close();
  control_.close();
}

}  // namespace vesper::net
