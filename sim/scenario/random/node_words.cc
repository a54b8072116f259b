#include "sim/scenario/random/node_words.h"

#include <algorithm>

namespace vesper::sim {

namespace {

struct NodeListVisitor {
  void needs(std::string_view /*key*/, auto& member) { look(member); }
  void may(std::string_view /*key*/, auto& member) { look(member); }
  void look(std::vector<Selector>& nodes) { visit(nodes); }
  void look(std::vector<std::vector<Selector>>& groups) {
    for (std::vector<Selector>& group : groups) visit(group);
  }
  void look(std::optional<Selector>& node) {
    if (!node) return;
    std::vector<Selector> one{*node};
    visit(one);
    node = one.at(0);
  }
  void look(auto& /*no selector*/) {}

  const std::function<void(std::vector<Selector>&)>& visit;
};

std::vector<Selector> all_selectors(Step step) {
  std::vector<Selector> all;
  visit_node_lists(
      step, [&](std::vector<Selector>& list) { all.insert(all.end(), list.begin(), list.end()); });
  return all;
}

bool is_open_word(const Selector& selector, const GivenNames& given) {
  return is_random_word(selector.name) && !given.contains(selector.name);
}

// How many of so many voters a random word stands for.
std::uint64_t size_of_word(std::string_view word, std::uint64_t voters) {
  const std::uint64_t majority = voters / 2 + 1;
  if (word == "minority") return std::max<std::uint64_t>(voters - majority, 1);
  return word == "majority" ? majority : 1;
}

bool isolates_listed_nodes(PartitionShape shape) {
  return shape == PartitionShape::kIsolated || shape == PartitionShape::kOneWay;
}

// Hands out the machines of one step's order, each at most once.
class NodePicker {
 public:
  NodePicker(const Step& step, const Roster& roster, const GivenNames& given) : roster_(roster) {
    for (const Selector& each : step.order) {
      if (!raft::has(free_, NodeId(each.number))) free_.emplace_back(each.number);
    }
    for (const raft::Member& each : roster.members.members()) {
      if (!raft::has(free_, each.id) && each.id.value() < roster.machines) free_.push_back(each.id);
    }
    for (const Selector& each : all_selectors(step)) {
      if (is_open_word(each, given)) continue;
      if (const std::optional<NodeId> node = roster.find(each)) std::erase(free_, *node);
    }
  }

  bool lacks_nodes() const { return lacks_nodes_; }

  std::vector<Selector> take_word(std::string_view word) {
    if (is_random_group(word)) return word == "minority" ? take_minority() : take_majority();
    const auto is_member = [&](NodeId node) { return roster_.members.find(node) != nullptr; };
    std::vector<Selector> one =
        word == "random" ? take(1, is_member) : take(1, roster_.is_follower);
    lacks_nodes_ = lacks_nodes_ || one.empty();
    return one;
  }

  std::vector<Selector> take_voters() {
    return take(free_.size(), [&](NodeId node) { return roster_.members.is_voter(node); });
  }

 private:
  // During joint consensus a quorum needs a majority of the old voters and one of the new voters.
  // Without a change of members, both sides are the same.
  struct Side {
    bool (*votes)(raft::Standing);
    std::uint64_t left = 0;  // how many more of its voters the word takes
  };

  std::vector<Side> sides_for(std::string_view word) const {
    std::vector<Side> sides{{raft::is_old_voter}, {raft::is_new_voter}};
    for (Side& side : sides) {
      const auto voters =
          std::ranges::count_if(roster_.members.members(), side.votes, &raft::Member::standing);
      side.left = size_of_word(word, static_cast<std::uint64_t>(voters));
    }
    return sides;
  }

  bool votes_in(const Side& side, NodeId node) const {
    const raft::Member* const member = roster_.members.find(node);
    return member != nullptr && side.votes(member->standing);
  }

