// Actions on processes, their memory and their clocks, on leadership and on membership.
#pragma once

#include "sim/faults/action.h"
#include "sim/world/config.h"

namespace vesper::sim::actions {

struct Crash : OnNodes {
  static constexpr ActionWord kWord{"crash", "a node loses power", "node = \"leader\""};
  static constexpr auto kTraits = ActionTraits::fault(Endangers::kTargets, InNemesis::kByDefault,
                                                      Sends::kLater, EndedBy("restart"));
  std::optional<CrashLoss> on_crash;  // what happens to unsynced data; nullopt: as the disk says
  // Crashes a message's sender directly after this message. The rest of its turn has no effect.
  bool mid_turn = false;

  void keys(auto& visitor) {
    OnNodes::keys(visitor);
    visitor.may(KeyWord{"on_crash", "overrides `[disk]`"}, on_crash);
    visitor.may(KeyWord{"mid_turn", "`sender` crashes directly after `on_message`"}, mid_turn);
  }
  void strike(Stage& stage, NodeId node) const { stage.world.crash(node, on_crash); }
  void undo(Stage& stage, NodeId node) const { stage.world.restart(node); }
  // Calm::run restarts the process last, when its machine is healthy again.
  static void calm(Stage& /*stage*/, NodeId /*node*/) {}
  bool operator==(const Crash&) const = default;
};

struct Restart : OnNodes {
  static constexpr ActionWord kWord{"restart", "a node that is down starts again",
                                    "node = \"down\""};
  static constexpr auto kTraits = ActionTraits::ending(Sends::kAtOnce);

  void strike(Stage& stage, NodeId node) const { stage.world.restart(node); }
};

struct Stop : OnNodes {
  static constexpr ActionWord kWord{"stop", "a process ends gracefully, as with SIGTERM",
                                    "node = \"leader\"\ndown_for = \"1s\""};
  static constexpr auto kTraits = ActionTraits::fault(Endangers::kTargets, InNemesis::kByDefault,
                                                      Sends::kLater, EndedBy("restart"));
  Range<Duration> down_for;  // 0: until a step restarts it

  void keys(auto& visitor) {
    OnNodes::keys(visitor);
    visitor.may(KeyWord{"down_for", "restarts after this time; 0s: never"}, down_for);
  }
  void strike(Stage& stage, NodeId node) const {
    const Duration time = down_for.value();
    stage.world.terminate(node, time == Duration() ? std::nullopt : std::optional(time));
  }
  bool operator==(const Stop&) const = default;
};

struct RollingRestart : OnNodes {
  static constexpr ActionWord kWord{"rolling-restart",
                                    "an operator stops and starts these nodes, one at a time",
                                    "node = \"all\""};
  static constexpr auto kTraits =
      ActionTraits::fault(Endangers::kEverything, InNemesis::kByDefault, Sends::kLater, EndedBy());
  Range<Duration> down_for;

  void keys(auto& visitor) {
    OnNodes::keys(visitor);
    visitor.may(KeyWord{"down_for",
                        "each node's downtime. The next node waits until this one knows a leader"},
                down_for);
  }
  bool run(Stage& stage, const std::vector<NodeId>& on) const {
    stage.admin.restart_in_turn(on, down_for.value());
    return true;
  }
  bool operator==(const RollingRestart&) const = default;
};

struct Pause : OnNodes {
  static constexpr ActionWord kWord{"pause", "a process stops for a while, as with SIGSTOP",
                                    "node = \"leader\""};
  static constexpr auto kTraits = ActionTraits::fault(Endangers::kTargets, InNemesis::kByDefault,
                                                      Sends::kLater, EndedBy("resume"));

