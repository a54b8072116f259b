#include "sim/check/clients/reads.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>
#include <variant>

#include "core/raft/quorum.h"
#include "core/raft/raft.h"
#include "sim/check/phrases.h"
#include "sim/world/answers.h"

namespace vesper::sim {

namespace {

// Acknowledgements of older rounds are ignored.
constexpr std::size_t kRoundsKept = 4096;

bool needs_confirmed_leader(const node::Request& request) {
  if (const auto* snapshot = std::get_if<node::MakeSnapshot>(&request)) return !snapshot->is_local;
  const auto* call = std::get_if<node::Call>(&request);
  if (call == nullptr) return node::is_any_of<node::KeepAlive>(request);
  kv::Operation operation;
  return !kv::decode_operation(as_bytes(call->operation), operation, RequestLimits::widest()) &&
         kv::access_of(operation) == kv::Access::kRead;
}

}  // namespace

// --- What nodes do ---

void ReadChecker::on_send(Instant at, const node::NodeView& view, const raft::Message& message) {
  if (const auto* request = std::get_if<raft::HeartbeatRequest>(&message.body)) {
    note_round(at, nodes_[view.id.value()], message, request->round);
  } else if (const auto* reply = std::get_if<raft::HeartbeatReply>(&message.body)) {
    note_acknowledgement(at, message, reply->round);
  } else if (const auto* asked = std::get_if<raft::ReadIndexRequest>(&message.body)) {
    // A request that repeats a number confirms no newer get: the reply may be to the first copy.
    Node& follower = nodes_[view.id.value()];
    const auto earlier = std::exchange(follower.last_request, *asked);
    if (!earlier || earlier->batch != asked->batch) follower.asked_at[message.to.value()] = at;
  }
}

void ReadChecker::note_round(Instant at, Node& leader, const raft::Message& message, Round round) {
  if (message.term != leader.term) {
    leader.term = message.term;
    leader.first_round = round;
    leader.round_sent_at.clear();
    leader.acked.assign(nodes_.size(), Instant());
  }
  // A round that was sent to nobody gets the time of the next one.
  while (leader.first_round.value() + leader.round_sent_at.size() <= round.value()) {
    leader.round_sent_at.push_back(at);
    if (leader.round_sent_at.size() <= kRoundsKept) continue;
    leader.round_sent_at.pop_front();
    leader.first_round = leader.first_round.next();
  }
}

void ReadChecker::note_acknowledgement(Instant at, const raft::Message& message, Round round) {
  Node& leader = nodes_[message.to.value()];
  if (message.term != leader.term || round < leader.first_round) return;
  const std::uint64_t place = round.value() - leader.first_round.value();
  if (place >= leader.round_sent_at.size()) return;
  Instant& acked = leader.acked[message.from.value()];
  acked = std::max(acked, leader.round_sent_at[place]);
  confirm(at, message.to);
}

// Uses the configuration in force now. Earlier confirmations stay valid.
void ReadChecker::confirm(Instant at, NodeId id) {
  Node& leader = nodes_[id.value()];
  const std::vector<raft::Member>& members = leader.configuration.members();
  if (members.empty()) return;
  const Instant by_majority = raft::reached_by_quorum(leader.configuration, [&](std::size_t i) {
    return members[i].id == id ? at : leader.acked[members[i].id.value()];
  });
  leader.confirmed = std::max(leader.confirmed, by_majority);
}

void ReadChecker::on_configuration(Instant at, const node::NodeView& view, Index,
                                   const raft::Configuration& configuration) {
  confirm(at, view.id);  // with the old configuration, which may have a single node
  nodes_[view.id.value()].configuration = configuration;
}

// --- Clients ---

void ReadChecker::on_invoke(Instant at, const Operation& operation) {
  if (asked_.empty()) first_asked_ = operation.id.value();
  VESPER_CHECK(operation.id.value() == first_asked_ + asked_.size());
  asked_.push_back({.node = operation.node,
                    .invoked = at,
                    .newest = newest_,
                    .is_get = operation.kind == OperationKind::kGet});
}

// The node that answers must confirm its leadership after it has got the request.
void ReadChecker::on_redirect(Instant at, OperationId id, NodeId node) {
  Asked& asked = asked_[id.value() - first_asked_];
  asked.node = node;
  asked.invoked = at;
  asked.newest = newest_;
}

void ReadChecker::on_answer(Instant at, OperationId id, const node::Answer& answer) {
  const Asked get = asked_[id.value() - first_asked_];
  const bool is_read = get.is_get && is_done(answer);
  end(id);
  if (!is_read) return;
  const std::optional<NodeId> leader = unconfirmed_leader(at, get);
  if (!leader) return;
  violations_.set_now(at);
  violations_.report("read-confirmed", why_unconfirmed(get, *leader),
                     {.nodes = {get.node}, .operations = {id}});
}

void ReadChecker::on_submitted(Instant at, NodeId node, RequestId id, const node::Request& request,
                               OperationId /*operation*/) {
  if (needs_confirmed_leader(request))
    nodes_[node.value()].requests[id] = {.node = node, .invoked = at, .newest = newest_};
}

void ReadChecker::on_request_answered(Instant at, NodeId node, RequestId id,
                                      const node::Answer& answer) {
  const auto asked = nodes_[node.value()].requests.extract(id);
  if (!asked || !node::is_any_of<node::Called, node::SnapshotPromised, node::LeaseTime>(answer))
    return;
  if (!unconfirmed_leader(at, asked.mapped())) return;
  // A member passes a keep-alive on instead of asking for a read index, so any leader will do.
  const bool is_keep_alive = node::is_any_of<node::LeaseTime>(answer);
  for (std::uint32_t other = 0; is_keep_alive && other < nodes_.size(); ++other) {
    if (is_confirmed(at, NodeId(other), asked.mapped())) return;
  }
  violations_.set_now(at);
  violations_.report(
      "read-confirmed",
      fmt::format("{} answers a {}, but no quorum has confirmed the leader since it arrived",
                  name_of(node), is_keep_alive ? "keep-alive" : "read"),
      {.nodes = {node}, .witnesses = {{id, "gets an unconfirmed answer"}}});
}

std::optional<NodeId> ReadChecker::unconfirmed_leader(Instant at, const Asked& get) {
  if (is_confirmed(at, get.node, get)) return std::nullopt;
  const Node& node = nodes_[get.node.value()];
  NodeId leader = get.node;
  for (std::uint32_t other = 0; other < nodes_.size(); ++other) {
    if (node.asked_at[other] < get.invoked) continue;
    leader = NodeId(other);
    if (is_confirmed(at, leader, get)) return std::nullopt;
  }
  return leader;
}

// `leader` is the node that answered, or the one that it asked for a read index.
std::string ReadChecker::why_unconfirmed(const Asked& get, NodeId leader) const {
  const std::string answer =
      fmt::format("{} answers a get{}", name_of(get.node),
                  leader == get.node ? "" : " with a read index from " + name_of(leader));
  const Term led = nodes_[leader.value()].term;
  if (!has_leases_ || led == Term() || led >= get.newest.term)
    return answer + ", but no quorum has confirmed the leader since the get was sent";
  return fmt::format(
      "{}. {} relied on its lease as leader of term {}, while {} already led term {}, since {}",
      answer, name_of(leader), led.value(), name_of(get.newest.leader), get.newest.term.value(),
      time_text(get.newest.at));
}

bool ReadChecker::is_confirmed(Instant at, NodeId id, const Asked& get) {
  confirm(at, id);  // a cluster of one needs no heartbeats
  const Node& leader = nodes_[id.value()];
  return leader.confirmed >= get.invoked || (has_leases_ && leader.term >= get.newest.term);
}

void ReadChecker::end(OperationId id) {
  asked_[id.value() - first_asked_].is_over = true;
  while (!asked_.empty() && asked_.front().is_over) {
    asked_.pop_front();
    ++first_asked_;
  }
}

}  // namespace vesper::sim
