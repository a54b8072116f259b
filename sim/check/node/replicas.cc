#include "sim/check/node/replicas.h"

namespace vesper::sim {

void Replicas::on_applied(const NodeFacts& facts) {
  const Index index = facts.applied;
  const ClusterVersion version = facts.machine.version();
  const raft::Configuration& members = facts.raft.configurations().at(index);
  if (const auto later = stretches_.upper_bound(index); later != stretches_.begin()) {
    Stretch& known = std::prev(later)->second;
    const bool is_same = known.version == version && known.members == members;
    if (is_same && index <= known.last.next()) {
      known.last = std::max(known.last, index);
      return;
    }
    if (index <= known.last) {
      facts.violations.blame({facts.config.id, index}, "state-machine-safety",
                             " and {} differ in {} after entry {}", name_of(known.witness),
                             known.version == version ? "their members" : "the cluster version",
                             index.value());
      return;
    }
  }
  stretches_.emplace(index, Stretch{index, facts.config.id, version, members});
}

}  // namespace vesper::sim
