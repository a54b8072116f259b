// Protects a user's file whose name vesper also uses in a data directory (core/FORMATS.md), such as
// an ip list called `addresses`. The file's first bytes tell who has written it. All functions
// block, and change nothing.
#pragma once

#include <filesystem>

#include "core/base/result.h"

namespace vesper {

// Whether a node or a restore may have left this file, perhaps incomplete after a crash.
bool is_file_of_vesper(const std::filesystem::path& file);

// Refuses a directory in which a new store would overwrite or delete a file of the user. A store
// that has run passes, because a file with other content is damaged there, and the node repairs or
// reports such damage. `is_restored_by_etcd`: the node would convert the folder `member`, and then
// delete that folder. Errors: kMismatch, kIo; the message says what to do.
Status refuse_user_files(const std::filesystem::path& directory, bool is_restored_by_etcd);

}  // namespace vesper
