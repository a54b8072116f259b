// Makes logs with the groups of formats 1 and 2 (core/migration/old_groups.h), which the WAL only
// reads.
#pragma once

#include "tests/storage/memory_disk.h"

namespace vesper::testing {

// Returns the group in `framed` in the layout of formats 1 and 2, with equal records.
// Requires: `framed` is a group and its mark.
std::vector<std::byte> as_old_group(ByteView framed, Incarnation incarnation);

// Rewrites each group of the log on `disk` in the old layout.
void make_groups_old(MemoryDisk& disk, Incarnation incarnation);

}  // namespace vesper::testing
