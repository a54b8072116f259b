#include "sim/world/named.h"

#include <fmt/format.h>

namespace vesper::sim {

raft::Urls founder_urls(NodeId founder) {
  return {fmt::format("peer{:02}a", founder.value()), fmt::format("peer{:02}b", founder.value())};
}

node::MemberIdentity identity_of(const NamedStart& start) {
  const std::uint32_t machine = start.machine.value();
  node::MemberIdentity own{.profile = {fmt::format("spare{}", machine),
                                       {fmt::format("client{}.{}", machine, (start.life + 1) / 4)}},
                           .peer_urls = start.peer_urls,
                           .state = node::ClusterState::kExisting};
  std::vector<node::InitialMember> founders;
  // Each machine lists them in another order, and names do not sort as URLs do.
  for (std::uint32_t i = 0; i < start.founders; ++i) {
    const NodeId id((machine + i) % start.founders);
    founders.push_back({fmt::format("pod{}", start.founders - id.value()), founder_urls(id)});
    if (founders.back().peer_urls != start.peer_urls) continue;
    own.profile.name = founders.back().name;
    own.state = node::ClusterState::kNew;
  }
  own.initial_cluster = node::InitialCluster::make(founders, "token").value();
  return own;
}

}  // namespace vesper::sim
