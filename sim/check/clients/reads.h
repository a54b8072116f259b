// Checks that a leader confirms its leadership before a read is answered. The clients' history
// shows a stale read only if the same key was written at that time; this checker does not depend on
// that.
//   read-confirmed  the node that answers a get, or the leader that it asked, sent a round of
//                   heartbeats after the get was invoked, and a quorum has acknowledged that round
//                   or a later one (dissertation section 6.4); or leases are on, and no leader of a
//                   later term had been elected when the get was invoked (6.4.1)
// `read-confirmed` also covers a linearizable Call or MakeSnapshot, and the answer to a KeepAlive.
// An acknowledgement counts when it is sent: the leader may receive it at any time after that.
#pragma once

#include <deque>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "sim/check/violation.h"

namespace vesper::sim {

class ReadChecker final : public Checker {
 public:
  ReadChecker(std::size_t nodes, bool has_leases) : nodes_(nodes), has_leases_(has_leases) {
    for (Node& node : nodes_) {
      node.acked.resize(nodes);
      node.asked_at.resize(nodes);
    }
  }

  void on_send(Instant at, const node::NodeView& view, const raft::Message& message) override;
  void on_configuration(Instant at, const node::NodeView& view, Index index,
                        const raft::Configuration& configuration) override;
  void on_node_event(Instant at, const node::NodeEvent& event) override {
    if (event.view.role == node::Role::kLeader && event.view.term > newest_.term)
      newest_ = {event.view.id, event.view.term, at};
  }
  void on_invoke(Instant at, const Operation& operation) override;
  void on_redirect(Instant at, OperationId id, NodeId node) override;
  void on_answer(Instant at, OperationId id, const node::Answer& answer) override;
  void on_give_up(Instant, OperationId id) override { end(id); }
  void on_submitted(Instant at, NodeId node, RequestId id, const node::Request& request,
                    OperationId operation) override;
  void on_request_answered(Instant at, NodeId node, RequestId id,
                           const node::Answer& answer) override;
  void on_crash(Instant /*at*/, NodeId node) override { nodes_[node.value()].requests.clear(); }

 private:
  struct Elected {
    NodeId leader;
    Term term;
    Instant at;
  };
  struct Asked {
    NodeId node;
    Instant invoked;
    Elected newest;  // the leader of the highest term at that time
    bool is_get = false;
    bool is_over = false;
  };
  struct Node {
    raft::Configuration configuration;
    // The fields below describe the node's latest term as the leader.
    Term term;
    Round first_round;  // the first one in round_sent_at
    std::deque<Instant> round_sent_at;
    std::vector<Instant> acked;  // by member: when its newest acknowledged round was sent
    Instant confirmed;           // the highest such time for a quorum, in any term
    // When it last asked each other node for its read index.
    std::vector<Instant> asked_at;
    std::optional<raft::ReadIndexRequest> last_request;
    std::map<RequestId, Asked> requests;  // open ones that need a confirmed leader, except gets
  };
  void note_round(Instant at, Node& leader, const raft::Message& message, Round round);
  void note_acknowledgement(Instant at, const raft::Message& message, Round round);
  void confirm(Instant at, NodeId leader);
  bool is_confirmed(Instant at, NodeId leader, const Asked& get);
  // Nullopt if the read is confirmed. Otherwise the leader on which the node has relied.
  std::optional<NodeId> unconfirmed_leader(Instant at, const Asked& get);
  std::string why_unconfirmed(const Asked& get, NodeId leader) const;
  void end(OperationId id);

  std::vector<Node> nodes_;
  bool has_leases_;
  Elected newest_;
  std::uint64_t first_asked_ = 1;
  std::deque<Asked> asked_;  // by operation
};

}  // namespace vesper::sim
