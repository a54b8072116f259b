// What a leader tells later leaders about the time of leases (core/node/driver/lease_timers.h).
// All its times are readings of the lease clock, which runs only while a leader serves.
#pragma once

#include <vector>

#include "core/base/time.h"
#include "core/store/record.h"

namespace vesper::kv {

// No reading is higher, so sums of two cannot overflow.
inline constexpr Duration kLeaseClockMax = Duration::nanoseconds(INT64_MAX / 2);

struct LeaseDeadline {
  LeaseId lease = 0;
  Revision serial = 0;  // as in Lease
  Duration at;          // zero removes the lease's deadline
  bool operator==(const LeaseDeadline&) const = default;
};

struct LeaseCheckpoint {
  Duration clock;                        // the store keeps the highest
  std::vector<LeaseDeadline> deadlines;  // by ascending id; at most limits::kLeaseBatch
};

}  // namespace vesper::kv
