// Finds how much memory the process may use.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

namespace vesper {

struct ProcessLimit {
  std::uint64_t bytes = 0;
  std::string source;  // for people
};

// The smallest limit of this process's cgroup and its ancestors, in version 1 or 2. All paths are
// read below `root`.
std::optional<std::uint64_t> cgroup_memory_limit(const std::string& root = "");
// The smaller of ulimit -d and -v; vast without them.
ProcessLimit address_limit();
// The smallest of those two and the machine's memory.
ProcessLimit system_memory_limit();

}  // namespace vesper
