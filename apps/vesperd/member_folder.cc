#include "apps/vesperd/member_folder.h"

#include <fmt/format.h>

#include "apps/vesperd/foreign_directory.h"
#include "core/storage/notes.h"
#include "net/disk/posix_disk.h"

namespace vesper {

using storage::kInnerMarker;
using storage::kOuterMarker;

Status check_member_folder(const std::filesystem::path& directory) {
  std::error_code error;
  const bool has_inner = std::filesystem::exists(directory / kInnerMarker, error);
  if (error || has_inner == has_files_of_a_node(directory)) return {};
  if (has_inner) {
    return Error{
        ErrorCode::kMismatch,
        fmt::format("{0} has only the folder `member`, but vesper keeps its data beside that "
                    "folder. Put back the whole directory. To start empty, delete {0}/member too",
                    directory.string())};
  }
  if (!std::filesystem::exists(directory / kOuterMarker, error)) return {};
  return Error{
      ErrorCode::kMismatch,
      fmt::format(
          "{0}/member was deleted or replaced, but vesper keeps its data beside that folder. To "
          "start empty, as etcd would, delete all of {0}/*. To keep the data, delete only {0}/{1}",
          directory.string(), kOuterMarker)};
}

bool is_member_folder_marked(const std::filesystem::path& directory) {
  std::error_code ignored;
  return std::filesystem::exists(directory / kInnerMarker, ignored) &&
         std::filesystem::exists(directory / kOuterMarker, ignored);
}

// The inner marker is created first, because check_member_folder() accepts a missing outer marker.
// So a crash between the two steps is harmless.
Status mark_member_folder(const std::filesystem::path& directory) {
  VESPER_TRY(net::create_marker(directory / kInnerMarker));
  return net::create_marker(directory / kOuterMarker);
}

}  // namespace vesper
