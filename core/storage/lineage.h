// Reads and writes the file `lineage`, which keeps members from two different restores of one
// backup from forming a cluster together (core/node/members/lineage.h). A member has this file if
// it was restored separately from the other members. The file lists the known incarnations (random
// ids of data directories) of the cluster's initial members, and is replaced atomically.
#pragma once

#include <vector>

#include "core/storage/identity.h"

namespace vesper::storage {

inline constexpr const char* kLineageFile = "lineage";

// The incarnation of each initial member, indexed by node id. 0: not known yet.
using Founders = std::vector<Incarnation>;

// The operations that replace the file.
std::vector<DiskOp> write_lineage(ClusterId cluster, const Founders& incarnations);

// Returns an empty list if there is no file for this cluster. Blocking; start-up only. Errors:
// kCorruption, kMismatch, kIo.
Result<Founders> read_lineage(Disk& disk, const Identity& identity);

}  // namespace vesper::storage
