// The backups of one cluster in the directory of `vesperctl backup --keep`. A backup is named
// vesper-CLUSTER-NUMBER-TIME.backup. The number orders the backups, because the clock may go back.
// Files with other names, including the backups of other clusters, are never touched. But a
// run warns if the newest backup is of another cluster, because the store may have come up empty.
//
// A store can go back, for example if a restore is repeated. An older backup then has writes that
// the store has lost. So a backup is removed only if the later ones descend from it (ancestry.h).
// Any other backup gets a marker, an empty file BACKUP.protected, and no longer takes part in the
// rotation. Below cluster version 6, the marker is the only lasting evidence, because the store's
// log soon passes the old position again. A backup that is too old to compare stays too, but gets
// no marker, because a marker says that the store has gone back.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "apps/vesperctl/backup/ancestry.h"
#include "core/base/result.h"
#include "net/loop/file_descriptor.h"

namespace vesper::ctl {

struct Rotation {
  std::vector<std::string> removed;
  std::vector<std::string> protected_backups;  // marked by any run, or too old to compare
  std::vector<std::string> warnings;
};

class BackupSeries {
 public:
  // Creates the directory if its parent exists, and waits until no other run uses the directory.
  // Call once, before the other functions. Errors: kIo.
  Status open(std::string directory);
  // Removes the temporary files of killed runs, and returns the path for a new backup. Errors: kIo.
  Result<std::string> begin_next(std::uint64_t cluster);
  // Protects the backups from which the new backup, `newest`, does not descend. Then
  // removes the oldest of the others until `keep` remain, including the new backup. Requires: the
  // new backup is durable, and keep > 0. Errors: kIo.
  Result<Rotation> rotate(std::size_t keep, Ancestry newest) const;

 private:
  std::string directory_;
  net::FileDescriptor lock_;
  std::vector<std::pair<std::uint64_t, std::string>> older_;  // numbers and paths, oldest first
  std::string newest_foreign_;  // the path of the newest backup, if that is of another cluster
};

}  // namespace vesper::ctl
