// What a node that has stopped, or has no leader, can conclude from its peers' lists of members.
// Pure: Process (process.h) asks the peers, and acts on the verdict.
#pragma once

#include <set>

#include "core/start/host.h"

namespace vesper::node {

// Asks one member after another, until it has seen a quorum or has asked all.
class Census {
 public:
  explicit Census(NodeStatus own);

  // The peer to ask next; nullptr: the census is complete.
  const std::string* next_peer() const;
  void take(Result<PeerAnswer> answer);

  const NodeStatus& own() const { return own_; }
  // The list that has seen the most additions.
  const std::optional<PeerAnswer>& list() const { return list_; }
  // A peer that has answered; empty: none has.
  const std::string& witness() const { return witness_; }
  // Whether the other members have a leader and a quorum, and so all data.
  bool has_quorum() const;
  // The newest other member at this node's address, or nullptr.
  const raft::Member* namesake() const;

 private:
  NodeStatus own_;
  raft::Urls urls_;
  std::size_t asked_ = 0;
  std::optional<PeerAnswer> list_;
  std::string witness_;
  std::set<std::string> led_;  // the addresses of the members that know a leader
  bool has_leader_ = false;
};

// What becomes of a directory whose member the cluster has removed.
struct RemovalVerdict {
  enum class Kind : std::uint8_t {
    kFinal,     // no restart can help
    kNotFinal,  // another directory may be meant, or the cluster's state is unknown
    kRetire,    // the node moves its files aside, and starts again
  };
  Kind kind = Kind::kFinal;
  std::string advice;
};
RemovalVerdict judge_removal(const Intent& intent, const std::string& path, const Census& census);

// Whether a substitute has replaced this node's member, although no peer can say so in a frame.
// A node may return to an old data directory after all members in its log have been replaced too,
// and each peer then refuses the connection, because the peer has another id. `list` is the answer
// from the address of the member `asked`.
bool shows_removal(const NodeStatus& own, NodeId asked, const PeerAnswer& list);

}  // namespace vesper::node
