#include "sim/faults/list.h"

#include <algorithm>
#include <utility>

#include "sim/faults/verbs/scripted.h"
#include "sim/service/faults/injector.h"

namespace vesper::sim {

namespace {

template <class Each>
constexpr bool kDecides = requires(const Each& action, RandomStream draws) {
  action.decide(draws);
};

template <class Each>
constexpr bool kCanEnd = requires {
  &Each::undo;
};

template <class Each>
constexpr bool kIsByClient = std::is_same_v<Each, actions::ByClient>;

template <class Each>
constexpr bool kHasObstacle = requires {
  &Each::obstacle;
};

template <class Each>
void calm_fault(Stage& stage, NodeId node) {
  if constexpr (requires { &Each::calm; }) {
    Each::calm(stage, node);
  } else if constexpr (requires { Each().undo(stage, node); }) {
    Each().undo(stage, node);
  }
}

template <class Each>
constexpr bool is_ending_named(std::string_view name) {
  if constexpr (Each::kTraits.role == ActionTraits::Role::kEnding) {
    return Each::kWord.name == name;
  } else {
    return false;
  }
}

// What is derived from the alternatives of Action.
template <class Variant>
struct ActionList;
template <class... Each>
struct ActionList<std::variant<Each...>> {
  // An error in this line means that an action lacks its kTraits (traits.h).
  static constexpr const ActionTraits* kTraits[] = {&Each::kTraits...};

