#include "sim/check/safety/promotions.h"

#include <fmt/format.h>

#include <algorithm>

namespace vesper::sim {

void PromotionChecker::note_end(Instant at, Node& node, Index end) const {
  if (node.ends.empty() || node.ends.back().second != end) node.ends.emplace_back(at, end);
  while (node.ends.size() > 1 && at - node.ends[1].first >= gap_) node.ends.pop_front();
}

void PromotionChecker::on_configuration(Instant at, const node::NodeView& view, Index,
                                        const raft::Configuration& configuration) {
  Node& leader = nodes_[view.id.value()];
  const raft::Configuration before = std::exchange(leader.configuration, configuration);
  if (view.role != node::Role::kLeader || leader.ends.empty()) return;
  note_end(at, leader, view.last);
  if (at - leader.ends.front().first < gap_) return;
  // Entries that were truncated from its log before it became leader are not needed.
  const auto by_index = [](const auto& a, const auto& b) { return a.second < b.second; };
  const Index needed = std::min_element(leader.ends.begin(), leader.ends.end(), by_index)->second;
  for (const raft::Member& member : configuration.members()) {
    const raft::Member* const was = before.find(member.id);
    if (was == nullptr || was->standing != raft::Standing::kLearner) continue;
    if (member.standing == raft::Standing::kLearner) continue;
    const Node& promoted = nodes_[member.id.value()];
    const Index end = promoted.ends.empty() ? Index() : promoted.ends.back().second;
    if (end >= needed) continue;
    violations_.set_now(at);
    violations_.report(
        "promotion",
        fmt::format(
            "n{} makes n{} a voter, whose log ends with entry {}, but {} ms ago the leader had "
            "entry {}",
            view.id.value(), member.id.value(), end.value(), gap_.nanoseconds() / 1'000'000,
            needed.value()));
  }
}

void PromotionChecker::on_request_answered(Instant at, NodeId node, RequestId,
                                           const node::Answer& answer) {
  const auto* changed = std::get_if<node::MembersChanged>(&answer);
  if (changed == nullptr || !changed->added) return;
  if (*changed->added < nodes_[node.value()].configuration.next_id()) return;
  violations_.set_now(at);
  violations_.report("addition",
                     fmt::format("n{} says that n{} was added, but no member ever had that id",
                                 node.value(), changed->added->value()));
}

}  // namespace vesper::sim
