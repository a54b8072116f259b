// Checks when and how one process gives up leadership, by the messages that have really reached the
// process.
//   handover  a leader steps down if it hears no quorum or its removal is committed, and otherwise
//             only for a later term or a handover. It hands over only if an operator asks or it has
//             an ailment, and only to the voter that was named or to one that answers. Meanwhile it
//             takes no write, and asks its successor to campaign once that has the whole log. It
//             takes writes again when the transfer has timed out
#pragma once

#include <map>
#include <optional>

#include "core/raft/raft.h"
#include "sim/check/node/contacts.h"
#include "sim/check/violation.h"

namespace vesper::sim {

class Leadership {
 public:
  Leadership(const node::Node& node, const Contacts& contacts, Violations& violations)
      : node_(node), contacts_(contacts), violations_(violations) {}

  // Call it for each Ready of a leader.
  void on_ready(const raft::Ready& ready);
  void on_request(const node::MoveLeader& request) { request_ = request; }
  void on_offer(NodeId from) { offers_[from] = node_.raft()->term(); }
  void on_event(const node::NodeEvent& event);
  // Call it after a turn. It need not be called after each.
  void on_sample(Instant now) const;

 private:
  void judge_step_down() const;
  void judge_handover(const node::HandsOver& handover);
  bool is_cut_off() const;
  bool has_whole_log(NodeId member) const;

  const node::Node& node_;
  const Contacts& contacts_;
  Violations& violations_;
  const NodeId id_ = node_.config().id;
  const raft::RaftConfig& config_ = node_.config().raft;

  bool leads_ = false;
  Term resigned_in_;
  std::optional<node::MoveLeader> request_;  // the latest, unless it has begun a transfer
  std::map<NodeId, Term> offers_;  // the last term in which each voter has offered to take over
  std::optional<Instant> transfer_began_;
  Index transfer_end_;              // the log's last entry at that time
  std::optional<Instant> told_at_;  // when the node last sent TimeoutNow
};

}  // namespace vesper::sim