  static constexpr bool has_all_endings() {
    for (const ActionTraits* traits : kTraits) {
      for (const std::string_view name : traits->ended_by.names) {
        if (!name.empty() && !(is_ending_named<Each>(name) || ...)) return false;
      }
    }
    return true;
  }
  static void calm(Stage& stage, NodeId node) { (calm_fault<Each>(stage, node), ...); }
};
using AllActions = ActionList<Action::variant>;
static_assert(AllActions::has_all_endings(),
              "an EndedBy names an action that does not exist, or is no ActionTraits::ending");

// The action has just struck these nodes: none, one, or the ends of a link.
template <class Each, class... Nodes>
void plan_ending(const Each& action, Stage& stage, Nodes... nodes) {
  if constexpr (requires { action.undo(stage, nodes...); }) {
    std::string fault;
    if constexpr (kIsByClient<Each>) {
      fault = action.client + ':' + std::string(action.word().name);
    } else {
      fault = (std::string(Each::kWord.name) + ... + name_of(nodes));
    }
    if (!stage.until) return void(stage.endings.erase(fault));
    stage.endings[fault] = {*stage.until,
                            [&action, &stage, nodes...] { action.undo(stage, nodes...); }};
  }
}

// The nodes at one end of some links. "rest" means all that the other end does not name singly, or
// by their region.
std::optional<std::vector<NodeId>> find_end(const Stage& stage, const std::vector<Selector>& end,
                                            const std::vector<Selector>& other) {
  auto found = stage.find_all(end);
  if (!found || std::ranges::count(end, Selector::Kind::kRest, &Selector::kind) == 0) return found;
  for (const NodeId node : stage.all()) {
    const auto names_it = [&](const Selector& each) {
      return stage.find(each) == node || stage.is_in_region(node, each);
    };
    if (std::ranges::none_of(other, names_it) && std::ranges::count(*found, node) == 0)
      found->push_back(node);
  }
  return found;
}

// Removes the named clients from an end, and returns them.
std::vector<std::string> take_clients(const Stage& stage, std::vector<Selector>& end) {
  std::vector<std::string> clients;
  std::erase_if(end, [&](const Selector& each) {
    const bool is_client = stage.clients && stage.clients->has(each.name) && !stage.find(each) &&
                           each.kind != Selector::Kind::kRegion;
    if (is_client) clients.push_back(each.name);
    return is_client;
  });
  return clients;
}

void strike_clients(std::string_view word, Stage& stage, const std::vector<std::string>& clients,
                    const std::vector<NodeId>& members, bool is_to_client) {
  const auto fault = word.ends_with("clog") ? ClientLink::Fault::kClog : ClientLink::Fault::kCut;
  for (const std::string& client : clients) {
    for (const NodeId member : members) {
      const auto set = [&stage, fault, link = ClientLink{client, member, is_to_client}](
                           bool is_on) { stage.clients->faults().set_link(link, fault, is_on); };
      set(word == "cut" || word == "clog");
      const std::string name = client + (is_to_client ? '<' : '>') + name_of(member).append(word);
      stage.endings.erase(name);
      if (stage.until) stage.endings[name] = {*stage.until, [set] { set(false); }};
    }
  }
}

// Applies the action to each direction.
bool strike_links(const auto& action, Stage& stage) {
  OnLinks ends{action.from, action.to, action.both};
  const std::vector<std::string> senders = take_clients(stage, ends.from);
  const std::vector<std::string> receivers = take_clients(stage, ends.to);
  const auto from = find_end(stage, ends.from, ends.to);
  const auto to = find_end(stage, ends.to, ends.from);
  if (!from || !to) return false;
  for (const bool is_opposite : {false, true}) {
    if (is_opposite && !ends.both) break;
    strike_clients(action.kWord.name, stage, senders, *to, is_opposite);
    strike_clients(action.kWord.name, stage, receivers, *from, !is_opposite);
  }
  const std::vector<LinkEnds> links = links_of(ends, stage).value();
  for (const auto& [a, b] : links) {
    action.strike(stage, a, b);
    plan_ending(action, stage, a, b);
  }
  return true;
}

}  // namespace

// --- Calm and note ---

namespace actions {

bool Calm::run(Stage& stage) const {
  World& world = stage.world;
  const WorldConfig& calm = world.config();
  std::vector<NodeId> kept;
  for (const Selector& each : except)
    std::ranges::copy(stage.find_all({each}).value_or(std::vector<NodeId>()),
                      std::back_inserter(kept));
  const Links before = world.network();
  Heal().run(stage);
  world.set_network(calm.network);
  for (const auto& [ends, link] : calm.links) world.set_link(ends.first, ends.second, link);
  for (const NodeId a : stage.all()) {
    for (const NodeId b : stage.all()) {
      if (a == b || !(raft::has(kept, a) || raft::has(kept, b))) continue;
      const MachineId from = world.machine_id(a);
      const MachineId to = world.machine_id(b);
      world.set_link(a, b, before.config(from, to));
      if (!before.has_route(from, to) || before.is_clogged(from, to)) Cut().strike(stage, a, b);
    }
  }
  world.release_held();
  stage.admin.restart_in_turn({}, {});
  stage.endings.clear();
  if (stage.clients != nullptr) stage.clients->resume_all();
  for (const NodeId node : stage.all()) {
    if (raft::has(kept, node)) {
      world.set_unplugged(node, before.is_unplugged(world.machine_id(node)));
      // No machine works on for ever while its clock stands still.
      if (!world.is_clock_as_usual(node)) world.change_clock(node, {.stands_still = false});
      continue;
    }
    AllActions::calm(stage, node);
    // A node that stopped itself restarts as after a crash. Its volume may bring another id.
    const MachineId machine = world.machine_id(node);
    if (world.has_stopped(world.node_on(machine))) world.crash(world.node_on(machine));
    world.restart(world.node_on(machine));
    world.resume(world.node_on(machine));
  }
  return true;
}

std::optional<RuleProblem> Note::check() const {
  if (as.empty() || !nodes.empty()) return std::nullopt;
  return RuleProblem{"as", "needs the key \"node\""};
}

}  // namespace actions

// --- The list ---

const ActionWord& word_of(const Action& action) {
  return std::visit(
      []<class Each>(const Each& each) -> const ActionWord& {
        if constexpr (kIsByClient<Each>) {
          return each.word();
        } else {
          return each.kWord;
        }
      },
      action);
}

const ActionTraits& traits_of(const Action& action) {
  return *AllActions::kTraits[action.index()];
}

const OnNodes* nodes_of(const Action& action) {
  return std::visit(
      [](const auto& each) -> const OnNodes* {
        if constexpr (std::derived_from<std::remove_cvref_t<decltype(each)>, OnNodes>) {
          return &each;
        } else {
          return nullptr;
        }
      },
      action);
}

void set_nodes(Action& action, const std::vector<Selector>& nodes) {
  std::visit(
      [&]<class Each>(Each& each) {
        if constexpr (std::derived_from<Each, OnNodes>) each.nodes = nodes;
      },
      action);
}

bool decides_on_messages(const Action& action) {
  return std::visit([]<class Each>(const Each&) { return kDecides<Each>; }, action);
}

bool sends_at_once(const Action& action) {
  return traits_of(action).sends == Sends::kAtOnce;
}

bool is_disaster(const Action& action) {
  return traits_of(action).role == ActionTraits::Role::kDisaster;
}

bool makes_calls(const Action& action) {
  return traits_of(action).role == ActionTraits::Role::kCall;
}

bool is_fault(const Action& action) {
  return traits_of(action).role == ActionTraits::Role::kFault || is_disaster(action);
}

bool can_undo(const Action& ending, const Action& fault) {
  if (std::holds_alternative<actions::Calm>(ending)) return is_fault(fault);
  // The role is checked too, because a named client has a verb `resume` that ends no node's pause.
  return traits_of(ending).role == ActionTraits::Role::kEnding &&
         std::ranges::count(traits_of(fault).ended_by.names, word_of(ending).name) != 0;
}

bool can_end(const Action& action) {
  if (const auto* of = std::get_if<actions::ByClient>(&action)) return of->is<verbs::Pause>();
  return std::visit([]<class Each>(const Each&) { return kCanEnd<Each>; }, action);
}

std::optional<RuleProblem> check(const Action& action) {
  return std::visit([](const auto& each) { return check_values(each); }, action);
}

std::optional<std::vector<LinkEnds>> links_of(const OnLinks& action, const Stage& stage) {
  OnLinks ends = action;
  take_clients(stage, ends.from);
  take_clients(stage, ends.to);
  const auto from = find_end(stage, ends.from, ends.to);
  const auto to = find_end(stage, ends.to, ends.from);
  if (!from || !to) return std::nullopt;
  std::vector<LinkEnds> links;
  for (const NodeId a : *from) {
    for (const NodeId b : *to) {
      if (stage.world.machine_id(a) == stage.world.machine_id(b)) continue;
      links.emplace_back(a, b);
      if (ends.both) links.emplace_back(b, a);
    }
  }
  return links;
}

Fate decide(const Action& action, const RandomStream& draws) {
  return std::visit(
      [&]<class Each>(const Each& each) -> Fate {
        if constexpr (kDecides<Each>) {
          return each.decide(draws);
        } else {
          VESPER_UNREACHABLE();
        }
      },
      action);
}

bool waits_for_state(const Action& action) {
  return std::visit([]<class Each>(const Each&) { return kHasObstacle<Each>; }, action);
}

std::string obstacle_of(const Action& action, const Stage& stage, std::size_t step) {
  return std::visit(
      [&]<class Each>(const Each& each) -> std::string {
        if constexpr (kHasObstacle<Each>) {
          return each.obstacle(stage, step);
        } else {
          return "there is no leader";
        }
      },
      action);
}

bool is_futile(const Action& action, const Stage& stage, const std::vector<NodeId>& nodes) {
  return std::visit(
      [&]<class Each>(const Each& each) -> bool {
        if constexpr (requires { &Each::is_futile; }) {
          return each.is_futile(stage, nodes);
        } else {
          return false;
        }
      },
      action);
}

bool carry_out(const Action& action, Stage& stage, const std::vector<NodeId>& nodes) {
  return std::visit(
      [&]<class Each>(const Each& each) -> bool {
        if constexpr (std::derived_from<Each, OnLinks>) {
          return strike_links(each, stage);
        } else if constexpr (requires { each.run(stage, nodes); }) {
          return each.run(stage, nodes);
        } else if constexpr (requires { each.run(stage); }) {
          if (!each.run(stage)) return false;
          plan_ending(each, stage);
          return true;
        } else if constexpr (std::derived_from<Each, OnNodes>) {
          if constexpr (std::derived_from<Each, actions::Boot>) each.shut_down(stage, nodes);
          for (const NodeId node : nodes) {
            each.strike(stage, node);
            plan_ending(each, stage, node);
          }
          return true;
        } else {
          static_assert(kDecides<Each>);
          VESPER_UNREACHABLE();
        }
      },
      action);
}

}  // namespace vesper::sim
