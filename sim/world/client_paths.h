// The network between clients and nodes. A client without a region reaches each machine that is
// plugged in. A client in a region shares the links of that region's machines. Random losses do not
// apply, because TCP would repeat what they lose.
#pragma once

#include <string_view>

#include "sim/world/world.h"

namespace vesper::sim {

// One direction between a client and a node.
struct ClientPath {
  std::string_view region;  // of the client; empty: none
  NodeId node;
  bool is_to_client = false;

  // False if the node is unplugged, or if no machine of the client's region has a link to it that
  // is neither cut, partitioned nor clogged.
  bool passes(const World& world) const;
  // The delay of [network] if the node is in the client's region, and otherwise the delay of that
  // region's fastest link to the node. Requires: the client has a region.
  const DelaySpec& delay(const World& world) const;
};

}  // namespace vesper::sim
