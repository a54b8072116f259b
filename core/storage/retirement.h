// Retires a data directory that its node leaves, so that no later start runs on it by accident. All
// its files move into a new folder inside the directory, which then counts as empty. No data is
// deleted: the folder is a complete data directory, which an operator can inspect or recover from.
//
// The first step renames the identity to `retiring-X`, and the last one to `retired-X/identity`. So
// after a crash, no release takes the rest for a member, and the next start completes the move.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "core/storage/disk.h"

namespace vesper::storage {

inline bool is_retired_folder(std::string_view name) {
  return name.starts_with("retired-");
}
bool is_retiring_file(std::string_view name);
// Whether these are the files of a directory whose retirement was interrupted.
bool is_retiring(const std::vector<FileInfo>& files);

struct Retirement {
  std::string folder;       // inside the directory
  std::vector<DiskOp> ops;  // none: the directory belongs to no cluster, so nothing needs to move
};

// Begins a retirement, or completes an interrupted one. Blocks. Errors: the disk's.
Result<Retirement> plan_retirement(Disk& disk);

}  // namespace vesper::storage
