// A scenario as a value: a cluster, its network, disks and clients, the steps, and what must be
// true. Scenario files (parser.h), the random search (hunt.h) and tests create scenarios; the
// runner (runner.h) runs them; the serializer (serializer.h) writes them as files. Numbers can be
// ranges until `drawn` chooses a value for a seed.
#pragma once

#include <algorithm>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "core/base/limits.h"
#include "sim/check/liveness/deadlines.h"
#include "sim/faults/list.h"
#include "sim/faults/values.h"
#include "sim/scenario/cluster_spec.h"
#include "sim/scenario/condition.h"
#include "sim/service/faults/call_fault.h"
#include "sim/service/faults/fault_model.h"
#include "sim/service/spec.h"

namespace vesper::sim {

// What the parser knows about the text. It is no part of the scenario's value.
template <class T>
struct FromText {
  T value{};
  bool operator==(const FromText&) const { return true; }
};
using Line = FromText<std::uint32_t>;  // 0: not from a file

// [[link]]: settings of some directions. The others have the drawn values of [network].
struct LinkOverride {
  // Nodes by their own names, regions, "all" and "rest". The file has `between` if `both` is set.
  OnLinks ends;
  LinkSpec link;
  // Frames to lose, by their number in each direction: "3", "5..8", "12..".
  std::vector<FrameSpan> lose;
  Line line;

  // Among the most machines that the cluster may have.
  std::set<LinkEnds> directions(const ClusterSpec& cluster) const;
  bool operator==(const LinkOverride&) const = default;
};

// [[preset]]: what a node's disk contains at the start. The cluster is then already formed.
struct PresetSpec {
  std::uint32_t node = 0;
  std::uint64_t term = 0;
  std::optional<std::uint32_t> vote;
  std::vector<std::uint64_t> entries_terms;  // one command for each term
  bool operator==(const PresetSpec&) const = default;
};

enum class Trigger : std::uint8_t { kAt, kAfter, kWhen, kOnMessage, kOnDisk };

struct DiskMatch {
  std::optional<Selector> node;           // none: any
  std::string op;                         // one of kDiskOps; empty: any
  std::optional<storage::DiskLane> lane;  // none: any
  std::uint64_t nth = 1;                  // counted from when the step is armed
  bool after = false;                     // crash after the operation, not before it

  void keys(auto& visitor) {
    visitor.may("node", node);
    visitor.may("op", op);
    visitor.may("lane", lane);
    visitor.may("nth", nth);
    visitor.may("after", after);
  }
  bool operator==(const DiskMatch&) const = default;
};

struct MessageMatch {
  std::string type;            // of kMessageTypes or kCallFrameTypes; empty: any of the former
  std::vector<Selector> from;  // none: any
  std::vector<Selector> to;
  std::uint64_t nth = 1;    // counted from when the step is armed
  std::uint64_t count = 1;  // how many messages, including the nth
  // Whether messages count that are sent while the previous step happens. None: they do not, and
  // the run reports that there were such messages.
  std::optional<bool> same_instant;

  void keys(auto& visitor) {
    visitor.may("type", type);
    visitor.may("from", from);
    visitor.may("to", to);
    visitor.may("nth", nth);
    visitor.may("count", count);
    visitor.may("same_instant", same_instant);
  }
  bool operator==(const MessageMatch&) const = default;
};

// How a step repeats. The steps that follow it repeat with it, up to the next step that has a fixed
// time or repeats itself. Each pass through these steps is a round.
struct Repetition {
  std::optional<Range<Duration>> every;  // none: each round directly follows the one before
  std::optional<std::uint64_t> times;
  std::optional<Duration> until;  // no round begins at this time or later

