// Tells the members that a scheduled backup has succeeded, and asks a member about the last
// scheduled backup (net/api/backup/backup_schedule.h).
#pragma once

#include <chrono>
#include <optional>
#include <string>

#include "apps/vesperctl/cluster/status.h"

namespace vesper::ctl {

// Reports a successful backup to `source`, the node from which the backup was taken, and to all
// members that `source` knows. The next backup is due within `interval`. An unreachable member
// causes only a warning, because the backup itself is good.
void announce_backup(const NodeStatus& source, std::chrono::seconds interval);

// Nullopt: the member knows of no scheduled backup, or does not answer.
std::optional<LastBackup> ask_last_backup(const std::string& address);

}  // namespace vesper::ctl
