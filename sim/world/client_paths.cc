#include "sim/world/client_paths.h"

#include <ranges>

#include "sim/world/draws.h"

namespace vesper::sim {

namespace {

using MachineEnds = std::pair<MachineId, MachineId>;  // the sender, and the receiver

// The links in the path's direction between its node and the machines of the client's region.
// A spare counts only after its first start, because steps do not strike its links before that.
auto links_along(const ClientPath& path, const World& world) {
  const MachineId far = world.machine_id(path.node);
  const auto is_near = [&path, &world](MachineId each) {
    return world.config().region_of(each) == path.region && world.has_begun(world.node_on(each));
  };
  return std::views::iota(0U, world.config().all_nodes()) |
         std::views::transform([](std::uint32_t number) { return MachineId(number); }) |
         std::views::filter(is_near) | std::views::transform([&path, far](MachineId near) {
           return path.is_to_client ? MachineEnds(far, near) : MachineEnds(near, far);
         });
}

}  // namespace

bool ClientPath::passes(const World& world) const {
  const Links& links = world.network();
  const MachineId machine = world.machine_id(node);
  if (links.is_unplugged(machine)) return false;
  if (region.empty() || world.config().region_of(machine) == region) return true;
  return std::ranges::any_of(links_along(*this, world), [&](const MachineEnds& ends) {
    return links.has_route(ends.first, ends.second) && !links.is_clogged(ends.first, ends.second);
  });
}

const DelaySpec& ClientPath::delay(const World& world) const {
  VESPER_CHECK(!region.empty());
  const Links& links = world.network();
  // The link of a machine to itself has the settings of the whole network.
  const MachineId machine = world.machine_id(node);
  if (world.config().region_of(machine) == region) return links.config(machine, machine).delay;
  const DelaySpec* fastest = nullptr;
  for (const auto& [from, to] : links_along(*this, world)) {
    const DelaySpec& each = links.config(from, to).delay;
    if (fastest == nullptr || mean_of(each) < mean_of(*fastest)) fastest = &each;
  }
  return fastest != nullptr ? *fastest : links.config(machine, machine).delay;
}

}  // namespace vesper::sim
