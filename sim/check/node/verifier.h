// Calls Node::verify after turns, as often as its cost allows. A failed assertion ends the process,
// and is reported as the violation `check`. The assertions concern only one node's own state, so
// they also hold after a disaster, and in a node whose values a fault has altered.
#pragma once

#include <vector>

#include "sim/world/observer.h"

namespace vesper::sim {

class Verifier final : public WorldObserver {
 public:
  explicit Verifier(std::size_t nodes) : turns_left_(nodes) {}

  // What a node has read from its disk is verified at once.
  void on_start(Instant /*at*/, NodeId node, std::uint64_t /*life*/) override {
    turns_left_[node.value()] = 0;
  }
  // So is a leader's snapshot.
  void on_restored(Instant /*at*/, const node::NodeView& view, LogPosition /*last*/,
                   std::uint64_t /*state_hash*/) override {
    turns_left_[view.id.value()] = 0;
  }
  void on_turn_end(Instant at, const node::Node& node, const SimDisk& disk) override;

 private:
  std::vector<std::uint64_t> turns_left_;  // by node: until it is verified again
};

}  // namespace vesper::sim
