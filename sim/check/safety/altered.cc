#include "sim/check/safety/altered.h"

#include <algorithm>

#include "core/raft/quorum.h"
#include "core/raft/raft.h"

namespace vesper::sim {

void Altered::on_diverged(NodeId node, const Error& reason) {
  nodes_[node.value()].since.reset();
  // Without a majority of correct nodes, the altered ones may outvote the others.
  if (is_altered(node) || !has_sound_majority()) return;
  violations_.blame({node}, "consistency", " stops, but no fault altered its state: {}",
                    reason.message);
}

void Altered::on_differs(NodeId node) {
  if (any()) return;
  violations_.blame({node}, "consistency",
                    " reports that another node's state differs, but no fault altered a state");
}

bool Altered::any() const {
  return std::ranges::any_of(nodes_, &Node::is_altered);
}

bool Altered::has_sound_majority() const {
  const auto sound = std::ranges::count(nodes_, false, &Node::is_altered);
  return static_cast<std::size_t>(sound) >= raft::majority_of(nodes_.size());
}

std::optional<Instant> Altered::unnoticed(NodeId id, Instant from, Instant to) const {
  const Node& node = nodes_[id.value()];
  if (!node.since) return std::nullopt;
  const auto next = std::lower_bound(node.applied.begin(), node.applied.end(), from);
  return next != node.applied.end() && *next <= to ? node.since : std::nullopt;
}

}  // namespace vesper::sim
