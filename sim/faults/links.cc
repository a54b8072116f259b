#include "sim/faults/links.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>

#include "sim/faults/scripted.h"
#include "sim/service/injector.h"

namespace vesper::sim {

std::optional<RuleProblem> OnLinks::check_ends() const {
  if (from != to || from.size() != 1) return std::nullopt;
  if (!from[0].is_one() && from[0].kind != Selector::Kind::kRest) return std::nullopt;
  return RuleProblem{"to", "must not be the same as \"from\""};
}

namespace actions {

// --- Partitions ---

std::optional<RuleProblem> Partition::check() const {
  std::set<std::string> named;
  for (const auto& group : groups) {
    for (const Selector& selector : group) {
      const std::string name = format_selector(selector);
      if (selector.kind == Selector::Kind::kAll) {
        return RuleProblem{"groups", "\"all\" leaves no node for another group"};
      }
      if (!named.insert(name).second) {
        return RuleProblem{"groups", fmt::format("\"{}\" is listed twice", name)};
      }
    }
  }
  return std::nullopt;
}

bool Partition::run(Stage& stage) const {
  std::vector<std::vector<NodeId>> parts;
  std::vector<NodeId> named;
  for (const auto& selectors : groups) {
    const auto group = stage.find_all(selectors);
    if (!group) return false;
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
  stage.world.partition(parts);
  return true;
}

// Unlike heal, it leaves cuts and clogs.
void Partition::undo(Stage& stage) const {
  std::vector<NodeId> machines;
  for (std::uint32_t i = 0; i < stage.world.config().all_nodes(); ++i) machines.emplace_back(i);
  stage.world.partition({machines});
}

bool Heal::run(Stage& stage) const {
  stage.world.heal();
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
