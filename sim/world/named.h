// Generates the names and URLs of simulated nodes that start with a name instead of an id, as in a
// Kubernetes StatefulSet. A machine that takes over the peer URLs of an initial member is started
// with that member's name and options.
#pragma once

#include "core/start/place.h"

namespace vesper::sim {

raft::Urls founder_urls(NodeId member);

struct NamedStart {
  NodeId machine;
  std::uint32_t initial_size = 0;
  std::uint32_t life = 0;  // the client URL changes with some restarts
  raft::Urls peer_urls;
};
node::MemberIdentity identity_of(const NamedStart& start);

}  // namespace vesper::sim
