// Which faults a cluster must survive. A node is spent while data that it acknowledged may be
// missing from its disk: the disk was damaged or wiped, the log is in doubt, or the node refused to
// start. If the nodes that are not spent are a majority of every configuration in force, no
// acknowledged data may be lost, and the cluster must work again after the faults. Otherwise it may
// stop, but every node that takes no part must be in doubt or have stopped, because of a fault.
// This observer checks:
//   explained-stop  a node stops for a disk error only if its disk gave one (sound-disk in
//                   check/safety.h checks the same for damage and doubt)
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "sim/check/reach.h"
#include "sim/check/violation.h"
#include "sim/scenario/scenario.h"
#include "sim/world/world.h"

namespace vesper::sim {

// Whether a node's doubt about its log begins or ends.
inline bool is_of_doubt(const node::NodeEvent& event) {
  return std::holds_alternative<node::InDoubt>(event.body) ||
         std::holds_alternative<node::DoubtOver>(event.body);
}

// The voters of every configuration in force on some node, without duplicates: a leader with that
// configuration needs a majority of them.
std::vector<std::vector<NodeId>> voters_in_force(const World& world);

// The node runs and takes part in the cluster. Its log may be in doubt.
bool takes_part(const World& world, NodeId node);
// It takes part and its log is not in doubt. A node in doubt does not vote.
bool can_vote(const World& world, NodeId node);
// Whether nodes that can vote, and reach each other at least so well, are a majority of each
// configuration in force.
bool has_connected_majority(const World& world, Reach least = Reach::kFair);
// The same for `working`, which must be sorted.
bool are_connected_majority(const World& world, const std::vector<NodeId>& working,
                            Reach least = Reach::kFair);

// Whether a follower may get only one entry per round trip. Clients can then write faster than the
// cluster replicates: every put times out, and no client reaches its next get.
bool may_be_swamped(const Scenario& scenario);

class FaultBudget final : public Checker {
 public:
  explicit FaultBudget(std::size_t nodes) : nodes_(nodes) {}

  bool is_spent(NodeId node) const;
  // Whether the nodes that are not spent are a majority of every configuration in force.
  bool is_kept(const World& world) const;
  // True if the budget is kept, and all nodes that are not spent run and reach each other.
  bool must_work(const World& world) const;
  // How often the budget was exceeded. Call observe whenever a node may be newly spent or repaired.
  std::uint64_t times_left() const { return times_left_; }
  void observe(const World& world);

  void on_start(Instant at, NodeId node, std::uint64_t life) override;
  void on_opened(Instant at, const node::Node& node) override;
  void on_stopped(Instant at, NodeId node, const Error& reason) override;
  void on_wipe(Instant /*at*/, NodeId node) override { nodes_[node.value()].is_wiped = true; }
  void on_damage(Instant /*at*/, NodeId node) override { nodes_[node.value()].is_struck = true; }
  void on_disk_error(Instant /*at*/, NodeId node, DiskOperation /*operation*/) override {
    nodes_[node.value()].had_error = true;
  }
  void on_node_event(Instant at, const node::NodeEvent& event) override;

 private:
  struct Node {
    bool is_struck = false;  // since it was last opened
    bool is_in_doubt = false;
    bool has_refused = false;  // to start with the data on its disk
    bool is_wiped = false;
    bool had_error = false;  // of its disk, since the last start
  };

  std::vector<Node> nodes_;
  bool was_kept_ = true;
  std::uint64_t times_left_ = 0;
};

}  // namespace vesper::sim
