// Checks terms, votes and leaders: the persistent state of paper figure 2, also across crashes.
//   election-safety     a term has at most one leader, over the whole run and across restarts
//   term-monotonic      within one life, a node's term never decreases
//   vote-once           a node grants at most one vote in a term, even across restarts; within one
//                       life, it does not change its vote in a term
//   hard-state-durable  a term or vote is on disk before a message contains it; no restart forgets
//                       a term or vote that was sent
#pragma once

#include <map>
#include <optional>
#include <vector>

#include "core/node/api/environment.h"
#include "core/raft/ready.h"
#include "sim/check/violation.h"
#include "sim/world/marks.h"

namespace vesper::sim {

// Whether the message contains its sender's term. A pre-vote request and its granted reply contain
// a future term that no node has entered.
bool bears_own_term(const raft::MessageBody& body);

class TermChecker {
 public:
  TermChecker(std::size_t nodes, Violations& violations) : nodes_(nodes), violations_(violations) {}

  // A process starts with empty memory.
  void on_start(NodeId node);
  // The disk is empty. A node that starts there later is not bound by earlier votes.
  void on_wipe(NodeId node) { nodes_[node.value()] = {}; }
  // The node has read its term and vote from its disk.
  void on_recovered(const node::NodeView& view);
  void on_view(const node::NodeView& view);
  // `durable`: what is known to be on the node's disk.
  void on_send(const node::NodeView& view, const raft::Message& message,
               const raft::HardState& durable);
  // True if the node was just elected: once for each leader and term.
  bool is_new_leader(const node::NodeView& view);
  bool has_led(NodeId node, Term term) const {
    const auto leader = leaders_.find(term);
    return leader != leaders_.end() && leader->second == node;
  }
  const Marks& marks() const { return marks_; }

 private:
  struct Node {
    // In this life.
    Term term;
    std::optional<NodeId> vote;
    Term led;  // the last term in which it was seen as leader
    // Over all lives: what it sent in messages.
    Term sent_term;
    Term granted_term;
    NodeId granted_to;
  };
  void on_grant(Node& node, const node::NodeView& view, Term term, NodeId to,
                const raft::HardState& durable);

  std::vector<Node> nodes_;
  std::map<Term, NodeId> leaders_;
  Marks marks_;
  Violations& violations_;
};

}  // namespace vesper::sim
