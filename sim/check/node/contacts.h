// Records when the members' answers have really arrived at a leader, so that checkers need not
// believe whom a node says it hears. All instants are by the node's clock.
//
// A node may rightly ignore a frame, such as one from a replaced data directory. So each question
// has two forms: `may_` counts every frame that has arrived, and `must_` only the frames that the
// node has no reason to ignore. A member that a leader has not heard yet counts as heard at the
// election, or when the member was added.
#pragma once

#include <optional>
#include <vector>

#include "core/node/node.h"
#include "sim/check/node/raw_message.h"

namespace vesper::sim {

class Contacts {
 public:
  explicit Contacts(const node::Node& node) : node_(node) {}

  // Requires: the node runs Raft, in this cluster.
  void on_message(const RawMessage& message, ClusterId cluster);
  // Call it for each Ready of a leader.
  void on_leading(const node::NodeView& view);
  void on_turn_end(Instant now) { last_turn_ = now; }

  // No input that the node has handled since its previous turn is older.
  Instant last_turn() const { return last_turn_; }

  // --- About the last term that the node has led. The node always hears itself ---
  Term led() const { return led_; }
  bool may_have_heard(NodeId member, Instant since) const;
  bool must_have_heard(NodeId member, Instant since) const;
  // For these two, neither the election nor the member's addition counts.
  bool may_have_answered(NodeId member, Instant since) const;
  bool must_have_answered(NodeId member, Instant since) const;
  // Whether the member may have been silent for the longest election timeout at some time from
  // `since` on.
  bool may_have_missed(NodeId member, Instant since) const;
  // Whether a message has arrived that ends the term: one of a later term, or from a voter whose
  // doubt only a later term can end.
  bool is_term_over() const { return is_term_over_; }

 private:
  struct Peer {
    Instant maybe_heard;
    Instant surely_heard;
    std::optional<Instant> maybe_answered;
    std::optional<Instant> surely_answered;  // a round of heartbeats
    std::optional<Instant> returned;         // after the longest election timeout
  };

  bool is_self(NodeId member) const { return member == node_.config().id; }

  const node::Node& node_;
  Instant last_turn_ = node_.now();
  Term led_;
  bool is_term_over_ = false;
  std::vector<Peer> peers_;  // by id
};

}  // namespace vesper::sim
