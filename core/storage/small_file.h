// Small files of a data directory that are always replaced as a whole, such as `identity` and
// `doubt`. A crash leaves either the old file or the new one.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "core/storage/disk.h"

namespace vesper::storage {

// The operations that replace the file atomically: write `<name>.tmp`, sync it, rename it, sync the
// directory.
std::vector<DiskOp> replace_file(const std::string& name, std::vector<std::byte> bytes);
inline std::vector<DiskOp> replace_file(const std::string& name, ByteView bytes) {
  return replace_file(name, std::vector<std::byte>(bytes.begin(), bytes.end()));
}
// The operations that remove the file durably.
std::vector<DiskOp> remove_file(const std::string& name);

// Blocking; start-up only. Returns nullopt if the file does not exist. Errors: the disk's.
Result<std::optional<SharedBytes>> read_if_there(Disk& disk, const std::string& name);

// The bytes of a sealed file: u64 magic, u32 format version, the body, and the CRC-32C of these.
std::vector<std::byte> sealed(std::uint64_t magic, ByteView body);
// As read_if_there, for the body. Errors: also kCorruption, kMismatch (another format version).
Result<std::optional<SharedBytes>> read_sealed(Disk& disk, const std::string& name,
                                               std::uint64_t magic);

}  // namespace vesper::storage
