// The settings of the benches for Raft and for a node's parts, whose tests state their times for an
// election timeout of 500 to 1000 ms.
#pragma once

#include "core/raft/config.h"

namespace vesper::raft::testing {

inline RaftConfig with_round_timeouts(RaftConfig config = {}) {
  config.election_timeout_min = Duration::milliseconds(500);
  config.election_timeout_max = Duration::milliseconds(1000);
  return config;
}

}  // namespace vesper::raft::testing
