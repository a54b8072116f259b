// Describes the network for the explanation of a failed run: the links that are cut, or that hold,
// lose or delay messages. Links in the same state are named together, so that a partition takes one
// clause.
#include <set>

#include "sim/check/explain/topics.h"
#include "sim/check/liveness/reach.h"
#include "sim/world/draws.h"

namespace vesper::sim::explain {

namespace {

using Ends = std::pair<NodeId, NodeId>;  // from, to

// What the link's own settings do to messages.
std::string settings_of(const Scene& scene, Ends ends) {
  const WorldConfig& config = scene.world.config();
  const LinkSpec& link = scene.world.network().config(scene.world.machine_id(ends.first),
                                                      scene.world.machine_id(ends.second));
  const LinkSpec usual = own_or(config.links, ends, config.network);
  Clauses effects;
  const auto add_share = [&](const Range<Parts>& share, std::string_view what) {
    if (share.value() > Parts())
      effects.push_back(fmt::format("{} of {}", percent_text(share.value().per_million), what));
  };
  add_share(link.drop, "messages lost");
  add_share(link.burst.drop, "messages lost during bursts");
  add_share(link.corrupt, "messages corrupted");
  add_share(link.drop_bulk, "messages with entries or snapshots lost");
  if (const Size longest = link.drop_above.value(); longest != Size())
    effects.push_back(fmt::format("every message above {} bytes lost", longest.bytes));
  const Duration delay = mean_of(link.delay);
  if (link.delay != usual.delay || delay >= config.node.raft.heartbeat_interval)
    effects.push_back("a delay of " + duration_text(delay));
  if (const Bandwidth speed = link.bandwidth.value(); speed.is_limited())
    effects.push_back(fmt::format("limited to {} bytes/s", speed.bits_per_second / 8));
  if (effects.empty()) return {};
  const std::optional<Instant> changed = scene.chronicle.link(ends.first, ends.second).changed;
  return fmt::format("{}{}", fmt::join(effects, ", "), link == usual ? "" : since(changed));
}

Clauses state_of(const Scene& scene, Ends ends) {
  const World& world = scene.world;
  const Links& network = world.network();
  const auto [from, to] = ends;
  const MachineId source = world.machine_id(from);
  const MachineId destination = world.machine_id(to);
  const Chronicle::Link& times = scene.chronicle.link(from, to);
  if (network.is_unplugged(source) || network.is_unplugged(destination)) return {"unplugged"};
  if (!network.passes(source, destination)) {
    const std::optional<Instant> cut = times.cut && times.partitioned
                                           ? std::min(times.cut, times.partitioned)
                                       : times.cut ? times.cut
                                                   : times.partitioned;
    return {(network.passes(destination, source) ? "cut one way" : "cut") + since(cut)};
  }
  if (network.is_clogged(source, destination)) return {"clogged" + since(times.clogged)};
  Clauses state{settings_of(scene, ends)};
  if (network.is_silent(source, destination))
    state.emplace_back("message after message lost, by `lose`");
  if (is_withheld(world, from, to))
    state.emplace_back("a step has dropped, held or delayed messages");
  if (const Duration queue = world.backlog(from, to); queue >= scene.chronicle.patience())
    state.push_back(fmt::format("over {} queued", duration_text(scene.chronicle.patience())));
  std::erase(state, "");
  return state;
}

// Describes a set of links briefly, by splitting it into groups such as "among {n0, n1, n2}" or
// "from n0 to {n1, n2}".
class LinkNames {
 public:
  LinkNames(const std::vector<Ends>& links, const std::vector<NodeId>& nodes) : nodes_(nodes) {
    const std::set<Ends> all(links.begin(), links.end());
    for (const auto& [from, to] : all)
      (all.contains({to, from}) ? both_ways_ : one_way_).insert({from, to});
  }

  std::string text() {
    if (nodes_.size() > 2 && both_ways_.size() == nodes_.size() * (nodes_.size() - 1))
      return "between all nodes";
    Clauses parts;
    while (!both_ways_.empty()) parts.push_back(take_both_ways());
    while (!one_way_.empty()) {
      const auto [senders, receivers] = take_block(one_way_);
      parts.push_back(fmt::format("from {} to {}", nodes_text(senders), nodes_text(receivers)));
    }
    return fmt::format("{}", fmt::join(parts, ", "));
  }

 private:
  using Nodes = std::vector<NodeId>;

  Nodes first_receivers(const std::set<Ends>& links) const {
    Nodes receivers = nodes_;
    std::erase_if(receivers, [&](NodeId to) {
      return !links.contains({links.begin()->first, to});
    });
    return receivers;
  }

  // Removes a block of links, and returns its senders and receivers. The receivers are all targets
  // of the first sender in `links`. The senders are all nodes with a link to every receiver.
  std::pair<Nodes, Nodes> take_block(std::set<Ends>& links) const {
    const Nodes receivers = first_receivers(links);
    Nodes senders = nodes_;
    std::erase_if(senders, [&](NodeId from) {
      return !std::ranges::all_of(receivers, [&](NodeId to) { return links.contains({from, to}); });
    });
    erase_links(links, senders, receivers);
    return {senders, receivers};
  }

  std::string take_both_ways() {
    Nodes group = first_receivers(both_ways_);
    group.insert(group.begin(), both_ways_.begin()->first);
    std::set<Ends> rest = both_ways_;
    if (group.size() > 2 && erase_links(rest, group, group) == group.size() * (group.size() - 1)) {
      both_ways_ = rest;
      return "among " + nodes_text(group);
    }
    const auto [some, others] = take_block(both_ways_);
    erase_links(both_ways_, others, some);
    return fmt::format("between {} and {}", nodes_text(some), nodes_text(others));
  }

  static std::size_t erase_links(std::set<Ends>& links, const Nodes& from, const Nodes& to) {
    return std::erase_if(links, [&](const Ends& each) {
      return raft::has(from, each.first) && raft::has(to, each.second);
    });
  }

  const Nodes& nodes_;
  std::set<Ends> both_ways_;
  std::set<Ends> one_way_;
};

}  // namespace

Clauses links(const Scene& scene) {
  std::vector<NodeId> begun = all_machines(scene.world.config());
  std::erase_if(
      begun, [&](NodeId id) { return !scene.world.has_begun(id) || !scene.world.is_present(id); });
  Alike<Ends> said;
  for (const NodeId from : begun) {
    for (const NodeId to : begun) {
      if (from == to) continue;
      for (std::string& each : state_of(scene, {from, to})) said.add({from, to}, std::move(each));
    }
  }
  Clauses clauses;
  for (const auto& [text, ends] : said.groups())
    clauses.push_back(LinkNames(ends, begun).text() + ": " + text);
  return clauses;
}

}  // namespace vesper::sim::explain
