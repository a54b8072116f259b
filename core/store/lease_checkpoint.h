// A leader records the deadlines of leases in a checkpoint, so that later leaders know how much
// time each lease has left (core/node/driver/lease_timers.h). All times here are readings of the
// lease clock, which runs only while the cluster has a serving leader.
#pragma once

#include <vector>

#include "core/base/time.h"
#include "core/store/record.h"

namespace vesper::kv {

// The highest reading of the lease clock, chosen so that the sum of two readings cannot overflow.
inline constexpr Duration kLeaseClockMax = Duration::nanoseconds(INT64_MAX / 2);

struct LeaseDeadline {
  LeaseId lease = 0;
  Revision serial = 0;  // distinguishes leases that had the same id
  Duration at;          // zero removes the lease's deadline
  bool operator==(const LeaseDeadline&) const = default;
};

struct LeaseCheckpoint {
  Duration clock;                        // the lease clock; the store ignores a decrease
  std::vector<LeaseDeadline> deadlines;  // by ascending id; at most limits::kLeaseBatch
};

}  // namespace vesper::kv
