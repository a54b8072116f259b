// Detects that an operator has deleted, copied or swapped only DIR/member, as etcd's runbooks do.
// etcd keeps all its data in that folder, but a vesper node keeps its files beside the folder. So a
// node started with etcd's flags creates two marker files: an inner marker in DIR/member, and an
// outer marker in DIR. The node refuses to start if the inner marker exists but the node's files
// are gone. It also refuses if its files and the outer marker exist but the inner marker is gone.
#pragma once

#include <filesystem>

#include "core/base/result.h"

namespace vesper {

// Checks the markers without changing any file. Errors: kMismatch; the message says what to do.
Status check_member_folder(const std::filesystem::path& directory);
bool is_member_folder_marked(const std::filesystem::path& directory);
// Creates any missing marker, with blocking I/O. Errors: kIo.
Status mark_member_folder(const std::filesystem::path& directory);

}  // namespace vesper
