// A cluster of Raft objects that does only what a script says, and prints what happens. Each disk
// write completes at once. A message waits until the script delivers it, and a timer fires only
// when the script says so. No output depends on a time or on a random number.
#pragma once

#include <deque>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "core/raft/raft.h"

namespace vesper::raft::scripts {

class Cluster {
 public:
  using Print = std::function<void(const std::string& line)>;
  struct Shape {
    std::uint32_t voters = 0;
    std::uint32_t learners = 0;
    std::size_t batch = limits::kAppendEntries;  // the most entries in one AppendRequest
  };
  Cluster(const Shape& shape, Print print);

  std::size_t size() const { return nodes_.size(); }
  bool is_up(NodeId id) const { return nodes_[id.value()].raft.has_value(); }
  bool leads(NodeId id) const { return is_up(id) && nodes_[id.value()].raft->is_leader(); }

  // Restarts the node from a disk with this term, no vote, and entries of these terms.
  void load(NodeId id, Term term, const std::vector<Term>& entries);
  void crash(NodeId id);
  Status restart(NodeId id);
  // Calls `input` with the node's Raft and the time, and prints what follows. Requires: is_up(id).
  void act(NodeId id, const std::function<Status(Raft&, Instant)>& input);
  // Moves all clocks until the node's next deadline, and ticks only that node.
  void fire_timer(NodeId id);
  // The same, but only that node's clock moves.
  void fire_timer_early(NodeId id);
  // Replaces the node's committed entries by a snapshot of two pieces.
  void compact(NodeId id);

  // From now on, messages between `side` and the other nodes are lost.
  void partition(std::set<NodeId> side) { side_ = std::move(side); }
  // Delivers the messages that are in flight now, but not the replies. False: there were none.
  bool deliver();
  // Loses the messages that are in flight.
  void drop();
  void print_logs() const;

 private:
  // What was last printed about a node.
  struct Shown {
    std::string role;
    Term term;
    std::optional<NodeId> vote;
    std::string members;
  };
  struct Node {
    std::optional<Raft> raft;
    HardState hard_state;  // on the disk of a node that is down
    Log log;
    Shown shown;
    Duration ahead;  // of the cluster's clock
  };

  Instant now_at(NodeId id) const { return now_ + nodes_[id.value()].ahead; }
  void start(NodeId id);
  void drain(NodeId id);
  void print_changes(NodeId id, const Ready& ready);
  void serve_snapshot(NodeId id, const Ready& ready);
  void say(NodeId id, const std::string& text) const;

  RaftConfig config_;
  Print print_;
  Instant now_ = Instant() + Duration::seconds(1);
  std::vector<Node> nodes_;
  std::deque<Message> in_flight_;
  std::set<NodeId> side_;
  std::map<Index, Configuration> in_snapshots_;  // by the last index of each snapshot
};

}  // namespace vesper::raft::scripts
