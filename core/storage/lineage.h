// The file `lineage` of a member that was restored without the others: the incarnations of the
// initial members, as far as it knows them (core/node/members/lineage.h). It is replaced
// atomically.
#pragma once

#include <vector>

#include "core/storage/identity.h"

namespace vesper::storage {

inline constexpr const char* kLineageFile = "lineage";

// By node id. 0: not known yet.
using Founders = std::vector<Incarnation>;

// The operations that replace the file.
std::vector<DiskOp> write_lineage(ClusterId cluster, const Founders& incarnations);

// Blocking; start-up only. Empty: the cluster has none. Errors: kCorruption, kMismatch, kIo.
Result<Founders> read_lineage(Disk& disk, const Identity& identity);

}  // namespace vesper::storage
