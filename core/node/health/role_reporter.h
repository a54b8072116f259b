// Reports each change of the node's role, term or leader with its reason, and each pause of the
// node. Raft knows the immediate cause of a change. This class adds why a leader has handed over,
// and whether a silence was the node's own. It only reports, and changes nothing that a node does.
#pragma once

#include "core/node/api/ports.h"

namespace vesper::node {

class RoleReporter {
 public:
  struct Inputs {
    const raft::Raft& raft;
    const std::optional<HandsOver>& handover;  // the last one that this node has begun
    Reporter& reporter;
  };
  explicit RoleReporter(const Inputs& inputs);

  // Call it at the end of each turn, with the time at which the turn began.
  void end_turn(Instant now);
  void verify() const;

 private:
  struct State {
    Role role = Role::kFollower;
    Term term;
    std::optional<NodeId> leader;
    bool operator==(const State&) const = default;
  };
  struct Pause {
    Duration length;
    Instant ended;
  };
  State state() const;
  void notice_pause(Instant now);
  RoleChanged explain(Instant now) const;

  const Inputs in_;
  State reported_;
  std::optional<Instant> last_turn_;
  Instant raft_deadline_;       // as of the last turn
  std::optional<Pause> pause_;  // the longest recent pause that no change has mentioned yet
};

}  // namespace vesper::node
