// Finds how much memory the process may use.
#pragma once

#include <cstdint>
#include <string>

namespace vesper {

struct ProcessLimit {
  std::uint64_t bytes = 0;
  std::string source;       // for people
  std::uint64_t files = 0;  // set aside for a data directory in memory, and not among `bytes`
};

// The smaller of ulimit -d and -v; vast without them.
ProcessLimit address_limit();
// The smallest of address_limit(), the cgroup's limit and the machine's memory. Files on tmpfs
// count for the cgroup and the machine, so a data directory there gets up to half of their memory,
// or what `wanted` bytes for the process leave. `wanted` is ignored if it leaves no room for files.
ProcessLimit system_memory_limit(const std::string& data_directory = "", std::uint64_t wanted = 0);
inline constexpr std::uint64_t kLeastMemory = std::uint64_t{64} << 20;  // of a node

}  // namespace vesper
