#include "apps/data_directory/directory_facts.h"

#include <sys/stat.h>

#include <filesystem>
#include <fstream>

#include "apps/data_directory/etcd_restore.h"
#include "apps/data_directory/foreign_directory.h"
#include "apps/data_directory/user_files.h"
#include "core/storage/notes.h"
#include "core/storage/retirement.h"
#include "net/disk/file_io.h"
#include "net/disk/last_writes.h"
#include "net/disk/posix_disk.h"

namespace vesper {

namespace {

constexpr const char* kWalMarker = "vesper-wal-is-in-data-dir";

bool has_file(const std::string& directory, const char* name) {
  std::error_code ignored;
  return std::filesystem::exists(directory + '/' + name, ignored);
}

// A WAL of etcd counts before vesper's marker.
Result<std::optional<node::WalTrace>> trace_in(const std::string& folder) {
  std::optional<node::WalTrace> found;
  if (folder.empty()) return found;
  std::error_code error;
  for (std::filesystem::directory_iterator at(folder, error), end; at != end; at.increment(error)) {
    if (at->path().extension() == ".wal") return std::optional(node::WalTrace{at->path(), true});
    if (at->path().filename() == kWalMarker) found = {at->path()};
  }
  if (!error || error == std::errc::no_such_file_or_directory) return found;
  return net::io_error("read --wal-dir", folder, error.value());
}

std::string retired_folder_in(const std::string& directory) {
  std::error_code error;
  for (std::filesystem::directory_iterator at(directory, error), end; at != end;
       at.increment(error)) {
    if (storage::is_retired_folder(at->path().filename().string())) return at->path().filename();
  }
  return {};
}

}  // namespace

DirectoryLook look_at_directory(const DataPaths& paths, NodeId node) {
  const std::string& path = paths.directory;
  auto restored = EtcdRestore::find(path, paths.wal_directory);
  DirectoryLook look{.facts = {.path = path,
                               .has_node_files = has_files_of_a_node(path),
                               .foreign_data = refuse_foreign_directory(path, node),
                               .nesting = refuse_nested_directory(path),
                               .last_writes = net::check_last_writes_note(path),
                               .wal_trace = trace_in(paths.wal_directory),
                               .retired_folder = retired_folder_in(path)}};
  // A folder `member` that cannot be read says nothing about the markers.
  std::error_code error;
  look.facts.has_inner_marker = std::filesystem::exists(path + '/' + storage::kInnerMarker, error);
  look.facts.has_outer_marker = !error && has_file(path, storage::kOuterMarker);
  look.facts.has_covered_marker = has_file(path, storage::kCoveredMarker);
  look.facts.has_covering_marker = has_file(path, storage::kCoveringMarker);
  if (restored.ok()) look.restored = std::move(restored.value());
  look.facts.is_restored_by_etcd =
      restored.ok() ? Result<bool>(look.restored.has_value()) : restored.error();
  // A start that converts etcd's restore overlooks foreign data, but must heed a user's files.
  if (look.facts.foreign_data.ok() || look.restored) {
    if (Status usable = refuse_user_files(path, look.restored.has_value()); !usable.ok()) {
      look.facts.foreign_data = std::move(usable);
      look.facts.is_restored_by_etcd = false;
      look.restored.reset();
    }
  }
  return look;
}

bool has_all_markers(const DataPaths& paths) {
  return has_file(paths.directory, storage::kInnerMarker) &&
         has_file(paths.directory, storage::kEtcdBlocker) &&
         has_file(paths.directory, storage::kOuterMarker) &&
         (paths.wal_directory.empty() || has_file(paths.wal_directory, kWalMarker));
}

Status mark_data_directory(const std::string& directory) {
  VESPER_TRY(net::create_marker(directory + '/' + storage::kInnerMarker));
  VESPER_TRY(net::create_marker(directory + '/' + storage::kEtcdBlocker));
  return net::create_marker(directory + '/' + storage::kOuterMarker);
}

Status mark_wal_directory(const std::string& wal_directory) {
  return wal_directory.empty() ? Status() : net::create_marker(wal_directory + '/' + kWalMarker);
}

std::int64_t substitute_since(const std::string& directory) {
  const std::string path = directory + '/' + storage::kSubstituteFile;
  std::int64_t since = 0;
  if (std::ifstream(path) >> since && since > 1) return since;
  struct stat note {};
  return ::stat(path.c_str(), &note) == 0 ? note.st_mtime : 0;
}

}  // namespace vesper
