#include "sim/check/liveness/quorums.h"

#include <algorithm>

#include "core/raft/raft.h"

namespace vesper::sim {

namespace {

bool are_quorum(const Group& group, std::span<const NodeId> nodes) {
  return std::ranges::all_of(group.voters, [&](const std::vector<NodeId>& voters) {
    const auto present = std::ranges::count_if(
        nodes, [&](NodeId node) { return std::ranges::binary_search(voters, node); });
    return static_cast<std::size_t>(present) >= raft::majority_of(voters.size());
  });
}

std::vector<NodeId> reached_by(NodeId node, std::vector<NodeId> nodes, const Works& works) {
  std::erase_if(nodes, [&](NodeId other) { return other != node && !works(node, other); });
  return nodes;
}

std::vector<NodeId> working_nodes(const Group& group, const Works& works) {
  std::vector<NodeId> nodes = group.nodes;
  std::erase_if(nodes, [&](NodeId node) { return !works(node, node); });
  return nodes;
}

// Whether `nodes` contains a quorum whose members all reach each other, found by backtracking. The
// first `taken` nodes are already chosen, and each of them reaches all of `nodes`.
bool contain_quorum(const Group& group, const Works& works, std::vector<NodeId> nodes,
                    std::size_t taken) {
  if (are_quorum(group, std::span(nodes).first(taken))) return true;
  while (are_quorum(group, nodes)) {
    if (contain_quorum(group, works, reached_by(nodes[taken], nodes, works), taken + 1))
      return true;
    nodes.erase(nodes.begin() + static_cast<std::ptrdiff_t>(taken));
  }
  return false;
}

}  // namespace

void Group::require(const raft::Configuration& configuration) {
  for (const auto is_voter : {raft::is_old_voter, raft::is_new_voter}) {
    std::vector<NodeId> half;
    for (const raft::Member& member : configuration.members()) {
      if (is_voter(member.standing)) half.push_back(member.id);
    }
    if (std::ranges::count(voters, half) == 0) voters.push_back(std::move(half));
  }
}

Group whole_cluster(const World& world) {
  Group all{all_machines(world.config())};
  for (const raft::Configuration& each : world.configurations_in_force()) all.require(each);
  return all;
}

std::optional<NodeId> leader_of(const World& world, const Group& group) {
  if (!world.had_disaster()) return world.leader();
  const node::NodeView& first = world.view(group.nodes.front());
  std::optional<NodeId> found;
  std::tuple<bool, bool, Term> best;
  for (const NodeId node : all_machines(world.config())) {
    if (!takes_part(world, node)) continue;
    const node::NodeView& view = world.view(node);
    const bool is_inside = raft::has(group.nodes, node);
    const std::tuple rank(is_inside, !is_inside && first.leader == node, view.term);
    if (view.role != node::Role::kLeader || view.cluster != first.cluster || rank <= best) continue;
    best = rank;
    found = node;
  }
  return found;
}

Works at_least(const World& world, Reach least) {
  return [&world, least](NodeId a, NodeId b) {
    return a == b ? can_vote(world, a) && reach_of(world, a) >= least
                  : reach_between(world, a, b) >= least;
  };
}

bool has_quorum(const Group& group, const Works& works, std::optional<NodeId> with) {
  const std::vector<NodeId> nodes = working_nodes(group, works);
  if (!with) return contain_quorum(group, works, nodes, 0);
  return raft::has(nodes, *with) &&
         contain_quorum(group, works, reached_by(*with, nodes, works), 0);
}

bool leads_quorum(const Group& group, const Works& works, NodeId leader) {
  return works(leader, leader) &&
         are_quorum(group, reached_by(leader, working_nodes(group, works), works));
}

}  // namespace vesper::sim
