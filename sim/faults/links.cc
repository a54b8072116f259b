#include "sim/faults/links.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>

#include "sim/faults/verbs/scripted.h"
#include "sim/service/faults/injector.h"

namespace vesper::sim {

std::optional<RuleProblem> OnLinks::check_ends() const {
  if (from != to || from.size() != 1 || is_random_word(from[0].name)) return std::nullopt;
  if (!from[0].is_one() && from[0].kind != Selector::Kind::kRest) return std::nullopt;
  return RuleProblem{"to", "must not be the same as \"from\""};
}

namespace actions {

// --- Partitions ---

namespace {

using Sides = std::vector<std::vector<NodeId>>;

std::optional<Sides> sides_of(const std::vector<std::vector<Selector>>& groups,
                              const Stage& stage) {
  Sides parts;
  std::vector<NodeId> named;
  for (const auto& selectors : groups) {
    const auto group = stage.find_all(selectors);
    if (!group) return std::nullopt;
    parts.emplace_back();
    for (const NodeId node : *group) {
      if (raft::has(named, node)) continue;
      named.push_back(node);
      parts.back().push_back(node);
    }
  }
  for (std::size_t i = 0; i < parts.size(); ++i) {
    if (std::ranges::count(groups[i], Selector::Kind::kRest, &Selector::kind) == 0) continue;
    for (const NodeId node : stage.all()) {
      if (!raft::has(named, node)) parts[i].push_back(node);
    }
    break;  // a second "rest" has no nodes left
  }
  return parts;
}

bool has_sides(const Partition& partition) {
  return partition.shapes.empty() || partition.shapes.front() == PartitionShape::kIsolated ||
         partition.shapes.front() == PartitionShape::kMinority;
}

bool is_voter(const Stage& stage, NodeId node) {
  return stage.world.members().is_voter(node);
}

// Requires: has_sides.
std::optional<Sides> sides_of(const Partition& partition, const Stage& stage) {
  if (!partition.groups.empty()) return sides_of(partition.groups, stage);
  auto sides = sides_of({partition.nodes, {{.kind = Selector::Kind::kRest}}}, stage);
  if (!sides || partition.shapes != std::vector{PartitionShape::kMinority}) return sides;
  const auto count_voters = [&](const std::vector<NodeId>& nodes) {
    return std::ranges::count_if(nodes, [&](NodeId each) { return is_voter(stage, each); });
  };
  const std::ptrdiff_t voters = std::ranges::count_if(
      stage.world.members().members(), [&](const auto& each) { return is_voter(stage, each.id); });
  const std::ptrdiff_t minority = std::max<std::ptrdiff_t>((voters - 1) / 2, 1);
  for (; count_voters(sides->front()) > minority; sides->front().pop_back())
    sides->back().push_back(sides->front().back());
  return sides;
}

// For a shape without sides: whether messages are lost from place `a` to place `b` among `all`.
bool is_lost_in_shape(const Partition& partition, std::size_t listed, std::size_t all,
                      std::size_t a, std::size_t b) {
  if (partition.shapes.front() == PartitionShape::kOneWay) {
    const bool is_outgoing = partition.loses == LostMessages::kOutgoing;
    return (a < listed) == is_outgoing && (b < listed) != is_outgoing;
  }
  // In a ring of three, all nodes would be neighbours.
  if (partition.shapes.front() == PartitionShape::kBridge || all <= 3)
    return a != 0 && b != 0 && a % 2 != b % 2;
  const std::size_t apart = a < b ? b - a : a - b;
  return std::min(apart, all - apart) > (all / 2 + 1) / 2;
}

void mend_shape(Stage& stage) {
  for (const auto& [from, to] : std::exchange(stage.cuts_of_partition, {})) {
    if (!stage.cuts_of_steps.contains({from, to})) stage.world.mend(from, to);
  }
}

}  // namespace

std::optional<RuleProblem> Partition::check() const {
  if (groups.empty() == (nodes.empty() && shapes.empty())) {
    return RuleProblem{"groups",
                       "partition needs the key \"groups\", or else \"node\", \"shape\" or both"};
  }
  if (!groups.empty() && !as.empty()) return RuleProblem{"as", "needs the key \"node\""};
  if (loses && std::ranges::count(shapes, PartitionShape::kOneWay) == 0)
    return RuleProblem{"loses", "needs shape = \"one-way\""};
  std::set<std::string> named;
  for (const auto& group : groups) {
    for (const Selector& selector : group) {
      const std::string name = format_selector(selector);
      if (selector.kind == Selector::Kind::kAll) {
        return RuleProblem{"groups", "\"all\" leaves no node for another group"};
      }
      if (!named.insert(name).second && !is_random_word(name)) {
        return RuleProblem{"groups", fmt::format("\"{}\" is listed twice", name)};
      }
    }
  }
  return std::nullopt;
}

std::optional<std::vector<LinkEnds>> Partition::lost_links(const Stage& stage) const {
  std::optional<Sides> sides = has_sides(*this)
                                   ? sides_of(*this, stage)
                                   : sides_of({nodes, {{.kind = Selector::Kind::kRest}}}, stage);
  if (!sides) return std::nullopt;
  // A bridge or a ring consists of the listed nodes and the voters. Others keep their links.
  if (!has_sides(*this) && shapes.front() != PartitionShape::kOneWay)
    std::erase_if(sides->back(), [&](NodeId each) { return !is_voter(stage, each); });
  std::vector<NodeId> order;
  std::vector<std::size_t> side_of;  // by place in `order`
  for (std::size_t side = 0; side < sides->size(); ++side) {
    order.insert(order.end(), (*sides)[side].begin(), (*sides)[side].end());
    side_of.resize(order.size(), side);
  }
  // A node that no group lists is alone.
  for (const NodeId node : stage.all()) {
    if (raft::has(order, node) || !has_sides(*this)) continue;
    side_of.push_back(sides->size() + order.size());
    order.push_back(node);
  }
  std::vector<LinkEnds> lost;
  for (std::size_t a = 0; a < order.size(); ++a) {
    for (std::size_t b = 0; b < order.size(); ++b) {
      if (has_sides(*this) ? side_of[a] != side_of[b]
                           : is_lost_in_shape(*this, sides->front().size(), order.size(), a, b))
        lost.emplace_back(order[a], order[b]);
    }
  }
  return lost;
}

// Each partition replaces the previous one. The world knows only partitions with sides, so the
// other shapes are made of cuts.
bool Partition::run(Stage& stage) const {
  const std::optional<std::vector<LinkEnds>> lost = lost_links(stage);
  if (!lost) return false;
  if (has_sides(*this)) {
    mend_shape(stage);
    stage.world.partition(*sides_of(*this, stage));
    return true;
  }
  undo(stage);
  for (const auto& [from, to] : *lost) {
    stage.world.cut(from, to);
    stage.cuts_of_partition.emplace(from, to);
  }
  return true;
}

// Unlike heal, it leaves cuts and clogs.
void Partition::undo(Stage& stage) const {
  mend_shape(stage);
  std::vector<NodeId> machines;
  for (std::uint32_t i = 0; i < stage.world.config().all_nodes(); ++i) machines.emplace_back(i);
  stage.world.partition({machines});
}

bool Heal::run(Stage& stage) const {
  stage.world.heal();
  stage.cuts_of_steps.clear();
  stage.cuts_of_partition.clear();
  if (stage.clients != nullptr) stage.clients->faults().heal();
  return true;
}

// --- Settings ---

std::optional<RuleProblem> LinkChanges::check_any(std::string_view action) const {
  if (!(*this == LinkChanges())) return std::nullopt;
  return RuleProblem{{},
                     fmt::format("{} needs one of the keys delay, drop, duplicate, burst, corrupt, "
                                 "replay, replay_age, bandwidth, drop_above, drop_bulk",
                                 action)};
}

LinkSpec LinkChanges::applied_to(LinkSpec link) const {
  if (delay) link.delay = *delay;
  if (drop) link.drop = *drop;
  if (duplicate) link.duplicate = *duplicate;
  if (burst) link.burst = *burst;
  if (corrupt) link.corrupt = *corrupt;
  if (replay) link.replay = *replay;
  if (replay_age) link.replay_age = *replay_age;
  if (bandwidth) link.bandwidth = *bandwidth;
  if (drop_above) link.drop_above = *drop_above;
  if (drop_bulk) link.drop_bulk = *drop_bulk;
  return link;
}

std::optional<RuleProblem> Link::check() const {
  if (auto problem = check_any(kWord.name)) return problem;
  return check_ends();
}

void Link::strike(Stage& stage, NodeId a, NodeId b) const {
  const WorldConfig& config = stage.world.config();
  const LinkSpec usual = own_or(config.links, std::pair(a, b), config.network);
  stage.world.set_link(a, b, applied_to(usual));
}

bool Network::run(Stage& stage) const {
  LinkSpec usual = stage.world.config().network;
  usual.bandwidth = {};  // each link keeps its own
  stage.world.set_network(applied_to(usual));
  return true;
}

void Network::undo(Stage& stage) const {
  Network().run(stage);
  for (const auto& [ends, link] : stage.world.config().links)
    stage.world.set_link(ends.first, ends.second, link);
}

}  // namespace actions
}  // namespace vesper::sim