  // Takes voters while `wants` says so, and counts each one against the sides in which it votes.
  std::vector<Selector> take_group(std::vector<Side>& sides,
                                   const std::function<bool(NodeId)>& wants) {
    return take(free_.size(), [&](NodeId node) {
      if (!roster_.members.is_voter(node) || !wants(node)) return false;
      for (Side& side : sides) {
        if (votes_in(side, node) && side.left > 0) --side.left;
      }
      return true;
    });
  }

  std::vector<Selector> take_minority() {
    std::vector<Side> sides = sides_for("minority");
    std::vector<Selector> taken = take_group(sides, [&](NodeId node) {
      return std::ranges::all_of(
          sides, [&](const Side& side) { return side.left > 0 || !votes_in(side, node); });
    });
    lacks_nodes_ = lacks_nodes_ || std::min(sides[0].left, sides[1].left) > 0;
    return taken;
  }

  std::vector<Selector> take_majority() {
    std::vector<Side> sides = sides_for("majority");
    std::vector<Selector> taken = take_group(sides, [&](NodeId node) {
      return std::ranges::any_of(
          sides, [&](const Side& side) { return side.left > 0 && votes_in(side, node); });
    });
    lacks_nodes_ = lacks_nodes_ || std::max(sides[0].left, sides[1].left) > 0;
    return taken;
  }

  std::vector<Selector> take(std::size_t most, const std::function<bool(NodeId)>& fits) {
    std::vector<Selector> taken;
    for (auto node = free_.begin(); node != free_.end() && taken.size() < most;) {
      if (fits(*node)) {
        taken.push_back(node_number(node->value()));
        node = free_.erase(node);
      } else {
        ++node;
      }
    }
    return taken;
  }

