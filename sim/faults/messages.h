// Actions on single messages, and on old or foreign ones.
#pragma once

#include "core/base/random.h"
#include "sim/faults/action.h"
#include "sim/world/draws.h"

namespace vesper::sim::actions {

// --- For the messages that on_message selects ---

struct Hold : NoKeys {
  static constexpr ActionWord kWord{"hold", "keeps a message back until a release", ""};
  static constexpr auto kTraits = ActionTraits::fault(Endangers::kTargets, InNemesis::kByDefault,
                                                      Sends::kLater, EndedBy("release"));

  Fate decide(RandomStream /*draws*/) const { return {.kind = Fate::Kind::kHold}; }
};

struct Drop : NoKeys {
  static constexpr ActionWord kWord{"drop", "a message is lost", ""};
  static constexpr auto kTraits =
      ActionTraits::fault(Endangers::kTargets, InNemesis::kByDefault, Sends::kLater, EndedBy());

  Fate decide(RandomStream /*draws*/) const { return {.kind = Fate::Kind::kDrop}; }
};

struct Duplicate : NoKeys {
  static constexpr ActionWord kWord{"duplicate", "a message arrives twice", ""};
  static constexpr auto kTraits =
      ActionTraits::fault(Endangers::kTargets, InNemesis::kByDefault, Sends::kLater, EndedBy());

  Fate decide(RandomStream /*draws*/) const { return {.kind = Fate::Kind::kDuplicate}; }
};

// Drawn again for each message, and added to the link's own delay.
struct Delay {
  static constexpr ActionWord kWord{"delay", "a message arrives later", "delay = \"300ms\""};
  static constexpr auto kTraits =
      ActionTraits::fault(Endangers::kTargets, InNemesis::kByDefault, Sends::kLater, EndedBy());
  DelaySpec delay;

  void keys(auto& visitor) { visitor.needs(KeyWord{"delay", "the additional latency"}, delay); }
  Fate decide(RandomStream draws) const {
    return {.kind = Fate::Kind::kDelay, .delay = draw_delay(delay, draws)};
  }
  bool operator==(const Delay&) const = default;
};

// --- Others ---

struct Release {
  static constexpr ActionWord kWord{"release", "delivers the messages that were kept back", ""};
  static constexpr auto kTraits = ActionTraits::ending(Sends::kLater);
  std::optional<std::uint64_t> nth;  // only that one
  bool reverse = false;              // in reverse order

  void keys(auto& visitor) {
    visitor.may(KeyWord{"nth", "delivers only this one"}, nth);
    visitor.may(KeyWord{"reverse", "delivers the newest first"}, reverse);
  }
  std::optional<RuleProblem> check() const;
  bool run(Stage& stage) const;
  bool operator==(const Release&) const = default;
};

struct Replay : OnLinks {
  static constexpr ActionWord kWord{"replay", "old messages arrive again",
                                    "from = \"all\"\nto = \"leader\"\ntype = \"VoteReply\""};
  // The action only adds messages, so it cannot cost the quorum.
  static constexpr auto kTraits =
      ActionTraits::fault(Endangers::kNothing, InNemesis::kByDefault, Sends::kLater, EndedBy());
  std::string type;  // a name from raft::message_name; empty: any
  std::uint64_t count = 1;

  void keys(auto& visitor) {
    OnLinks::keys(visitor);
    visitor.may(KeyWord{"type", "a Raft type of `on_message`; default: any"}, type);
    visitor.may(KeyWord{"count", "messages per link"}, count);
  }
  std::optional<RuleProblem> check() const;
  void strike(Stage& stage, NodeId a, NodeId b) const { stage.world.replay(a, b, type, count); }
  bool operator==(const Replay&) const = default;
};

struct Stray : OnLinks {
  static constexpr ActionWord kWord{
      "stray", "a node of another cluster sends messages with the id of `from`",
      "from = \"n0\"\nto = \"rest\""};
  // The action only adds messages, so it cannot cost the quorum.
  static constexpr auto kTraits =
      ActionTraits::fault(Endangers::kNothing, InNemesis::kOnRequest, Sends::kLater, EndedBy());

  std::optional<RuleProblem> check() const { return check_ends(); }
  void strike(Stage& stage, NodeId a, NodeId b) const { stage.world.stray(a, b); }
};

}  // namespace vesper::sim::actions
