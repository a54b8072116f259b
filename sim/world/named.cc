#include "sim/world/named.h"

#include <fmt/format.h>

namespace vesper::sim {

raft::Urls founder_urls(NodeId member) {
  return {fmt::format("peer{:02}a", member.value()), fmt::format("peer{:02}b", member.value())};
}

node::MemberIdentity identity_of(const NamedStart& start) {
  const std::uint32_t machine = start.machine.value();
  node::MemberIdentity own{.profile = {fmt::format("spare{}", machine),
                                       {fmt::format("client{}.{}", machine, (start.life + 1) / 4)}},
                           .peer_urls = start.peer_urls,
                           .state = node::ClusterState::kExisting};
  std::vector<node::InitialMember> members;
  // Each machine lists the initial members in a different order. The members' names also sort
  // differently from their URLs.
  for (std::uint32_t i = 0; i < start.initial_size; ++i) {
    const NodeId id((machine + i) % start.initial_size);
    members.push_back({fmt::format("pod{}", start.initial_size - id.value()), founder_urls(id)});
    if (members.back().peer_urls != start.peer_urls) continue;
    own.profile.name = members.back().name;
    own.state = node::ClusterState::kNew;
  }
  own.initial_cluster = node::InitialCluster::make(members, "token").value();
  return own;
}

}  // namespace vesper::sim
