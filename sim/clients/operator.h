// The operator that the steps of a scenario direct. It makes the requests that a real operator
// makes, starts the machines that join, and restarts members in turn. Stage owns it.
#pragma once

#include "sim/world/world.h"

namespace vesper::sim {

class Operator {
 public:
  // It must outlive the world's last event.
  explicit Operator(World& world) : world_(world) {}
  Operator(const Operator&) = delete;
  Operator& operator=(const Operator&) = delete;

  // Requires: the leader runs.
  void transfer(NodeId leader, std::optional<NodeId> target);
  // False: there is no leader.
  bool raise_version(std::uint64_t to);
  // Changes the voters to these, one request at a time: it adds, starts and promotes new machines,
  // and removes others. It retries for 20 s, or until a disaster.
  void want_members(std::vector<NodeId> voters, bool leader_promotes = false);
  bool is_changing_members() const {
    return !wanted_.voters.empty() && world_.now() < wanted_.until;
  }
  // Moves the machine, and asks the leader to record that until it has.
  void move(NodeId node);
  // Stops and starts each node, when the one before knows a leader again. Replaces an earlier list.
  void restart_in_turn(std::vector<NodeId> nodes, Duration down_for);

 private:
  struct Wanted {
    std::vector<NodeId> voters;
    Instant until;
    bool leader_promotes = false;  // the new members; otherwise the operator does
    std::uint64_t disasters = 0;   // before it
  };
  struct Rolling {
    std::vector<NodeId> nodes;  // that have yet to come back
    Duration down_for;
    std::uint32_t life = 0;  // not 0: the first was told to stop in this life
  };

  void change_members_in(Duration delay);
  void start_spares();
  std::string address_for_next(const raft::Configuration& latest) const;
  bool go_on_with_members();
  void update_member(NodeId node, const std::string& url);
  void roll_on();

  World& world_;
  Wanted wanted_;
  std::uint64_t generation_ = 0;  // of wanted_
  Rolling rolling_;
};

}  // namespace vesper::sim
