// Actions on the links between nodes. Cuts and clogs also take a named client as one end.
#pragma once

#include "sim/faults/action.h"
#include "sim/world/config.h"

namespace vesper::sim {

// The nodes take their places in a shape in the order in which the step lists them.
enum class PartitionShape : std::uint8_t {
  kIsolated,  // the listed nodes are on one side, and all others on the other side
  kMinority,  // the largest minority is on one side
  kBridge,    // two halves reach only the first node, and not each other
  kRing,      // each node reaches a majority of neighbours, and no two reach the same one
  kOneWay,    // the listed nodes lose their messages in one direction
};
enum class LostMessages : std::uint8_t { kIncoming, kOutgoing };

}  // namespace vesper::sim

namespace vesper::sim::actions {

struct Partition : OnNodes {
  static constexpr ActionWord kWord{"partition", "messages between different groups are lost",
                                    "groups = [[\"leader\", \"n1\"], [\"rest\"]]"};
  static constexpr auto kTraits = ActionTraits::fault(Endangers::kTargets, InNemesis::kByDefault,
                                                      Sends::kLater, EndedBy("heal"));
  std::vector<std::vector<Selector>> groups;
  std::vector<PartitionShape> shapes;  // the seed leaves one of them
  std::optional<LostMessages> loses;

  void keys(auto& visitor) {
    visitor.may(KeyWord{"groups", "the sides; or give `node`, `shape` or both"}, groups);
    visitor.may(KeyWord{"node", "the nodes to isolate, or the first nodes of `shape`"}, nodes);
    visitor.may(KeyWord{"as", "names the first target for later steps"}, as);
    visitor.may(
        KeyWord{"shape", "[who reaches whom](../simulate/scenarios.md#shapes-of-partitions)"},
        shapes);
    visitor.may(KeyWord{"loses", "for `one-way`; default: the seed decides"}, loses);
  }
  std::optional<RuleProblem> check() const;
  // The directions in which messages would be lost. nullopt: a selector matches no node yet.
  std::optional<std::vector<LinkEnds>> lost_links(const Stage& stage) const;
  bool run(Stage& stage) const;
  void undo(Stage& stage) const;
  bool operator==(const Partition&) const = default;
};

struct Heal : NoKeys {
  static constexpr ActionWord kWord{"heal", "ends every partition, cut, clog and unplug", ""};
  static constexpr auto kTraits = ActionTraits::ending(Sends::kLater);

  bool run(Stage& stage) const;
};

// Cut and Mend do not check their ends: the random search may choose the same node for both.
struct Cut : OnLinks {
  static constexpr ActionWord kWord{"cut", "all messages in one direction are lost",
                                    "from = \"leader\"\nto = \"rest\""};
  static constexpr auto kTraits = ActionTraits::fault(Endangers::kTargets, InNemesis::kByDefault,
                                                      Sends::kLater, EndedBy("mend", "heal"));

  void strike(Stage& stage, NodeId a, NodeId b) const {
    stage.cuts_of_steps.emplace(a, b);
    stage.world.cut(a, b);
  }
  void undo(Stage& stage, NodeId a, NodeId b) const {
    stage.cuts_of_steps.erase({a, b});
    if (!stage.cuts_of_partition.contains({a, b})) stage.world.mend(a, b);
  }
};

struct Mend : OnLinks {
  static constexpr ActionWord kWord{"mend", "ends a cut", "from = \"n0\"\nto = \"rest\""};
  static constexpr auto kTraits = ActionTraits::ending(Sends::kLater);

  void strike(Stage& stage, NodeId a, NodeId b) const { Cut().undo(stage, a, b); }
};

struct Clog : OnLinks {
  static constexpr ActionWord kWord{"clog", "all messages in one direction wait until unclog",
                                    "from = \"leader\"\nto = \"rest\""};
  static constexpr auto kTraits = ActionTraits::fault(Endangers::kTargets, InNemesis::kByDefault,
                                                      Sends::kLater, EndedBy("unclog", "heal"));

