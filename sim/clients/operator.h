// Simulates a human operator, for the steps of a scenario. The operator sends administrative
// requests, starts the machines that join the cluster, and does rolling restarts. The Stage
// (sim/faults/stage.h) owns the operator.
#pragma once

#include <span>

#include "sim/world/world.h"

namespace vesper::sim {

class Operator {
 public:
  // An Operator must outlive the last event of the simulation.
  explicit Operator(World& world) : world_(world) {}
  Operator(const Operator&) = delete;
  Operator& operator=(const Operator&) = delete;

  // Asks `leader` to transfer leadership. Requires: that node is running.
  void transfer(NodeId leader, std::optional<NodeId> target);
  // Asks the leader to raise the cluster version. Returns false if there is no leader.
  bool raise_version(std::uint64_t to);
  // Changes the membership to `voters` and `learners`, one request at a time: adds, starts and
  // promotes new machines, and removes the other members. A voter never becomes a learner. Retries
  // for 20 s, or until a disaster (a restore or a forced new cluster).
  void want_members(std::vector<NodeId> voters, bool leader_promotes = false,
                    const std::vector<NodeId>& learners = {});
  // The machines that the last change should leave as members. Empty if that change is complete.
  std::span<const NodeId> wanted_members() const {
    return world_.disaster_count() == wanted_.disasters ? std::span(wanted_.members)
                                                        : std::span<const NodeId>();
  }
  // Takes up an incomplete change again, and retries it without a time limit.
  void insist_on_members();
  // Moves the machine to another address, and keeps asking the leader to update the member's
  // address until that is done.
  void move(NodeId node);
  // Begins a rolling restart: each node is stopped once the previous node is back and knows a
  // leader. Replaces a rolling restart that is still in progress.
  void restart_in_turn(std::vector<NodeId> nodes, Duration down_for);

 private:
  struct Wanted {
    std::vector<NodeId> members;
    std::vector<NodeId> learners;  // the members that the operator does not promote
    Instant until;
    bool leader_promotes = false;  // the leader, not the operator, promotes the new members
    std::uint64_t disasters = 0;   // World::disaster_count() when the change was requested
  };
  struct Rolling {
    std::vector<NodeId> nodes;  // the nodes whose restart is not complete
    Duration down_for;
    // World::life_of(nodes.front()) when that node was told to stop; 0 until then.
    std::uint32_t life = 0;
  };

  void change_members_in(Duration delay);
  void start_spares();
  std::string address_for_next(const raft::Configuration& latest) const;
  bool go_on_with_members();
  void update_member(NodeId node, const std::string& url);
  void roll_on();

  World& world_;
  Wanted wanted_;
  std::uint64_t generation_ = 0;  // identifies the current wanted_
  Rolling rolling_;
};

}  // namespace vesper::sim