  void strike(Stage& stage, NodeId node) const { stage.world.pause(node); }
  void undo(Stage& stage, NodeId node) const { stage.world.resume(node); }
  // Calm::run resumes the process last, when its machine is healthy again.
  static void calm(Stage& /*stage*/, NodeId /*node*/) {}
};

struct Resume : OnNodes {
  static constexpr ActionWord kWord{"resume", "a paused process continues", "node = \"all\""};
  static constexpr auto kTraits = ActionTraits::ending(Sends::kAtOnce);

  void strike(Stage& stage, NodeId node) const { stage.world.resume(node); }
};

struct Slow : OnNodes {
  static constexpr ActionWord kWord{"slow",
                                    "a busy node reacts up to `delay` late, its timers on time",
                                    "node = \"leader\"\ndelay = \"200ms\""};
  static constexpr auto kTraits =
      ActionTraits::fault(Endangers::kTargets, InNemesis::kByDefault, Sends::kLater, EndedBy());
  Range<Duration> delay;  // 0: as usual again

  void keys(auto& visitor) {
    OnNodes::keys(visitor);
    visitor.needs(KeyWord{"delay", "0s ends the fault"}, delay);
  }
  void strike(Stage& stage, NodeId node) const { stage.world.slow_down(node, delay.value()); }
  void undo(Stage& stage, NodeId node) const { Slow().strike(stage, node); }
  bool operator==(const Slow&) const = default;
};

struct Timeout : OnNodes {
  static constexpr ActionWord kWord{"timeout", "a node's next timer fires now", "node = \"n1\""};
  static constexpr auto kTraits =
      ActionTraits::fault(Endangers::kTargets, InNemesis::kNever, Sends::kAtOnce, EndedBy());

  void strike(Stage& stage, NodeId node) const { stage.world.fire_timer(node); }
};

struct Alter : OnNodes {
  static constexpr ActionWord kWord{"alter", "changes a value in a node's memory",
                                    "node = \"n1\"\nkey = \"k0\""};
  static constexpr auto kTraits =
      ActionTraits::fault(Endangers::kTargets, InNemesis::kNever, Sends::kLater, EndedBy());
  std::string key;
  std::string value;  // the new value; empty: flips one bit of the old value

  void keys(auto& visitor) {
    OnNodes::keys(visitor);
    visitor.needs(KeyWord{"key", "the key"}, key);
    visitor.may(KeyWord{"value", "the new value; default: one bit flips"}, value);
  }
  std::optional<RuleProblem> check() const { return check_key(key); }
  bool run(Stage& stage, const std::vector<NodeId>& on) const {
    for (const NodeId node : on) {
      const auto to = value.empty() ? std::nullopt : std::optional<std::string_view>(value);
      if (!stage.world.alter(node, key, to)) return false;
    }
    return true;
  }
  std::string obstacle(const Stage& /*stage*/, std::size_t /*step*/) const {
    return "its node is down, or does not have the key";
  }
  bool operator==(const Alter&) const = default;
};

struct Transfer {
  static constexpr ActionWord kWord{"transfer", "the leader transfers leadership",
                                    "to = \"follower[0]\""};
  static constexpr auto kTraits =
      ActionTraits::fault(Endangers::kTargets, InNemesis::kByDefault, Sends::kAtOnce, EndedBy());
  std::optional<Selector> to;  // nullopt: the leader chooses

  void keys(auto& visitor) {
    visitor.may(KeyWord{"to", "the successor; default: the leader chooses"}, to);
  }
  // A leader can transfer leadership only to one other node.
  std::optional<RuleProblem> check() const {
    if (!to || (to->is_one() && to->kind != Selector::Kind::kLeader)) return std::nullopt;
    return RuleProblem{"to", "expected one node that is not the leader"};
  }
  bool run(Stage& stage) const {
    const std::optional<NodeId> leader = stage.world.leader();
    const std::optional<NodeId> target = to ? stage.find(*to) : std::nullopt;
    if (!leader || to.has_value() != target.has_value()) return false;
    stage.admin.transfer(*leader, target);
    return true;
  }
  bool is_futile(const Stage& stage, const std::vector<NodeId>& on) const;
  bool operator==(const Transfer&) const = default;
};

struct RaiseVersion {
  static constexpr ActionWord kWord{
      "raise-version", "an operator asks the leader to raise the cluster version", "to = 5"};
  static constexpr auto kTraits =
      ActionTraits::fault(Endangers::kTargets, InNemesis::kNever, Sends::kAtOnce, EndedBy());
  std::optional<std::uint64_t> to;  // nullopt: the newest version

