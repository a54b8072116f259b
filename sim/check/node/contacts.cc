#include "sim/check/node/contacts.h"

#include "core/node/api/wire.h"

namespace vesper::sim {

namespace {

// Reads a frame's bytes directly, because decoding all frames would slow the simulator.
// core/node/api/wire.h and core/raft/codec.cc have the layout.
struct RawMessage {
  enum Kind : std::uint8_t {
    kPreVoteRequest = 1,
    kPreVoteReply = 2,
    kVoteRequest = 3,
    kVoteReply = 4,
    kAppendReply = 6,
    kHeartbeatReply = 8,
    kSnapshotReply = 12,
    kReadIndexRequest = 13,
    kReadIndexReply = 14,
    kHeartbeatReplyInDoubt = 15,
  };
  static constexpr std::size_t kFields = node::kFrameHeaderBytes + 9;

  std::uint64_t at(std::size_t offset) const {
    return load_little<std::uint64_t>(frame.data() + offset);
  }
  ClusterId cluster() const { return ClusterId(at(16)); }
  Incarnation incarnation() const { return Incarnation(at(24)); }
  Term term() const { return Term(at(node::kFrameHeaderBytes + 1)); }
  bool is_heartbeat_reply() const {
    return kind == kHeartbeatReply || kind == kHeartbeatReplyInDoubt;
  }
  Round round() const { return is_heartbeat_reply() ? Round(at(kFields)) : Round(); }
  Term doubt() const { return kind == kHeartbeatReplyInDoubt ? Term(at(kFields + 8)) : Term(); }
  bool answers_leader() const {
    return is_heartbeat_reply() || kind == kAppendReply || kind == kSnapshotReply;
  }
  // Whether a leader sends it, or a candidate that asks for a real vote.
  bool courts() const {
    return !answers_leader() && kind != kPreVoteRequest && kind != kPreVoteReply &&
           kind != kVoteReply && kind != kReadIndexRequest && kind != kReadIndexReply;
  }
  // A pre-vote changes no term, and a leader ignores a candidate that no leader has sent.
  bool deposes_leader() const {
    const bool grants_pre_vote = kind == kPreVoteReply && frame[kFields] != std::byte{0};
    return kind != kPreVoteRequest && kind != kVoteRequest && !grants_pre_vote;
  }

  ByteView frame;
  std::uint8_t kind = std::to_integer<std::uint8_t>(frame[node::kFrameHeaderBytes]);
};

}  // namespace

void Contacts::on_raft_frame(NodeId from, ByteView frame) {
  const RawMessage message{frame};
  const Term term = message.term();
  if (message.courts() && term >= node_.raft()->term()) courted_at_ = node_.now();
  if (term > led_) is_term_over_ |= message.deposes_leader();
  if (term == led_ && message.answers_leader() && from.value() < peers_.size())
    on_reply(from, frame);
}

void Contacts::on_reply(NodeId from, ByteView frame) {
  const RawMessage reply{frame};
  const Instant now = node_.now();
  Peer& peer = peers_[from.value()];
  peer.maybe_heard = now;
  peer.maybe_answered = now;
  is_term_over_ |= reply.doubt() >= led_;

  const raft::Raft& raft = *node_.raft();
  const auto* const leader = std::get_if<raft::Leader>(&raft.role());
  const raft::Member* const member = raft.configuration().find(from);
  if (leader == nullptr || member == nullptr || reply.cluster() != cluster_ ||
      reply.round() > leader->last_round ||
      (member->incarnation != Incarnation() && member->incarnation != reply.incarnation()))
    return;
  if (now - std::exchange(peer.surely_heard, now) > raft.config().election_timeout_max)
    peer.returned = now;
  if (reply.round() > Round()) peer.surely_answered = now;
}

// The node was elected, or has added a member, at some time since its previous turn.
void Contacts::on_leading(const node::NodeView& view) {
  if (std::exchange(led_, view.term) != view.term) {
    cluster_ = view.cluster;
    is_term_over_ = false;
    peers_.clear();
  }
  const std::size_t ids = node_.raft()->configuration().next_id().value();
  if (peers_.size() < ids)
    peers_.resize(ids, {.maybe_heard = node_.now(), .surely_heard = last_turn_});
}

bool Contacts::may_have_heard(NodeId member, Instant since) const {
  return is_self(member) || member.value() >= peers_.size() ||
         peers_[member.value()].maybe_heard >= since;
}

bool Contacts::must_have_heard(NodeId member, Instant since) const {
  return is_self(member) ||
         (member.value() < peers_.size() && peers_[member.value()].surely_heard >= since);
}

bool Contacts::may_have_answered(NodeId member, Instant since) const {
  return is_self(member) ||
         (member.value() < peers_.size() && peers_[member.value()].maybe_answered >= since);
}

bool Contacts::must_have_answered(NodeId member, Instant since) const {
  return is_self(member) ||
         (member.value() < peers_.size() && peers_[member.value()].surely_answered > since);
}

bool Contacts::may_have_missed(NodeId member, Instant since) const {
  return !must_have_heard(member, node_.now() - node_.config().raft.election_timeout_max) ||
         (!is_self(member) && peers_[member.value()].returned >= since);
}

}  // namespace vesper::sim
