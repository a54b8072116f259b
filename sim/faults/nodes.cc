#include "sim/faults/nodes.h"

#include <algorithm>

namespace vesper::sim::actions {

namespace {

// Removed nodes in `wanted` are ignored, because they cannot be added again.
bool has_just_these_voters(const raft::Configuration& present, std::vector<NodeId> wanted) {
  std::erase_if(wanted, [&](NodeId id) { return !present.find(id) && id < present.next_id(); });
  const auto votes = [&](NodeId id) {
    return present.find(id) && present.find(id)->standing != raft::Standing::kLearner;
  };
  return wanted.empty() ||
         (wanted.size() == present.members().size() && std::ranges::all_of(wanted, votes));
}

}  // namespace

bool Transfer::is_futile(const Stage& stage, const std::vector<NodeId>& /*on*/) const {
  const std::optional<NodeId> leader = stage.world.leader();
  if (!leader) return true;
  const raft::Configuration& latest = stage.world.node(*leader).raft()->configuration();
  return std::ranges::none_of(latest.members(), [&](const raft::Member& each) {
    return each.id != leader && each.standing != raft::Standing::kLearner &&
           (!to || each.id == stage.find(*to));
  });
}

bool RaiseVersion::is_futile(const Stage& stage, const std::vector<NodeId>& /*on*/) const {
  const std::uint64_t wanted = to.value_or(stage.world.config().version.next().value());
  return wanted <= lowest_version(stage.world).value() || wanted > kNewestVersion.value();
}

bool Members::is_futile(const Stage& stage, const std::vector<NodeId>& on) const {
  return std::ranges::all_of(stage.world.configurations_in_force(),
                             [&](const auto& each) { return has_just_these_voters(each, on); });
}

}  // namespace vesper::sim::actions
