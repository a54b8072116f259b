#include "sim/faults/quorum_guard.h"

#include <algorithm>

#include "sim/check/liveness/quorums.h"

namespace vesper::sim {

bool touches_everything(const Action& action) {
  return traits_of(action).endangers == Endangers::kEverything;
}

Harm harm_of(const Action& action, const Stage& stage, const std::vector<NodeId>& nodes) {
  if (traits_of(action).endangers == Endangers::kNothing) return {};
  if (touches_everything(action)) return {.nodes = stage.all()};
  const auto of_links = [](const std::optional<std::vector<LinkEnds>>& links) {
    return Harm{.links = links.value_or(std::vector<LinkEnds>())};
  };
  return std::visit(
      [&]<class Each>(const Each& each) -> Harm {
        if constexpr (std::is_same_v<Each, actions::Partition>) {
          return of_links(each.lost_links(stage));
        } else if constexpr (std::derived_from<Each, OnLinks>) {
          return of_links(links_of(each, stage));
        } else {
          return {.nodes = nodes};
        }
      },
      action);
}

bool leaves_quorum(const World& world, const Harm& harm) {
  const Works is_healthy = at_least(world, Reach::kFair);
  const auto is_touched = [&](NodeId from, NodeId to) {
    return std::ranges::any_of(harm.links, [&](const LinkEnds& each) {
      return world.present_id(each.first) == from && world.present_id(each.second) == to;
    });
  };
  const auto is_harmed = [&](NodeId node) {
    return std::ranges::any_of(harm.nodes,
                               [&](NodeId each) { return world.present_id(each) == node; });
  };
  // Two restores may have the same cluster id, but not in their frames.
  const auto are_kin = [&](NodeId a, NodeId b) {
    return !world.had_disaster() || world.node(a).frame_cluster() == world.node(b).frame_cluster();
  };
  Group cluster = whole_cluster(world);
  if (cluster.voters.empty()) {  // before the bootstrap
    cluster.voters = {cluster.nodes};
    cluster.voters.front().resize(world.config().nodes);
  }
  return has_quorum(cluster, [&](NodeId a, NodeId b) {
    if (a != b)
      return !is_touched(a, b) && !is_touched(b, a) && must_cooperate(world, a, b) && are_kin(a, b);
    return !is_harmed(a) && is_healthy(a, a) && world.is_in_newest_cluster(a) &&
           !world.is_terminating(a) && !world.is_struck(a) && !world.disk(a).has_refusal();
  });
}

}  // namespace vesper::sim
