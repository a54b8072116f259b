// What the steps of a scenario work on: the world, the names that steps gave to nodes, and the
// faults that end by themselves. The script (sim/run/script.h) owns one.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "sim/clients/operator.h"
#include "sim/faults/values.h"
#include "sim/world/world.h"

namespace vesper::sim {

class Crowd;
class ScriptedClients;

using LinkEnds = std::pair<NodeId, NodeId>;  // of one direction: the sender, and the receiver

// A value that each round of a repeated step (Step::round) has for itself.
template <class T>
class PerRound {
 public:
  // This round will set its own value, and has none until then.
  void reserve(std::uint64_t round) {
    if (round != 0) of_rounds_[round];
  }
  void set(std::uint64_t round, std::optional<T> value) {
    latest_ = value;
    if (round != 0) of_rounds_[round] = value;
  }
  // A round without a value of its own sees the latest one.
  std::optional<T> in(std::uint64_t round) const {
    const auto own = of_rounds_.find(round);
    return own == of_rounds_.end() ? latest_ : own->second;
  }

 private:
  std::optional<T> latest_;
  std::map<std::uint64_t, std::optional<T>> of_rounds_;
};

struct Stage {
  World& world;
  Crowd& crowd;
  Operator admin{world};
  std::map<std::string, PerRound<NodeId>> names;  // given by steps
  bool is_optional = false;                       // of the current step
  std::size_t step = 0;                           // its place in the scenario
  std::uint64_t round = 0;
  std::string_view step_name;
  std::optional<Instant> until;           // when its fault ends by itself
  bool is_idle = false;                   // its action has found nothing to change
  mutable bool has_sought_state = false;  // by `in[...]`, whose result any event may change
  ScriptedClients* clients = nullptr;
  std::map<OperationId, std::size_t> requests;  // of `put` and `get` without a client: their steps
  // By step: the rest of an action that takes time. It is called after each event until it is true.
  std::map<std::size_t, std::function<bool()>> unfinished;
  std::map<std::string, SharedBytes> backups;  // of `snapshot` without a client, by its name
  // The world has one kind of cut, but a step `cut` and a partition with a shape each own theirs.
  // A link works again only when neither holds it.
  std::set<LinkEnds> cuts_of_steps;
  std::set<LinkEnds> cuts_of_partition;

  struct Ending {
    Instant at;
    std::function<void()> undo;
  };
  // By action and target, so that a later step takes over from an earlier one.
  std::map<std::string, Ending> endings;

  // Instant::never() if no fault will end by itself.
  Instant next_ending() const;
  void end_due_faults();

  // Nothing until the step of this name has saved it.
  std::optional<SharedBytes> backup(const std::string& name) const;
  // Every node that was ever started.
  std::vector<NodeId> all() const;
  // Whether the node is a member that is up and does not lead.
  bool is_follower(NodeId node) const;
  // False also if the selector names no region.
  bool is_in_region(NodeId node, const Selector& selector) const;
  std::optional<NodeId> find(const Selector& selector) const { return find(selector, round); }
  std::optional<NodeId> find(const Selector& selector, std::uint64_t in_round) const;
  // nullopt: a selector for a single node finds none.
  std::optional<std::vector<NodeId>> find_all(const std::vector<Selector>& selectors) const;
};

// The lowest cluster version that a running node has applied; 0 if none runs in a cluster.
ClusterVersion lowest_version(const World& world);

}  // namespace vesper::sim
