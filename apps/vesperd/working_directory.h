// The container image starts in /var/lib/etcd, as etcd's does. That of release 0.2.0 started in
// /var/lib/vesper, and pods still have their volumes there. The image names both directories, as
// VESPER_WORKING_DIRS=CURRENT:FORMER. This does nothing unless the process starts in CURRENT.
#pragma once

#include <filesystem>
#include <string>

#include "core/base/result.h"

namespace vesper {

class WorkingDirectory {
 public:
  // Changes to FORMER if that is a volume or has files, so that relative paths keep their meaning.
  static WorkingDirectory enter();

  // Puts a relative data directory where its data is, or else on a volume.
  // Errors: kMismatch (both have data).
  Status locate(std::string& data_directory) const;

 private:
  std::filesystem::path current_;
  std::filesystem::path former_;  // empty: it is not in use
};

}  // namespace vesper