  const Roster& roster_;
  std::vector<NodeId> free_;
  bool lacks_nodes_ = false;
};

// Whether the step has a shape whose nodes are not all listed yet.
bool has_open_shape(const Step& step) {
  const auto* partition = std::get_if<actions::Partition>(&step.action);
  return partition != nullptr && !partition->shapes.empty() &&
         (partition->nodes.empty() || !isolates_listed_nodes(partition->shapes.front()));
}

}  // namespace

Roster Roster::before_run(std::uint64_t nodes) {
  return {.members = raft::Configuration::of_founders(std::vector<Incarnation>(nodes)),
          .machines = nodes,
          .is_follower = [](NodeId /*node*/) { return false; },
          .find = [](const Selector& selector) -> std::optional<NodeId> {
            if (selector.kind != Selector::Kind::kNode) return std::nullopt;
            return NodeId(selector.number);
          }};
}

Roster Roster::of(const Stage& stage, std::uint64_t round) {
  return {
      .members = stage.world.members(),
      .machines = stage.world.config().all_nodes(),
      .is_follower = [&stage](NodeId node) { return stage.is_follower(node); },
      .find = [&stage, round](const Selector& selector) { return stage.find(selector, round); }};
}

void visit_node_lists(Step& step, const std::function<void(std::vector<Selector>&)>& visit) {
  NodeListVisitor visitor{visit};
  step.message.keys(visitor);
  step.disk.keys(visitor);
  std::visit([&](auto& action) { action.keys(visitor); }, step.action);
}

bool has_random_word(Step step, const GivenNames& given) {
  return std::ranges::any_of(all_selectors(std::move(step)),
                             [&](const Selector& each) { return is_open_word(each, given); });
}

bool has_enough_nodes(Step step, std::uint64_t nodes, const GivenNames& given) {
  std::set<std::uint32_t> named_nodes;
  std::set<std::uint32_t> named_followers;
  std::uint64_t random_nodes = 0;
  std::uint64_t random_followers = 0;
  for (const Selector& each : all_selectors(std::move(step))) {
    if (each.kind == Selector::Kind::kNode && each.number < nodes) named_nodes.insert(each.number);
    if (each.kind == Selector::Kind::kFollower) named_followers.insert(each.number);
    if (!is_open_word(each, given)) continue;
    if (each.name == "follower[random]") {
      ++random_followers;
    } else {
      random_nodes += size_of_word(each.name, nodes);
    }
  }
  return random_nodes + named_nodes.size() <= nodes &&
         (random_followers == 0 || random_followers + named_followers.size() < nodes);
}

std::optional<ChosenStep> with_nodes_chosen(Step step, const Roster& roster,
                                            const GivenNames& given) {
  NodePicker picker(step, roster, given);
  bool is_complete = true;
  // The words with the fewest candidates choose first, so that "random" cannot take their nodes.
  for (const std::string_view word : {"follower[random]", "majority", "minority", "random"}) {
    if (given.contains(std::string(word))) continue;
    visit_node_lists(step, [&](std::vector<Selector>& list) {
      std::vector<Selector> chosen;
      for (const Selector& each : list) {
        const std::vector<Selector> nodes =
            each.name == word ? picker.take_word(word) : std::vector{each};
        chosen.insert(chosen.end(), nodes.begin(), nodes.end());
      }
      is_complete = is_complete && chosen.empty() == list.empty();
      if (is_complete) list = std::move(chosen);
    });
  }
  if (!is_complete) return std::nullopt;
  if (has_open_shape(step)) {
    auto& partition = std::get<actions::Partition>(step.action);
    const std::vector<Selector> others = isolates_listed_nodes(partition.shapes.front())
                                             ? picker.take_word("random")
                                             : picker.take_voters();
    partition.nodes.insert(partition.nodes.end(), others.begin(), others.end());
  }
  step.order.clear();
  return ChosenStep{std::move(step), picker.lacks_nodes()};
}

bool has_fixed_members(const Scenario& scenario, ScenarioUse use) {
  const auto is_change = [](const Action& action) {
    return std::holds_alternative<actions::Members>(action);
  };
  const auto has_change = [&](const Step& step) {
    return is_change(step.action) || std::ranges::any_of(step.alternatives, is_change);
  };
  return use == ScenarioUse::kRun && scenario.cluster.spares.high == 0 &&
         std::ranges::none_of(scenario.steps, has_change) && !has_disaster(scenario);
}

NodeDrawer::NodeDrawer(const Scenario& scenario, ScenarioUse use)
    : follows_members_(!has_fixed_members(scenario, use)),
      nodes_(scenario.cluster.nodes.value()),
      machines_(scenario.cluster.machines()) {}

void NodeDrawer::draw(Dice& dice, Step& step, const GivenNames& given) const {
  auto* const partition = std::get_if<actions::Partition>(&step.action);
  const bool has_shape = partition != nullptr && !partition->shapes.empty();
  if (has_shape) partition->shapes = {partition->shapes[dice.below(partition->shapes.size())]};
  if (!has_open_shape(step) && !has_random_word(step, given)) {
    step.order.clear();
  } else if (step.order.empty()) {
    const std::vector<Selector> named = all_selectors(step);
    for (std::uint64_t id = 0; id < machines_; ++id) {
      if (std::ranges::count(named, node_number(id)) != 0) continue;
      step.order.push_back(node_number(id));
      std::swap(step.order.back(), step.order[dice.below(step.order.size())]);
    }
  }
  if (has_shape && partition->shapes.front() != PartitionShape::kOneWay) {
    partition->loses.reset();
  } else if (has_shape && !partition->loses) {
    partition->loses = dice.percent(50) ? LostMessages::kIncoming : LostMessages::kOutgoing;
  }
  if (step.order.empty() || !is_known_before_run(step, given)) return;
  std::optional<ChosenStep> chosen = with_nodes_chosen(step, Roster::before_run(nodes_), given);
  if (chosen && !chosen->lacks_nodes) step = std::move(chosen->step);
}

// A random word must avoid the other nodes of its step, so those must be known too.
bool NodeDrawer::is_known_before_run(const Step& step, const GivenNames& given) const {
  const auto depends_on_run = [&](const Selector& each) {
    if (is_open_word(each, given)) return each.name == "follower[random]";
    return each.is_one() && each.kind != Selector::Kind::kNode;
  };
  return !follows_members_ && (!has_random_word(step, given) ||
                               std::ranges::none_of(all_selectors(step), depends_on_run));
}

}  // namespace vesper::sim
