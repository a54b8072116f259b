// Checks nodes whose state a fault altered on purpose (World::alter):
//   consistency  a node stops because of a wrong state only if it was altered; nodes report a
//                difference only if some node was altered; an altered node stops within a bound
//                after the next applied entry (nodes compare their states only after entries)
// AppliedChecker does not trust the state hashes of altered nodes (applied.h).
#pragma once

#include <optional>
#include <vector>

#include "core/base/result.h"
#include "core/base/time.h"
#include "core/base/types.h"
#include "sim/check/violation.h"

namespace vesper::sim {

class Altered {
 public:
  Altered(std::size_t nodes, Violations& violations) : nodes_(nodes), violations_(violations) {}

  // A restart replaces the memory, but a snapshot may still contain the wrong state.
  void on_start(NodeId node) { nodes_[node.value()].since.reset(); }
  // A leader's snapshot replaces the state.
  void on_restored(NodeId node) {
    nodes_[node.value()].since.reset();
    nodes_[node.value()].applies_since = Instant::never();
  }
  void on_altered(Instant at, NodeId node) {
    nodes_[node.value()] = {.is_altered = true, .since = at};
  }
  // The node loaded a wrong snapshot, which an altered node may have made.
  void on_inherited(NodeId node) { nodes_[node.value()].is_altered = true; }
  void on_applied(Instant at, NodeId node) {
    Node& own = nodes_[node.value()];
    if (own.since) own.applied.push_back(at);
    if (own.applies_since == Instant::never()) own.applies_since = at;
  }
  void on_diverged(NodeId node, const Error& reason);
  void on_differs(NodeId node);

  bool any() const;
  bool is_altered(NodeId node) const { return nodes_[node.value()].is_altered; }
  // Whether the node could vote for the correct state from this time on. While it receives a
  // snapshot, it applies no check point, and so it cannot.
  bool is_witness(NodeId node, Instant from) const {
    return !is_altered(node) && nodes_[node.value()].applies_since <= from;
  }
  // When the node was altered, if it still runs with that state and has applied an entry between
  // `from` and `to`.
  std::optional<Instant> unnoticed(NodeId node, Instant from, Instant to) const;

 private:
  struct Node {
    bool is_altered = false;       // ever
    std::optional<Instant> since;  // in this life
    std::vector<Instant> applied;  // when entries were applied, since then
    Instant applies_since;         // the first entry after the last snapshot that it received
  };
  bool has_sound_majority() const;

  std::vector<Node> nodes_;
  Violations& violations_;
};

}  // namespace vesper::sim