  void keys(auto& visitor) {
    visitor.may(KeyWord{"every", "repeats the step; each round draws anew from a range"}, every);
    visitor.may(KeyWord{"times", "the number of rounds"}, times);
    visitor.may(KeyWord{"until", "no round begins from this time on; default: `duration`"}, until);
  }
  bool operator==(const Repetition&) const = default;
};

// One thing that happens. An `at` step runs at its time. Other steps are armed when the previous
// step has run, and then wait: `after` for a time, `when` for a condition, `on_message` for a
// message, `on_disk` for a disk operation. A step also waits while a selector such as "leader"
// matches no node. An `on_message` step names the ends of the message "sender" and "receiver", also
// for later steps. An `on_disk` step crashes the node, "writer", exactly at that operation.
struct Step {
  // Not inline: a step has many members, and comparing steps instantiates code for every action.
  Step();
  Step(const Step&);
  Step(Step&&) noexcept;
  Step& operator=(const Step&);
  Step& operator=(Step&&) noexcept;
  ~Step();
  bool operator==(const Step&) const;

  std::string name;  // for expectations and conditions
  Trigger trigger = Trigger::kAt;
  Range<Duration> time;  // kAt, kAfter
  Condition when;        // kWhen
  MessageMatch message;  // kOnMessage
  DiskMatch disk;        // kOnDisk
  Action action;         // default: a Note
  // The step need not run, or have an effect.
  bool optional = false;
  // `for`: the fault ends by itself after this time.
  std::optional<Range<Duration>> lasts;
  // The step is skipped if its fault would leave no healthy quorum (quorum_guard.h).
  bool keep_quorum = false;
  // `drawn` resolves these three: the seed chooses among `action` and its alternatives, and among
  // the lists for the key `node`, and a step that repeats becomes one step for each round.
  std::vector<Action> alternatives;
  std::vector<std::vector<Selector>> node_choices;
  std::optional<Repetition> repeats;
  // Machines by number. When the step runs, each of its random words takes the first ones that fit
  // (random/node_words.h). `drawn` fills this list if the nodes cannot be known before the run.
  std::vector<Selector> order;
  // 0: not a part of a repetition. Steps of different rounds may have the same name, and a step or
  // an expectation sees the names and values of its own round.
  std::uint64_t round = 0;
  Line line;
};

// Whether the step crashes the sender of a message in the middle of its turn.
inline bool is_mid_turn(const Step& step) {
  const auto* crash = std::get_if<actions::Crash>(&step.action);
  return crash != nullptr && crash->mid_turn;
}

struct Expectation {
  enum class Kind : std::uint8_t {
    kWithin,      // holds at some moment within the span
    kEventually,  // holds at some moment
    kAlways,      // holds after every event
    kNever,       // does not hold after any event
  };
  Kind kind = Kind::kEventually;
  Span within;  // kWithin
  Condition that;
  // Applies after this step has run; empty: from the start.
  std::string after;
  // Applies until this step has run; empty: to the end.
  std::string until;
  bool optional = false;  // gets no remark if it has tested nothing
  Line line;
  bool operator==(const Expectation&) const = default;
};

struct FinalSpec {
  std::map<std::string, std::string> values;  // key to JSON text; every running node must hold it
  std::optional<Condition> that;
  bool linearizable = true;
  // Whether sim/check/node runs. Without those checks, a bug goes on until its harm shows.
  bool causes = true;
  // Whether a connected majority must answer requests and agree at the end.
  bool progress = true;
  // The clients go on until the cluster has recovered its rate of service, and the run fails if it
  // does not. No node may stop without a fault, and the rules under load hold on any machines.
  bool recovery = false;
  Deadlines deadlines;
  // Machines that are still sick must do little more harm than dead ones (sim/run/sick_or_dead.h).
  bool compare_with_dead = false;
  std::vector<std::string> skip;  // invariants (sim/check/skipped.h)
  Line line;
  bool operator==(const FinalSpec&) const = default;
};

// [nemesis]: the random faults of a hunt, for a span of time. `drawn` turns them into steps.
struct NemesisSpec {
  std::optional<std::vector<std::string>> kinds;
  Duration from = Duration::seconds(1);
  std::optional<Duration> until;
  Range<Duration> every{Duration::seconds(1), Duration::seconds(3)};
  std::optional<Range<Duration>> lasts;
  bool keep_quorum = false;
  std::string name;
  std::string end_name;
  Line line;

