// All actions of a scenario's steps, and functions that work for any of them. To add an action,
// write a struct in the file of its family and add it to this list.
#pragma once

#include <concepts>
#include <string_view>
#include <variant>

#include "core/base/large_variant.h"
#include "sim/faults/disasters.h"
#include "sim/faults/disks.h"
#include "sim/faults/links.h"
#include "sim/faults/machines.h"
#include "sim/faults/messages.h"
#include "sim/faults/nodes.h"
#include "sim/faults/verbs/by_client.h"
#include "sim/faults/verbs/clients.h"

namespace vesper::sim {

namespace actions {

// The script also gives up optional steps that still wait.
struct Calm {
  static constexpr ActionWord kWord{
      "calm", "ends all faults: all nodes run, and all settings are those of the file", ""};
  static constexpr auto kTraits = ActionTraits::ending(Sends::kAtOnce);

  std::vector<Selector> except;

  void keys(auto& visitor) {
    visitor.may(KeyWord{"except", "these machines and their links keep their faults for good"},
                except);
  }
  bool run(Stage& stage) const;
  bool operator==(const Calm&) const = default;
};

struct Note : OnNodes {
  static constexpr ActionWord kWord{"note", "changes nothing; gives a name to a moment or a node",
                                    "node = \"leader\"\nas = \"first\""};
  static constexpr auto kTraits = ActionTraits::note();

  void keys(auto& visitor) {
    visitor.may(KeyWord{"node", "the node to name"}, nodes);
    visitor.may(KeyWord{"as", "names the first target for later steps"}, as);
  }
  std::optional<RuleProblem> check() const;
  void strike(Stage& /*stage*/, NodeId /*node*/) const {}
};

}  // namespace actions

// `vesper-sim words` lists the actions in this order, and `calm` ends the faults of a node in this
// order. Add a new action before ByClient, so that existing runs stay as they are.
struct Action final
    : std::variant<actions::Partition, actions::Cut, actions::Mend, actions::Heal, actions::Crash,
                   actions::Restart, actions::Pause, actions::Resume, actions::FailSync,
                   actions::Link, actions::Network, actions::Put, actions::Get, actions::Clients,
                   actions::Hold, actions::Drop, actions::Duplicate, actions::Delay,
                   actions::Release, actions::Calm, actions::Note, actions::Transfer,
                   actions::Members, actions::Wipe, actions::Timeout, actions::Damage,
                   actions::Alter, actions::Clog, actions::Unclog, actions::Replay, actions::Stray,
                   actions::RaiseVersion, actions::Stop, actions::RollingRestart, actions::Snapshot,
                   actions::Restore, actions::ForceNewCluster, actions::CloneMachine,
                   actions::MoveMachine, actions::LoseVolume, actions::Impostor, actions::DiskStall,
                   actions::DiskError, actions::DiskMend, actions::Clock, actions::Slow,
                   actions::Disk, actions::DiskFull, actions::DiskRoom, actions::LateMount,
                   actions::WrongDirectory, actions::Init, actions::CopyVolume, actions::RollBack,
                   actions::Unplug, actions::ByClient> {
  Action() = default;
  VESPER_LARGE_VARIANT(Action);
};

const ActionWord& word_of(const Action& action);
const ActionTraits& traits_of(const Action& action);
// One of each action and of each verb of a client, with default values.
const std::vector<Action>& all_actions();
// nullopt: no action has this name. The first prefers that of a node, if a client has one too.
std::optional<Action> find_action(std::string_view name);
std::optional<Action> find_client_action(std::string_view name);

// The nodes that the action works on; nullptr: it does not work on nodes.
const OnNodes* nodes_of(const Action& action);
// Sets the key `node`, if the action has a list of nodes there.
void set_nodes(Action& action, const std::vector<Selector>& nodes);
bool decides_on_messages(const Action& action);
// Whether a node may take a turn, and so send messages, while the action runs.
bool sends_at_once(const Action& action);
// Whether it makes a new cluster.
bool is_disaster(const Action& action);
// Whether it sends requests, or changes how many the clients send.
bool makes_calls(const Action& action);
// Whether it disturbs the cluster. The other actions make calls, end a fault, or only take a note.
bool is_fault(const Action& action);
// Whether `ending` is the kind of action that ends `fault`, as a restart ends a crash.
bool can_undo(const Action& ending, const Action& fault);
// Whether it takes the key `for`.
bool can_end(const Action& action);
// nullopt: the action is valid.
std::optional<RuleProblem> check(const Action& action);

// The directions between nodes that the action works on. nullopt: a selector matches no node yet.
std::optional<std::vector<LinkEnds>> links_of(const OnLinks& action, const Stage& stage);

// What happens to a message. Requires: decides_on_messages.
Fate decide(const Action& action, const RandomStream& draws);
// False: not possible yet. `nodes` are those of nodes_of. Requires: !decides_on_messages;
// with `stage.until`, the action outlives the stage.
bool carry_out(const Action& action, Stage& stage, const std::vector<NodeId>& nodes);
// Whether that can fail for another reason than a missing node or leader. Such an action is tried
// again after every event; others only after a change of World::roles_version, or another step.
bool waits_for_state(const Action& action);
// Why carry_out has returned false although its nodes exist. `step` is the place in the scenario.
std::string obstacle_of(const Action& action, const Stage& stage, std::size_t step);
// Whether the action asks for a state that already holds or is impossible. The world reports such
// an action as a fault although nothing changes.
bool is_futile(const Action& action, const Stage& stage, const std::vector<NodeId>& nodes);

}  // namespace vesper::sim
