// Knows whose code runs at this moment, so that the report of a failed VESPER_CHECK can name the
// node (sim/run/failed_check.h). It is global because a failed check has no way to reach its world.
// No decision of a run may depend on it.
#pragma once

#include <optional>
#include <utility>

#include "core/base/types.h"

namespace vesper::sim {

// Make one before a call into a node or its service. The innermost one counts.
class ActingNode {
 public:
  explicit ActingNode(NodeId node) : outer_(std::exchange(current_, node)) {}
  ~ActingNode() { current_ = outer_; }
  ActingNode(const ActingNode&) = delete;
  ActingNode& operator=(const ActingNode&) = delete;

  static std::optional<NodeId> current() { return current_; }

 private:
  static inline std::optional<NodeId> current_;
  const std::optional<NodeId> outer_;
};

}  // namespace vesper::sim
