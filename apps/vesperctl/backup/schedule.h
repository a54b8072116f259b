// Tells the members that a scheduled backup has succeeded (net/api/backup/backup_schedule.h).
#pragma once

#include <chrono>

#include "apps/vesperctl/cluster/status.h"

namespace vesper::ctl {

// Reports a successful backup to `source`, the node from which the backup was taken, and to all
// members that `source` knows. The next backup is due within `interval`. An unreachable member
// causes only a warning, because the backup itself is good.
void announce_backup(const NodeStatus& source, std::chrono::seconds interval);

}  // namespace vesper::ctl
