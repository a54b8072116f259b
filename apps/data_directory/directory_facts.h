// Looks at the path of a data directory for core/start/facts.h, and writes the markers that it
// describes. vesperd and `vesperctl doctor DIR` take the same look. All functions block.
#pragma once

#include <optional>
#include <string>

#include "apps/data_directory/etcd_wal.h"
#include "core/start/facts.h"

namespace vesper {

struct DataPaths {
  std::string directory;
  std::string wal_directory = {};  // empty: none
};

struct DirectoryLook {
  node::DirectoryFacts facts;
  std::optional<RestoredWal> restored;  // by `etcdutl snapshot restore`
};
// Changes nothing, and leaves out DirectoryFacts::neighbour. `node` is used only to suggest a
// --data-dir in an error message.
DirectoryLook look_at_directory(const DataPaths& paths, NodeId node = {});

bool has_all_markers(const DataPaths& paths);
// Each creates what is missing. Errors: kIo.
Status mark_data_directory(const std::string& directory);
Status mark_wal_directory(const std::string& wal_directory);

// When the directory began as an automatic replacement, in seconds since 1970; 0: it did not.
std::int64_t substitute_since(const std::string& directory);

}  // namespace vesper
