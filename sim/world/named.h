// The commands of nodes that are started by name, as in a StatefulSet: a machine that replaces a
// initial member at its peer URLs is started with that initial member's command.
#pragma once

#include "core/bootstrap/place.h"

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
