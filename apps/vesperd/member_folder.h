// etcd keeps all its data in DIR/member, so its runbooks delete, copy or swap only that folder. A
// node's files lie beside it. So a node with etcd's flags leaves a marker in that folder and one
// among its files, and does not start if only one of the two is left.
#pragma once

#include <filesystem>

#include "core/base/result.h"

namespace vesper {

inline constexpr const char* kOuterMarker = "has-member-folder";

// Only reads. Errors: kMismatch; it says what to do.
Status check_member_folder(const std::filesystem::path& directory);
// Blocking, if a marker is missing. Errors: kIo.
Status mark_member_folder(const std::filesystem::path& directory);

}  // namespace vesper
