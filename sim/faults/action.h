// An action is what a step of a scenario does. Each action is a struct with
//   kWord    its name in scenario files, what it does, and an example of its keys
//   kTraits  what the rest of the simulator must know about it (traits.h)
//   keys     its keys, for code that reads, writes or draws them: needs(key, member) if required,
//            may(key, member) if optional
// and one of
//   run      changes the world; false: not possible yet, for example because there is no leader
//   strike   the same for each node that the step names (OnNodes), or for each direction from a to
//            b (OnLinks)
//   decide   decides what happens to the message that triggers the step
// An action has these only if it needs them:
//   ==        `= default`, if the action adds members to those of its base
//   check     rules for its values beyond the form of each value
//   undo      ends the fault, with the arguments of run or strike. This adds the key `for`
//   calm      what the step `calm` does about this fault on each node. Without this member, `calm`
//             calls the `undo` of an action with default values on each node, struck or not
//   obstacle  says what `run` waits for, if that can be something else than a node or a leader.
//             Such an action is tried again after every event
//   is_futile whether the step would change nothing, if the world reports a fault even then
// list.h has all actions. Other code names a single action only if it treats that one differently.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "sim/faults/stage.h"
#include "sim/faults/traits.h"
#include "sim/faults/values.h"

namespace vesper::sim {

struct ActionWord {
  std::string_view name;
  std::string_view effect;
  std::string_view example;
};

// A key of a table or an action. Only the generator of apps/manual/reference/scenario-keys.md reads
// its meaning; other visitors take it as its name.
struct KeyWord {
  const char* name;
  const char* meaning;
  operator std::string_view() const { return name; }
};

// The key with the wrong value, and what was expected. Empty key: the whole table.
struct RuleProblem {
  std::string_view key;
  std::string what;
};

struct OnNodes {
  std::vector<Selector> nodes;
  std::string as;  // a name for the first node, for later steps and conditions

  void keys(auto& visitor) {
    visitor.needs(KeyWord{"node", "the targets"}, nodes);
    visitor.may(KeyWord{"as", "names the first target for later steps"}, as);
  }
  bool operator==(const OnNodes&) const = default;
};

struct NoKeys {
  void keys(auto& /*none*/) {}
  bool operator==(const NoKeys&) const = default;
};

struct OnLinks {
  std::vector<Selector> from;
  std::vector<Selector> to;
  bool both = false;  // also the opposite direction

  void keys(auto& visitor) {
    visitor.needs(KeyWord{"from", "the senders"}, from);
    visitor.needs(KeyWord{"to", "the receivers"}, to);
    visitor.may(KeyWord{"both", "also affects the opposite direction"}, both);
  }
  // nullopt: the ends are valid together.
  std::optional<RuleProblem> check_ends() const;
  bool operator==(const OnLinks&) const = default;
};

// Its own check, if it has one.
std::optional<RuleProblem> check_values(const auto& action) {
  if constexpr (requires { action.check(); }) {
    return action.check();
  } else {
    return std::nullopt;
  }
}

// Whether a client may use this key.
std::optional<RuleProblem> check_key(const std::string& key);

}  // namespace vesper::sim
