#include "net/peers/links.h"

#include <algorithm>
#include <utility>

namespace vesper::net {

void PeerLinks::meet(const raft::Configuration& configuration) {
  members_.clear();
  for (const raft::Member& member : configuration.members()) members_.push_back(member.id);
  for (auto at = peers_.begin(); at != peers_.end();) {
    auto& [id, peer] = *at;
    // It was moved, or an addition was rolled back and another node got the same id.
    if (has_moved(id, peer)) {
      at = drop(at);
      continue;
    }
    if (configuration.find(id) != nullptr) {
      peer.left = 0;
      peer.link->set_alternatives(book_.alternatives(id));
    } else if (peer.left == 0) {
      peer.left = ++left_;
    }
    ++at;
  }
}

void PeerLinks::follow(NodeId id, const NodeAddress& announced) {
  if (const auto at = peers_.find(id); at != peers_.end() && has_moved(id, at->second)) drop(at);
  if (Peer* peer = peer_of(id)) peer->link->also_try(announced);
}

bool PeerLinks::has_moved(NodeId id, const Peer& peer) const {
  const auto address = book_.find(id);
  return address && *address != peer.link->address();
}

PeerLinks::Peers::iterator PeerLinks::drop(Peers::iterator peer) {
  peer->second.link->close();
  ended_.push_back(std::move(peer->second.link));
  return peers_.erase(peer);
}

void PeerLinks::send(NodeId to, ByteView frame) {
  if (Peer* peer = peer_of(to)) peer->link->send(frame);
}

PeerLinks::Peer* PeerLinks::peer_of(NodeId id) {
  if (const auto found = peers_.find(id); found != peers_.end()) return &found->second;
  const auto address = book_.find(id);
  if (!address) return nullptr;
  const bool is_member = std::binary_search(members_.begin(), members_.end(), id);
  Peer peer{std::make_unique<PeerLanes>(own_, id, *address, loop_, logger_),
            is_member ? 0 : ++left_};
  peer.link->set_alternatives(book_.alternatives(id));
  make_room();
  return &peers_.emplace(id, std::move(peer)).first->second;
}

void PeerLinks::make_room() {
  if (peers_.size() < kLinks) return;
  auto first = peers_.end();
  for (auto at = peers_.begin(); at != peers_.end(); ++at) {
    if (at->second.left > 0 && (first == peers_.end() || at->second.left < first->second.left)) {
      first = at;
    }
  }
  if (first != peers_.end()) drop(first);
}

void PeerLinks::end_round() {
  for (auto& [id, peer] : peers_) peer.link->end_round();
  ended_.clear();
}

LoopTime PeerLinks::next_deadline() const {
  LoopTime first = kNever;
  for (const auto& [id, peer] : peers_) first = std::min(first, peer.link->next_deadline());
  return first;
}

void PeerLinks::on_stop() {
  for (auto& [id, peer] : peers_) peer.link->close();
  ended_.clear();
}

}  // namespace vesper::net
