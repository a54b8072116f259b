#include "apps/vesperd/directory_check.h"

#include "apps/vesperd/etcd_restore.h"
#include "apps/vesperd/foreign_directory.h"
#include "apps/vesperd/member_folder.h"

namespace vesper {

Result<std::optional<RestoredWal>> check_directory(const DirectoryToCheck& directory) {
  const std::string& path = directory.path;
  if (directory.has_etcd_flags) {
    auto restored = EtcdRestore::find(path, directory.wal_directory);
    if (restored.ok() ? restored.value().has_value() : !has_files_of_a_node(path)) return restored;
  }
  VESPER_TRY(check_member_folder(path));
  VESPER_TRY(refuse_foreign_directory(path, directory.node));
  if (directory.has_etcd_flags) VESPER_TRY(refuse_nested_directory(path));
  return std::optional<RestoredWal>();
}

}  // namespace vesper
