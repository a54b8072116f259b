#include "core/storage/disk.h"

namespace vesper::storage {

void append(std::vector<DiskOp> more, std::vector<DiskOp>& ops) {
  for (DiskOp& op : more) ops.push_back(std::move(op));
}

}  // namespace vesper::storage