  void keys(auto& visitor) {
    visitor.may(KeyWord{"kinds", "the actions that may happen; see below"}, kinds);
    visitor.may(KeyWord{"from", "the time of the first episode"}, from);
    visitor.may(KeyWord{"until", "a `calm` ends all faults at this time; default: `duration`"},
                until);
    visitor.may(KeyWord{"every", "time between episodes; each draws anew from a range"}, every);
    visitor.may(KeyWord{"for", "length of each fault; default: mostly up to 8 election timeouts"},
                lasts);
    visitor.may(KeyWord{"keep_quorum", "skips a fault that would leave no healthy quorum"},
                keep_quorum);
    visitor.may(KeyWord{"name", "the name of each fault, for `after` in an expectation"}, name);
    visitor.may(KeyWord{"end_name", "the name of the `calm` at the end"}, end_name);
  }
  bool operator==(const NemesisSpec&) const = default;
};

struct Scenario {
  std::string name;
  std::string description;  // what happens and what is expected
  std::uint64_t seed = 1;
  Duration duration = Duration::seconds(10);
  ClusterSpec cluster;
  LinkSpec network;
  std::vector<LinkOverride> links;
  DiskSpec disk;
  std::map<std::uint32_t, DiskSpec> disks;
  ClockSpec clock;
  std::map<std::uint32_t, ClockSpec> clocks;
  CpuSpec cpu;
  std::map<std::uint32_t, CpuSpec> cpus;
  std::vector<ClientsSpec> clients;
  std::optional<ServiceSpec> service;
  std::vector<PresetSpec> presets;
  std::vector<Step> steps;
  std::optional<NemesisSpec> nemesis;
  std::vector<CallFault> call_faults;
  FaultModel fault_model;  // for the faults that `serve` plans
  std::vector<Expectation> expectations;
  FinalSpec at_end;
  // Its steps or expectations need the timing of its own seed. The rules hold for any seed.
  bool seed_dependent = false;
  // The simulator that wrote the file: "VERSION" or "VERSION+SOURCES". Empty: a person did.
  std::string written_by;
  FromText<std::vector<std::string>> warnings;
  // The text that it was read from, whose comments a changed copy can keep (rewriter.h).
  FromText<std::shared_ptr<const std::string>> source;
  bool operator==(const Scenario&) const = default;
};

template <class Wanted>
bool has_step(const Scenario& scenario) {
  return std::any_of(scenario.steps.begin(), scenario.steps.end(),
                     [](const Step& step) { return std::holds_alternative<Wanted>(step.action); });
}

// Those in the conditions of its steps, its expectations and its end.
std::vector<ConditionValue> condition_values(const Scenario& scenario, Condition::Filter which);
// Whether a step restores a backup or forces a new cluster, or a fault at a call of its own clients
// restores one.
bool has_disaster(const Scenario& scenario);
// Under `serve`, a real program is a further client, and may do what the scenario does not mention.
enum class ScenarioUse : std::uint8_t { kRun, kServe };
// Whether a link or a step may replay old frames.
bool replays_frames(const Scenario& scenario);
// Whether any client sends RPCs, if only the probe at the end.
bool has_service_clients(const Scenario& scenario);
// Whether a client of the service may turn authentication on.
bool has_users(const Scenario& scenario);

// Replaces every range by a number drawn for this seed, and all repeated and random steps by fixed
// ones. Each draw depends on its place in the file, so adding or removing a range does not change
// the others. Ensures: the result has this seed.
Scenario drawn(Scenario scenario, std::uint64_t seed, ScenarioUse use = ScenarioUse::kRun);
// The world that the scenario describes. Requires: the scenario is drawn.
WorldConfig world_config_of(const Scenario& scenario);
// Whether the highest rate of the clients, also after a step, is at most half of what the machines
// carry. Requires: the scenario is drawn.
bool does_load_fit(const Scenario& scenario);

}  // namespace vesper::sim
