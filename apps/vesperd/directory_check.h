// Decides whether the contents of a directory allow a node to open it. vesperd calls this check
// before the core reads any file, and `vesperctl doctor DIR` calls it to reach the same verdict.
#pragma once

#include <optional>
#include <string>

#include "apps/vesperd/etcd_wal.h"

namespace vesper {

struct DirectoryToCheck {
  std::string path;
  NodeId node = {};  // only for the advice in an error
  bool has_etcd_flags = false;
  std::string wal_directory = {};
};

// Only reads. Refuses all data that is not a node's, except a restore of etcdutl, whose WAL is the
// result. Such a restore has named members, so it needs etcd's flags. Errors say what to do.
Result<std::optional<RestoredWal>> check_directory(const DirectoryToCheck& directory);

}  // namespace vesper
