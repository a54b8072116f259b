#include "core/storage/disk.h"

#include "core/storage/snapshot_format.h"
#include "core/storage/wal_format.h"

namespace vesper::storage {

void append(std::vector<DiskOp> more, std::vector<DiskOp>& ops) {
  for (DiskOp& op : more) ops.push_back(std::move(op));
}

std::uint64_t data_bytes(const std::vector<FileInfo>& files) {
  std::uint64_t sum = 0;
  for (const auto& [name, size] : files) {
    if (format::segment_of(name) || format::is_temporary(name) || snapshot_of(name) ||
        name == kSnapshotTemporary || name == kIncomingTemporary) {
      sum += size;
    }
  }
  return sum;
}

}  // namespace vesper::storage
