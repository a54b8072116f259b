// Tells the members that a scheduled backup has succeeded, and asks them about the last one
// (net/api/backup_schedule.h).
#pragma once

#include <chrono>
#include <optional>
#include <string>

#include "apps/vesperctl/cluster/status.h"

namespace vesper::ctl {

// Reports the backup to `source`, the node that sent it, and to all members that `source` knows. An
// unreachable member causes only a warning, because the backup itself is good.
void announce_backup(const NodeStatus& source, std::chrono::seconds interval);

struct LastBackup {
  std::uint64_t age_seconds = 0;
  std::uint64_t interval_seconds = 0;  // 0: no further backup is expected
};
// Nullopt: the member knows of no scheduled backup, or does not answer.
std::optional<LastBackup> ask_last_backup(const std::string& address);

}  // namespace vesper::ctl
