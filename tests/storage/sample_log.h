// A log that fills two segments and part of a third, for tests that cut files and flip bits. It
// contains terms, votes, truncations, short and long entries, a group with a single byte in its
// last sector, and an entry with a sector of zeros except for one bit.
#pragma once

#include <string>
#include <vector>

#include "tests/storage/log_history.h"

namespace vesper::testing {

struct SampleGroup {
  std::string file;
  std::uint64_t offset = 0;
  std::uint64_t bytes = 0;  // with its mark
  LogState before;
  LogState after;
  // The disk when this group was the last one, with everything durable.
  MemoryDisk disk;
};

// Whether the sample log has the groups of formats 1 and 2: VESPER_OLD_GROUPS is set.
bool has_old_groups();
std::vector<SampleGroup> sample_log();

}  // namespace vesper::testing
