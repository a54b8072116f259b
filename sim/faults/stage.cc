#include "sim/faults/stage.h"

#include <algorithm>

#include "sim/faults/verbs/scripted.h"

namespace vesper::sim {

Instant Stage::next_ending() const {
  Instant next = Instant::never();
  for (const auto& [fault, ending] : endings) next = std::min(next, ending.at);
  return next;
}

void Stage::end_due_faults() {
  for (auto each = endings.begin(); each != endings.end();) {
    const bool is_due = each->second.at <= world.now();
    if (is_due) each->second.undo();
    each = is_due ? endings.erase(each) : std::next(each);
  }
}

std::optional<SharedBytes> Stage::backup(const std::string& name) const {
  if (backups.contains(name)) return backups.at(name);
  return clients == nullptr ? std::nullopt : clients->backup(name);
}

std::vector<NodeId> Stage::all() const {
  std::vector<NodeId> nodes;
  for (std::uint32_t i = 0; i < world.config().all_nodes(); ++i) {
    if (world.has_begun(NodeId(i)) && world.is_present(NodeId(i))) nodes.emplace_back(i);
  }
  return nodes;
}

bool Stage::is_follower(NodeId node) const {
  return world.is_up(node) && node != world.leader() && world.members().find(node) != nullptr;
}

bool Stage::is_in_region(NodeId node, const Selector& selector) const {
  return selector.kind == Selector::Kind::kRegion &&
         world.config().region_of(world.machine_id(node)) == selector.name;
}

std::optional<std::vector<NodeId>> Stage::find_all(const std::vector<Selector>& selectors) const {
  std::vector<NodeId> found;
  for (const Selector& selector : selectors) {
    if (selector.is_one()) {
      const std::optional<NodeId> one = find(selector);
      if (!one) return std::nullopt;
      if (!raft::has(found, *one)) found.push_back(*one);
      continue;
    }
    for (const NodeId node : all()) {
      const bool up = world.is_up(node);
      const bool takes = selector.kind == Selector::Kind::kAll || is_in_region(node, selector) ||
                         (selector.kind == Selector::Kind::kUp && up) ||
                         (selector.kind == Selector::Kind::kDown && !up) ||
                         (selector.kind == Selector::Kind::kFollowers && is_follower(node));
      if (takes && !raft::has(found, node)) found.push_back(node);
    }
  }
  return found;
}

std::optional<NodeId> Stage::find(const Selector& selector, std::uint64_t in_round) const {
  switch (selector.kind) {
    case Selector::Kind::kNode:
      return NodeId(selector.number);
    case Selector::Kind::kLeader:
      return world.leader();
    case Selector::Kind::kFollower: {
      std::uint32_t before = selector.number;
      for (std::uint32_t i = 0; i < world.config().all_nodes(); ++i) {
        if (!is_follower(NodeId(i))) continue;
        if (before == 0) return NodeId(i);
        --before;
      }
      return std::nullopt;
    }
    case Selector::Kind::kIn:
      has_sought_state = true;
      for (NodeId node; node.value() < world.config().all_nodes(); node = node.next()) {
        if (is_in(world, node, static_cast<Transient>(selector.number))) return node;
      }
      return std::nullopt;
    case Selector::Kind::kName: {
      const auto named = names.find(selector.name);
      return named == names.end() ? std::nullopt : named->second.in(in_round);
    }
    default:
      return std::nullopt;
  }
}

ClusterVersion lowest_version(const World& world) {
  std::optional<ClusterVersion> lowest;
  for (std::uint32_t i = 0; i < world.config().all_nodes(); ++i) {
    if (!world.is_up(NodeId(i)) || world.has_stopped(NodeId(i))) continue;
    const auto version = world.node(NodeId(i)).versions().cluster;
    if (version) lowest = std::min(*version, lowest.value_or(*version));
  }
  return lowest.value_or(ClusterVersion());
}

}  // namespace vesper::sim