  void keys(auto& visitor) { visitor.may(KeyWord{"to", "default: the newest"}, to); }
  std::optional<RuleProblem> check() const {
    if (!to || (*to >= kOldestLiveVersion.value() && *to <= kNewestVersion.value()))
      return std::nullopt;
    return RuleProblem{"to", "expected a version from " +
                                 std::to_string(kOldestLiveVersion.value()) + " to " +
                                 std::to_string(kNewestVersion.value())};
  }
  bool run(Stage& stage) const {
    return stage.admin.raise_version(to.value_or(kNewestVersion.value()));
  }
  bool is_futile(const Stage& stage, const std::vector<NodeId>& on) const;
  bool operator==(const RaiseVersion&) const = default;
};

struct Members : OnNodes {
  static constexpr ActionWord kWord{"members", "an operator makes these nodes the voters",
                                    "node = [\"n0\", \"n1\", \"n2\"]"};
  // The action uses joint consensus, so it cannot cost the quorum.
  static constexpr auto kTraits =
      ActionTraits::fault(Endangers::kNothing, InNemesis::kOnRequest, Sends::kLater, EndedBy());
  bool leader_promotes = false;
  std::vector<Selector> learners;

  void keys(auto& visitor) {
    visitor.needs(KeyWord{"node", "the targets"}, nodes);
    visitor.may(
        KeyWord{"leader_promotes", "promotes learners unasked, as after `etcdctl member add`"},
        leader_promotes);
    visitor.may(KeyWord{"learners", "further members, which are added but not promoted"}, learners);
  }
  bool run(Stage& stage, const std::vector<NodeId>& voters) const {
    const std::optional<std::vector<NodeId>> others = stage.find_all(learners);
    if (others) stage.admin.want_members(voters, leader_promotes, *others);
    return others.has_value();
  }
  bool is_futile(const Stage& stage, const std::vector<NodeId>& on) const;
  bool operator==(const Members&) const = default;
};

struct Clock : OnNodes {
  static constexpr ActionWord kWord{"clock", "a clock jumps ahead, drifts or stops",
                                    "node = \"leader\"\njump = \"10s\""};
  static constexpr auto kTraits =
      ActionTraits::fault(Endangers::kTargets, InNemesis::kByDefault, Sends::kLater, EndedBy());
  Range<Duration> jump;
  std::optional<Range<Drift>> drift_ppm;
  std::optional<bool> stands_still;

  void keys(auto& visitor) {
    OnNodes::keys(visitor);
    visitor.may(KeyWord{"jump", "how far ahead"}, jump);
    visitor.may(KeyWord{"drift_ppm", "see `[clock]`"}, drift_ppm);
    visitor.may(KeyWord{"stands_still", "true stops the clock, false resumes it"}, stands_still);
  }
  std::optional<RuleProblem> check() const {
    if (jump.high > Duration() || drift_ppm || stands_still) return std::nullopt;
    return RuleProblem{"do", "clock needs one of the keys jump, drift_ppm, stands_still"};
  }
  void strike(Stage& stage, NodeId node) const {
    ClockChange change{.jump = jump.value(), .drift_ppm = {}, .stands_still = stands_still};
    if (drift_ppm) change.drift_ppm = drift_ppm->value().ppm;
    stage.world.change_clock(node, change);
  }
  void undo(Stage& stage, NodeId node) const { stage.world.calm_clock(node); }
  bool operator==(const Clock&) const = default;
};

}  // namespace vesper::sim::actions
