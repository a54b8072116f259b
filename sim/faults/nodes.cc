#include "sim/faults/nodes.h"

#include <algorithm>

#include "core/raft/raft.h"

namespace vesper::sim::actions {

namespace {

// Removed nodes are ignored, because they cannot be added again.
bool has_just_these(const raft::Configuration& present, std::vector<NodeId> voters,
                    std::vector<NodeId> learners) {
  const auto is_removed = [&](NodeId id) { return !present.find(id) && id < present.next_id(); };
  std::erase_if(voters, is_removed);
  std::erase_if(learners, [&](NodeId id) { return is_removed(id) || raft::has(voters, id); });
  const auto is_member = [&](NodeId id) { return present.find(id) != nullptr; };
  const auto votes = [&](NodeId id) {
    return is_member(id) && present.find(id)->standing != raft::Standing::kLearner;
  };
  return voters.empty() ||
         (voters.size() + learners.size() == present.members().size() &&
          std::ranges::all_of(voters, votes) && std::ranges::all_of(learners, is_member));
}

}  // namespace

bool Transfer::is_futile(const Stage& stage, const std::vector<NodeId>& /*on*/) const {
  const std::optional<NodeId> leader = stage.world.leader();
  if (!leader) return true;
  const raft::Raft* const raft = stage.world.node(*leader).raft();
  const raft::Configuration& latest = raft ? raft->configuration() : stage.world.members();
  return std::ranges::none_of(latest.members(), [&](const raft::Member& each) {
    return each.id != leader && each.standing != raft::Standing::kLearner &&
           (!to || each.id == stage.find(*to));
  });
}

bool RaiseVersion::is_futile(const Stage& stage, const std::vector<NodeId>& /*on*/) const {
  return to.value_or(kNewestVersion.value()) <= lowest_version(stage.world).value();
}

bool Members::is_futile(const Stage& stage, const std::vector<NodeId>& on) const {
  const std::vector<NodeId> others = stage.find_all(learners).value_or(std::vector<NodeId>());
  return std::ranges::all_of(stage.world.configurations_in_force(),
                             [&](const auto& each) { return has_just_these(each, on, others); });
}

}  // namespace vesper::sim::actions
