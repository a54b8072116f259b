// Reports what uses a node's disk space, and the limits on that use. Sizes are in bytes.
#pragma once

#include <cstdint>

#include "core/node/api/memory_use.h"

namespace vesper::node {

// The limits that the voters' disk space puts on the store (core/node/flow/disk_limits.h).
struct StoreLimits {
  SizeLimit size;
  // The size limit of one command that contains a put. 0: the disks are full.
  std::uint64_t put = UINT64_MAX;
  // Puts wait while the uncommitted entries would exceed this size.
  std::uint64_t uncommitted = UINT64_MAX;
};

struct DiskUse {
  std::uint64_t capacity = 0;  // the free space plus the size of the node's files; 0: no limit
  std::uint64_t log_max = UINT64_MAX;
  std::uint64_t snapshot_max = UINT64_MAX;

  std::uint64_t log = 0;
  std::uint64_t snapshots = 0;
  std::uint64_t next_snapshot = 0;   // an upper bound on the size of a snapshot taken now
  std::uint64_t least_snapshot = 0;  // `next_snapshot` without history
  std::uint64_t metadata = 0;        // the part of a snapshot for members, users and sessions

  // How many snapshots the node has requested since it started, in order to free WAL segments.
  std::uint64_t early_snapshots = 0;
  StoreLimits store;
};

}  // namespace vesper::node
