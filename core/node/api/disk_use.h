// Reports what uses a node's disk space, and the limits on that use. Sizes are in bytes.
#pragma once

#include <cstdint>

#include "core/node/api/memory_use.h"

namespace vesper::node {

// What the disks of the voters allow the store (disk_limits.h).
struct StoreLimits {
  SizeLimit size;
  std::uint64_t put = UINT64_MAX;          // one command with a put; 0: the disks are full
  std::uint64_t uncommitted = UINT64_MAX;  // beyond it, puts wait
};

struct DiskUse {
  std::uint64_t capacity = 0;  // free space and the node's files; 0: no limit
  std::uint64_t log_max = UINT64_MAX;
  std::uint64_t snapshot_max = UINT64_MAX;

  std::uint64_t log = 0;
  std::uint64_t snapshots = 0;
  std::uint64_t next_snapshot = 0;   // an upper bound, if one began now
  std::uint64_t least_snapshot = 0;  // `next_snapshot` without history
  std::uint64_t metadata = 0;        // the part of both that is neither keys nor leases

  std::uint64_t early_snapshots = 0;  // a count, since the start
  StoreLimits store;
};

}  // namespace vesper::node
