// The backups of one cluster in the directory of `vesperctl backup --keep`. A backup is named
// vesper-CLUSTER-NUMBER-TIME.backup. The number orders the backups, because the clock may go back.
// Files with other names, including the backups of other clusters, are never touched.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "core/base/result.h"
#include "net/loop/file_descriptor.h"

namespace vesper::ctl {

class BackupSeries {
 public:
  // Creates the directory if its parent exists, and waits until no other run uses the directory.
  // Call once, before the other functions. Errors: kIo.
  Status open(std::string directory);
  // Removes the temporary files of killed runs, and returns the path for a new backup. Errors: kIo.
  Result<std::string> begin_next(std::uint64_t cluster);
  // Removes the oldest backups until `keep` remain, including the new backup. Returns the removed
  // paths. Requires: the new backup is durable, and keep > 0. Errors: kIo.
  Result<std::vector<std::string>> remove_oldest(std::size_t keep) const;

 private:
  std::string directory_;
  net::FileDescriptor lock_;
  std::vector<std::pair<std::uint64_t, std::string>> older_;  // numbers and paths, oldest first
};

}  // namespace vesper::ctl
