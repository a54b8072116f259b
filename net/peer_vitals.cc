#include "net/peer_vitals.h"

#include "core/node/api/wire.h"

namespace vesper::net {

// Round trips are sampled only at this interval, because a measurement has a cost: until the reply
// arrives, each short frame from the peer is decoded a second time here.
constexpr std::chrono::milliseconds kRoundTripInterval{200};
constexpr std::size_t kHeartbeatReplyBytesMax = 128;

void PeerVitals::meet(const raft::Configuration& members, NodeId self) {
  std::erase_if(peers_, [&](const auto& each) { return members.find(each.first) == nullptr; });
  for (const raft::Member& each : members.members()) {
    if (each.id != self) peers_.try_emplace(each.id);
  }
}

PeerVitals::Peer* PeerVitals::find(NodeId id) {
  const auto found = peers_.find(id);
  return found == peers_.end() ? nullptr : &found->second;
}

void PeerVitals::on_message(const raft::Message& message, Duration heartbeat_interval) {
  const auto* heartbeat = std::get_if<raft::HeartbeatRequest>(&message.body);
  Peer* const peer = heartbeat == nullptr ? nullptr : find(message.to);
  if (peer == nullptr) return;
  const RoundOfTerm round(message.term, heartbeat->round);
  // A resent heartbeat is not timed, because the reply could belong to the first transmission.
  if (round == peer->last) return;
  const LoopTime now = std::chrono::steady_clock::now();
  const std::chrono::nanoseconds gap = now - std::exchange(peer->last_at, now);
  const bool is_same_term = std::exchange(peer->last, round).first == message.term;
  if (is_same_term && gap.count() > 2 * heartbeat_interval.nanoseconds()) ++late_heartbeats_;
  if (peer->timed || now - peer->timed_at < kRoundTripInterval) return;
  peer->timed = round;
  peer->timed_at = now;
}

void PeerVitals::on_sent(NodeId to, ByteView frame) {
  if (Peer* const peer = find(to)) peer->bytes_sent += frame.size();
}

void PeerVitals::on_received(const SharedBytes& frame) {
  if (frame.size() < node::kFrameHeaderBytes) return;
  Peer* const peer = find(node::frame_ends(frame.view()).from);
  if (peer == nullptr) return;
  peer->bytes_received += frame.size();
  if (!peer->timed || frame.size() > kHeartbeatReplyBytesMax) return;
  const Result<node::Frame> decoded = node::decode_frame(frame);
  const auto* message = decoded.ok() ? std::get_if<raft::Message>(&decoded.value().body) : nullptr;
  if (message == nullptr) return;
  RoundOfTerm round(message->term, {});
  if (const auto* reply = std::get_if<raft::HeartbeatReply>(&message->body))
    round.second = reply->round;
  if (round == *peer->timed)
    peer->round_trips.add(std::chrono::steady_clock::now() - peer->timed_at);
  // A reply to a later heartbeat, or a message of a later term, also ends the measurement: the
  // awaited reply then counts as lost.
  if (round >= *peer->timed) peer->timed.reset();
}

}  // namespace vesper::net
