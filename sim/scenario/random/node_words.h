// Gives nodes to the random words of a step: "random", "follower[random]", "minority" and
// "majority", and the places in a partition's shape. The seed only puts all machines into an order
// (Step::order). Each word then takes the first machines in that order which fit the cluster at the
// moment of the step. So a word follows a change of members, and a saved step needs no seed.
#pragma once

#include <functional>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "sim/scenario/random/hunt_chain.h"

namespace vesper::sim {

// The names that earlier steps have defined with `as`. Such a name is no random word any more.
using GivenNames = std::set<std::string>;

// The cluster at one moment, as far as random words depend on it.
struct Roster {
  // The initial members of a cluster of this size. A roster before the run knows no roles or names.
  static Roster before_run(std::uint64_t nodes);
  // The present state of a run, with the names of this round.
  static Roster of(const Stage& stage, std::uint64_t round);

  raft::Configuration members;
  std::uint64_t machines = 0;  // a served program can add a member that has no machine
  std::function<bool(NodeId)> is_follower;
  std::function<std::optional<NodeId>(const Selector&)> find;
};

// Passes each list of nodes in the step's trigger and action to `visit`. A key for one node counts
// as a list of one, and must not become empty.
void visit_node_lists(Step& step, const std::function<void(std::vector<Selector>&)>& visit);
bool has_random_word(Step step, const GivenNames& given);
// Whether so many members can give different nodes to all random words of the step.
bool has_enough_nodes(Step step, std::uint64_t nodes, const GivenNames& given);

struct ChosenStep {
  Step step;
  bool lacks_nodes = false;  // a word has got fewer nodes than it asks for, because none were left
};
// Replaces the random words by nodes, none of which the step names twice, and clears Step::order.
// Members that the order does not list come last. Returns nullopt if a key would have no node.
std::optional<ChosenStep> with_nodes_chosen(Step step, const Roster& roster,
                                            const GivenNames& given);

// Whether the initial members stay the voters during the whole run.
bool has_fixed_members(const Scenario& scenario, ScenarioUse use);

// Makes the seed's choices for the nodes of steps.
class NodeDrawer {
 public:
  // Requires: the size of the cluster is drawn.
  NodeDrawer(const Scenario& scenario, ScenarioUse use);

  // Draws the shape of a partition, and Step::order unless the step has one. If the result cannot
  // depend on the run, the words become node numbers at once, which makes saved files clearer.
  void draw(Dice& dice, Step& step, const GivenNames& given) const;
  bool follows_members() const { return follows_members_; }

 private:
  bool is_known_before_run(const Step& step, const GivenNames& given) const;

  const bool follows_members_;
  const std::uint64_t nodes_;
  const std::uint64_t machines_;  // that can be members
};

}  // namespace vesper::sim
