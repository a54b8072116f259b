// Checks one process's part in elections, by the messages that have really reached the process.
//   election  a node begins a term only after a quorum's pre-votes or at its leader's request. It
//             supports no candidate whose log is behind, and none while it hears a leader, unless
//             that leader has sent the candidate. Otherwise it does support the candidate, except
//             for a bounded time after a cold start, or tells a removed one of its removal. It
//             gives up a leader that it does not hear, and campaigns if it votes and has no leader,
//             or if its leader asks. It adopts the later term of a heartbeat or of a follower's
//             answer
#pragma once

#include <map>
#include <optional>
#include <set>
#include <vector>

#include "core/node/node.h"
#include "sim/check/node/raw_message.h"
#include "sim/check/violation.h"

namespace vesper::sim {

class Elections {
 public:
  Elections(const node::Node& node, Violations& violations)
      : node_(node), violations_(violations) {}

  // These require that the node runs Raft.
  void on_message(const RawMessage& message, ClusterId cluster);
  void on_ready(const node::NodeView& view, const raft::Ready& ready);
  void on_last_entry(const node::LastEntry& last);
  void on_formed() { started_at_ = node_.now(); }
  void on_refusal_sent(NodeId to);
  void on_turn_end(Instant now, const SimDisk& disk);

 private:
  // What the node must have done at the end of its next turn, because of a message.
  struct Duty {
    enum class Kind : std::uint8_t {
      kGrantPreVote,
      kRefusePreVote,
      kVote,
      kCampaign,
      kTurnAway,
      kAdoptTerm
    };
    Kind kind;
    NodeId sender;
    Term term;  // the node's when the message arrived; for kVote and kAdoptTerm, the sender's
  };

  void on_candidate(const raft::Message& request, bool must_accept);
  bool may_await_voters() const;
  bool may_campaign() const;
  void judge_sent(const raft::Message& message);
  void judge_campaign(Term term, const raft::VoteRequest& request) const;
  void judge_duty(const Duty& duty, const SimDisk& disk) const;
  void judge_silence(Instant now);
  void discharge(Duty::Kind kind, NodeId sender);

  const node::Node& node_;
  Violations& violations_;
  const NodeId id_ = node_.config().id;
  const raft::RaftConfig& config_ = node_.config().raft;

  Instant started_at_ = node_.now();  // or when the empty node joined its cluster
  std::optional<Instant> told_of_newer_at_;
  Instant maybe_led_at_ = node_.now();        // the last message of a leader
  std::optional<Instant> surely_led_at_;      // the last one that the node could not ignore
  Term surely_led_in_;                        // the term of that message
  Instant timeout_began_ = node_.now();       // the election timeout has not restarted since
  bool was_busy_ = true;                      // the node could not campaign in its previous turn
  Term led_;                                  // the last term that the node has led
  Term asked_in_;                             // the last term whose leader sent TimeoutNow
  std::map<Term, std::set<NodeId>> granted_;  // the pre-votes for this node
  // The candidates that the node may support, each with its term.
  std::set<std::pair<Term, NodeId>> eligible_;
  std::vector<Duty> duties_;
};

}  // namespace vesper::sim
