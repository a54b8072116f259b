// What operators do to whole machines: they copy them, and move them to other addresses.
#pragma once

#include "sim/faults/action.h"

namespace vesper::sim::actions {

struct CloneMachine : OnNodes {
  static constexpr ActionWord kWord{
      "clone", "a copy of a running machine starts at another address", "node = \"n1\""};
  std::optional<Selector> beside;

  void keys(auto& visitor) {
    OnNodes::keys(visitor);
    visitor.may(
        KeyWord{"beside", "the node whose partitions and cuts it shares; default: the original"},
        beside);
  }
  void strike(Stage& stage, NodeId node) const {
    stage.world.clone(node, beside ? stage.find(*beside).value_or(node) : node);
  }
  void undo(Stage& stage, NodeId node) const { stage.world.end_clone(node); }
  bool operator==(const CloneMachine&) const = default;
};

struct MoveMachine : OnNodes {
  static constexpr ActionWord kWord{
      "move", "a node restarts at another address, and an operator updates the member",
      "node = \"n1\""};

  void strike(Stage& stage, NodeId node) const { stage.admin.move(node); }
};

}  // namespace vesper::sim::actions
