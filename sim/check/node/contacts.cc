#include "sim/check/node/contacts.h"

#include "core/raft/raft.h"

namespace vesper::sim {

void Contacts::on_message(const RawMessage& message, ClusterId cluster) {
  if (message.term() > led_) is_term_over_ |= message.deposes_leader();
  if (message.term() != led_ || !message.answers_leader() ||
      message.from().value() >= peers_.size())
    return;
  const Instant now = node_.now();
  Peer& peer = peers_[message.from().value()];
  peer.maybe_heard = now;
  peer.maybe_answered = now;
  is_term_over_ |= message.doubt() >= led_;

  const raft::Raft& raft = *node_.raft();
  const auto* const leader = std::get_if<raft::Leader>(&raft.role());
  if (leader == nullptr || message.round() > leader->last_round ||
      !message.is_of(cluster, raft.configuration()))
    return;
  if (now - std::exchange(peer.surely_heard, now) > raft.config().election_timeout_max)
    peer.returned = now;
  if (message.round() > Round()) peer.surely_answered = now;
}

// The node was elected, or has added a member, at some time since its previous turn.
void Contacts::on_leading(const node::NodeView& view) {
  if (std::exchange(led_, view.term) != view.term) {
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
