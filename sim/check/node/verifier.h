// Calls Node::verify after a node's turns, as often as the cost of verifying allows. A failed
// assertion ends the process, and is reported as the violation `check`. The assertions concern only
// one node's own state. So they also hold after a restore or a forced new cluster, and in a node
// whose stored values a fault has altered.
#pragma once

#include <vector>

#include "sim/world/observer.h"

namespace vesper::sim {

class Verifier final : public WorldObserver {
 public:
  explicit Verifier(std::size_t nodes) : turns_left_(nodes) {}

  // After a start, the state from the disk is verified at the end of the first turn.
  void on_start(Instant /*at*/, NodeId node, std::uint64_t /*life*/) override {
    turns_left_[node.value()] = 0;
  }
  // A snapshot from a leader is verified at the end of the turn that installs it.
  void on_restored(Instant /*at*/, const node::NodeView& view, LogPosition /*last*/,
                   std::uint64_t /*state_hash*/) override {
    turns_left_[view.id.value()] = 0;
  }
  void on_turn_end(Instant at, const node::Node& node, const SimDisk& disk) override;

 private:
  std::vector<std::uint64_t> turns_left_;  // by node: turns until the next verification
};

}  // namespace vesper::sim
