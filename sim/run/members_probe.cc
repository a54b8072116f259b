#include "sim/run/members_probe.h"

#include <algorithm>

#include "sim/check/liveness/replacement.h"

namespace vesper::sim {

namespace {

// A change needs a healthy quorum of the present voters. The leader may refuse to promote a sick
// member, or to leave the quorum to it, so all wanted members must be healthy too.
bool is_change_due(const World& world, const Operator& admin) {
  const std::optional<NodeId> leader = world.leader();
  if (!leader || admin.wanted_members().empty()) return false;
  const Works is_healthy = at_least(world, Reach::kFair);
  const auto can_join = [&](NodeId wanted) {
    // A restored or forced cluster assigns ids again whose machines still have an old directory.
    // Otherwise a substitute that has not started yet depends on the machine at its address.
    const raft::Member* const listed = world.members().find(wanted);
    const NodeId node = listed != nullptr && !world.had_disaster()
                            ? world.node_on(world.machine_id(*listed))
                        : world.had_disaster() ? wanted
                                               : world.present_id(wanted);
    if (!world.has_begun(node)) return is_healthy(*leader, node);
    return is_healthy(node, node) && is_healthy(*leader, node) &&
           (!world.had_disaster() || world.view(node).leader == leader);
  };
  return std::ranges::all_of(admin.wanted_members(), can_join) &&
         leads_quorum(whole_cluster(world), is_healthy, *leader);
}

}  // namespace

bool are_members_in_flux(const World& world, const Operator& admin) {
  const auto is_lost = [&](const raft::Member& each) {
    return each.id.value() < world.config().all_nodes() && world.is_wiped(each.id);
  };
  return !admin.wanted_members().empty() || world.members().replacement() ||
         (world.config().node.auto_replaces &&
          std::ranges::any_of(world.members().members(), is_lost));
}

const char* unsettled_members(const World& world, const Operator& admin) {
  if (is_replacement_due(world))
    return "nothing hinders the automatic replacement of a member, but it does not complete";
  if (is_change_due(world, admin))
    return "all wanted members are healthy, but a change of the members does not complete";
  return nullptr;
}

const char* probe_members(World& world, Operator& admin, const ProgressProbe& probe) {
  admin.insist_on_members();
  Patience patience(world, probe.bound + longest_replacement_backoff(world));
  while (true) {
    const char* const missing = unsettled_members(world, admin);
    // Between two leaders, nothing is due for a moment.
    if ((missing == nullptr && world.leader()) || patience.is_over()) return missing;
    if (!probe.step()) return nullptr;
  }
}

}  // namespace vesper::sim
