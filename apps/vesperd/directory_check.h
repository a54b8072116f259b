// Decides whether the contents of a directory allow a node to open it. vesperd calls this check
// before the core reads any file, and `vesperctl doctor DIR` calls it to reach the same verdict.
#pragma once

#include <optional>
#include <string>

#include "apps/vesperd/etcd_wal.h"

namespace vesper {

struct DirectoryToCheck {
  std::string path;
  NodeId node = {};  // used only to suggest a --data-dir in an error message
  bool has_etcd_flags = false;
  std::string wal_directory = {};
};

// Checks the directory without changing it, and refuses data that is recognised as foreign
// (foreign_directory.h). The exception is the output of `etcdutl snapshot restore`, for which the
// restored WAL is returned. That output identifies members by name, so it is accepted only with
// etcd's flags. Returns nullopt for any other acceptable directory. Error messages say what to do.
Result<std::optional<RestoredWal>> check_directory(const DirectoryToCheck& directory);

}  // namespace vesper
