// Starts a node on a data directory, in an environment in which nothing else happens.
#pragma once

#include <optional>

#include "core/node/api/wire.h"
#include "core/node/node.h"
#include "core/storage/disk.h"

namespace vesper::testing {

struct Started {
  Status status;
  node::NodeView view;
};
// The node's state after it has opened this disk. With `frame`, it also gets that frame and runs
// one turn.
Started start_on(storage::Disk& disk, node::NodeConfig config,
                 const std::optional<node::Frame>& frame = {});

}  // namespace vesper::testing