  void strike(Stage& stage, NodeId a, NodeId b) const { stage.world.clog(a, b); }
  void undo(Stage& stage, NodeId a, NodeId b) const { stage.world.unclog(a, b); }
};

struct Unclog : OnLinks {
  static constexpr ActionWord kWord{"unclog",
                                    "ends a clog: all waiting messages arrive at once, in order",
                                    "from = \"n0\"\nto = \"rest\""};
  static constexpr auto kTraits = ActionTraits::ending(Sends::kLater);

  void strike(Stage& stage, NodeId a, NodeId b) const { stage.world.unclog(a, b); }
};

struct Unplug : OnNodes {
  static constexpr ActionWord kWord{
      "unplug", "a machine runs on, but neither other nodes nor clients hear anything from it",
      "node = \"leader\""};
  static constexpr auto kTraits =
      ActionTraits::fault(Endangers::kTargets, InNemesis::kNever, Sends::kLater, EndedBy("heal"));

  void strike(Stage& stage, NodeId node) const { stage.world.set_unplugged(node, true); }
  void undo(Stage& stage, NodeId node) const { stage.world.set_unplugged(node, false); }
};

// Settings without a value stay as in the scenario file.
struct LinkChanges {
  std::optional<DelaySpec> delay;
  std::optional<Range<Parts>> drop;
  std::optional<Range<Parts>> duplicate;
  std::optional<BurstSpec> burst;
  std::optional<Range<Parts>> corrupt;
  std::optional<Range<Parts>> replay;
  std::optional<Range<Duration>> replay_age;
  std::optional<Range<Bandwidth>> bandwidth;
  std::optional<Range<Size>> drop_above;
  std::optional<Range<Parts>> drop_bulk;

  void keys(auto& visitor) {
    visitor.may(KeyWord{"delay", "see `[network]`"}, delay);
    visitor.may(KeyWord{"drop", "see `[network]`"}, drop);
    visitor.may(KeyWord{"duplicate", "see `[network]`"}, duplicate);
    visitor.may(KeyWord{"burst", "see `[network]`"}, burst);
    visitor.may(KeyWord{"corrupt", "see `[network]`"}, corrupt);
    visitor.may(KeyWord{"replay", "see `[network]`"}, replay);
    visitor.may(KeyWord{"replay_age", "see `[network]`"}, replay_age);
    visitor.may(KeyWord{"bandwidth", "lowers that of `[network]`, but never raises it"}, bandwidth);
    visitor.may(KeyWord{"drop_above", "see `[network]`"}, drop_above);
    visitor.may(KeyWord{"drop_bulk", "see `[network]`"}, drop_bulk);
  }
  std::optional<RuleProblem> check_any(std::string_view action) const;
  LinkSpec applied_to(LinkSpec link) const;
  bool operator==(const LinkChanges&) const = default;
};

struct Link : OnLinks, LinkChanges {
  static constexpr ActionWord kWord{"link", "changes the settings of one direction",
                                    "from = \"n0\"\nto = \"n1\"\ndrop = 0.2"};
  static constexpr auto kTraits =
      ActionTraits::fault(Endangers::kTargets, InNemesis::kByDefault, Sends::kLater, EndedBy());

  void keys(auto& visitor) {
    OnLinks::keys(visitor);
    LinkChanges::keys(visitor);
  }
  std::optional<RuleProblem> check() const;
  void strike(Stage& stage, NodeId a, NodeId b) const;
  void undo(Stage& stage, NodeId a, NodeId b) const { Link().strike(stage, a, b); }
  bool operator==(const Link&) const = default;
};

struct Network : LinkChanges {
  static constexpr ActionWord kWord{"network", "changes the settings of all links", "drop = 0.2"};
  static constexpr auto kTraits =
      ActionTraits::fault(Endangers::kEverything, InNemesis::kByDefault, Sends::kLater, EndedBy());

  std::optional<RuleProblem> check() const { return check_any(kWord.name); }
  bool run(Stage& stage) const;
  void undo(Stage& stage) const;
};

}  // namespace vesper::sim::actions
