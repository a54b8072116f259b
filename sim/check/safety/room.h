// Checks the reserve that a log keeps on a full disk. Without it a node cannot write a vote, and no
// leader can be elected (core/storage/wal_space.cc).
//   vote-room  on a full disk, a follower keeps half of the reserve free of client entries, and a
//              quarter free of any entries, for term and vote
#pragma once

#include <optional>
#include <vector>

#include "sim/check/violation.h"

namespace vesper::sim {

class RoomChecker final : public Checker {
 public:
  // `reserve`: in bytes, for the segment size of the logs.
  RoomChecker(std::size_t nodes, std::uint64_t reserve) : nodes_(nodes), reserve_(reserve) {}

  void on_start(Instant, NodeId node, std::uint64_t) override { nodes_[node.value()] = {}; }
  void on_ready(Instant at, const node::NodeView& view, const raft::Ready& ready) override;

 private:
  struct Node {
    bool is_full = false;
    std::uint64_t room = 0;
    Term candidate_in;
  };
  std::vector<Node> nodes_;
  std::uint64_t reserve_;
};

}  // namespace vesper::sim
