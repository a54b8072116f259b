#include "sim/check/explain/chronicle.h"

#include <utility>
#include <variant>

namespace vesper::sim {

namespace {

constexpr std::size_t kStrikesKept = 6;
constexpr std::int64_t kHeartbeatsOfPatience = 4;

bool are_alike(const Fault& a, const Fault& b) {
  const auto is_like_b = [&]<class Kind>(const Kind& first) {
    if constexpr (requires { first.kind; }) return first.kind == std::get<Kind>(b).kind;
    return false;
  };
  return a.index() == b.index() && std::visit(is_like_b, a);
}

// Updates `since`, the start time of a condition. `lasts` says whether the condition holds at `at`.
void keep_since(std::optional<Instant>& since, bool lasts, Instant at) {
  since = lasts ? std::optional(since.value_or(at)) : std::nullopt;
}

}  // namespace

void Chronicle::on_world(const WorldConfig& config) {
  machines_.resize(config.all_nodes());
  links_.resize(machines_.size() * machines_.size());
  patience_ = config.node.raft.heartbeat_interval * kHeartbeatsOfPatience;
}

// --- Leaders and their progress ---

void Chronicle::end_leadership(Instant at, NodeId node) {
  if (std::exchange(machines_[node.value()].leads, false)) leader_lost_ = at;
}

void Chronicle::on_pause(Instant at, NodeId node) {
  if (machine(node).leads) leader_lost_ = at;
}

void Chronicle::on_node_event(Instant at, const node::NodeEvent& event) {
  if (event.view.role != node::Role::kLeader) return end_leadership(at, event.view.id);
  Machine& leader = machines_[event.view.id.value()];
  if (!std::exchange(leader.leads, true)) leader.elected = at;
}

void Chronicle::on_applied(Instant at, const node::NodeView& /*view*/, const raft::Entry& entry,
                           const node::Applied& /*applied*/) {
  if (entry.index() <= newest_.entry) return;
  if (at - recent_.at >= patience_) older_ = std::exchange(recent_, {at, newest_.entry});
  newest_ = {at, entry.index()};
}

Index Chronicle::long_applied(Instant now) const {
  if (now - newest_.at >= patience_) return newest_.entry;
  return now - recent_.at >= patience_ ? recent_.entry : older_.entry;
}

// --- Faults ---

void Chronicle::on_fault(Instant at, const Fault& fault) {
  add_strike(at, fault);
  std::visit([&](const auto& each) { note(at, each); }, fault);
}

void Chronicle::add_strike(Instant at, const Fault& fault) {
  if (!strikes_.empty() && strikes_.back().at == at && are_alike(strikes_.back().first, fault)) {
    ++strikes_.back().others;
    return;
  }
  if (strikes_.size() == kStrikesKept) {
    forgotten_faults_ += 1 + strikes_.front().others;
    strikes_.pop_front();
  }
  strikes_.push_back({.at = at, .first = fault});
}

void Chronicle::note(Instant at, const Partition& fault) {
  std::vector<bool> are_together(links_.size());
  for (const std::vector<NodeId>& group : fault.groups) {
    for (const NodeId from : group) {
      for (const NodeId to : group) are_together[place_of(from, to)] = true;
    }
  }
  for (std::size_t place = 0; place < links_.size(); ++place)
    keep_since(links_[place].partitioned, !are_together[place], at);
}

void Chronicle::note(Instant at, const LinkFault& fault) {
  using Kind = LinkFault::Kind;
  if (fault.kind == Kind::kReplayed || fault.kind == Kind::kStray) return;
  Link& struck = links_[place_of(fault.from, fault.to)];
  if (fault.kind == Kind::kCut || fault.kind == Kind::kMended)
    keep_since(struck.cut, fault.kind == Kind::kCut, at);
  if (fault.kind == Kind::kClogged || fault.kind == Kind::kUnclogged)
    keep_since(struck.clogged, fault.kind == Kind::kClogged, at);
  if (fault.kind == Kind::kChanged) struck.changed = at;
}

void Chronicle::note(Instant at, const NetworkFault& fault) {
  for (Link& each : links_) {
    if (fault.kind == NetworkFault::Kind::kChanged) each.changed = at;
    if (fault.kind == NetworkFault::Kind::kHealed) each = {.changed = each.changed};
  }
}

void Chronicle::note(Instant at, const ProcessFault& fault) {
  if (fault.kind == ProcessFault::Kind::kSlowed) machines_[fault.node.value()].slowed = at;
}

void Chronicle::note(Instant at, const DiskFault& fault) {
  if (fault.kind == DiskFault::Kind::kChanged) machines_[fault.node.value()].disk_changed = at;
}

void Chronicle::note(Instant at, const ClockFault& fault) {
  Machine& struck = machines_[fault.node.value()];
  const ClockChange& change = fault.change;
  if (change.stands_still) keep_since(struck.clock_stopped, *change.stands_still, at);
  if (change.drift_ppm) struck.drift_changed = at;
  if (change.jump <= struck.longest_jump) return;
  struck.longest_jump = change.jump;
  struck.jumped = at;
}

}  // namespace vesper::sim
