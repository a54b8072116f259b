// What the rest of the simulator must know about an action, besides carrying it out. Each action
// declares its traits with one of the functions of ActionTraits. Their arguments have no defaults,
// so the author of a new action has to decide each of them.
#pragma once

#include <array>
#include <cstdint>
#include <string_view>

namespace vesper::sim {

// What `keep_quorum` counts as lost while a fault lasts (quorum_guard.h).
enum class Endangers : std::uint8_t {
  kNothing,
  kTargets,     // the nodes or links that the step names
  kEverything,  // all nodes or all links, so `keep_quorum` could never allow the fault
};

// Whether the table [nemesis] may draw a fault. If so, the hunt must have a row for the fault
// (sim/scenario/random/hunt_faults.h).
enum class InNemesis : std::uint8_t {
  kNever,
  kOnRequest,  // only if `kinds` names the fault
  kByDefault,  // for a fault that loses no data, and leaves the members as they are
};

// When a node may take a turn because of an action, and so send messages.
enum class Sends : std::uint8_t {
  kLater,
  kAtOnce,  // while the action runs, so an `on_message` in the next step must already be waiting
};

// The names of the actions that end a fault, besides `calm`, which counts as ending every fault.
// The shrinker keeps such a step together with its fault.
struct EndedBy {
  constexpr explicit EndedBy(std::string_view first = {}, std::string_view second = {})
      : names{first, second} {}

  std::array<std::string_view, 2> names;  // unused ones are empty
};

class ActionTraits {
 public:
  enum class Role : std::uint8_t { kFault, kDisaster, kCall, kEnding, kNote };

  // An action that disturbs the cluster. What an operator does counts as a fault too.
  static constexpr ActionTraits fault(Endangers endangers, InNemesis in_nemesis, Sends sends,
                                      EndedBy ended_by) {
    return {Role::kFault, sends, endangers, in_nemesis, ended_by};
  }
  // A fault that makes a new cluster.
  static constexpr ActionTraits disaster() {
    return {Role::kDisaster, Sends::kLater, Endangers::kTargets};
  }
  // An action that sends requests, or changes how many requests the clients send.
  static constexpr ActionTraits call() { return {Role::kCall, Sends::kLater}; }
  // An action that ends the faults that name it in their EndedBy.
  static constexpr ActionTraits ending(Sends sends) { return {Role::kEnding, sends}; }
  // An action that changes nothing.
  static constexpr ActionTraits note() { return {Role::kNote, Sends::kLater}; }

  const Role role;
  const Sends sends;
  const Endangers endangers;
  const InNemesis in_nemesis;
  const EndedBy ended_by;

 private:
  constexpr ActionTraits(Role its_role, Sends when, Endangers what = Endangers::kNothing,
                         InNemesis drawn = InNemesis::kNever, EndedBy endings = EndedBy())
      : role(its_role), sends(when), endangers(what), in_nemesis(drawn), ended_by(endings) {}
};

}  // namespace vesper::sim
