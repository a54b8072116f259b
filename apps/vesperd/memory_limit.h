// Finds how much memory the process may use.
#pragma once

#include <cstdint>
#include <string>

namespace vesper {

struct ProcessLimit {
  std::uint64_t bytes = 0;
  std::string source;       // what imposes the limit, such as "the cgroup"; used in messages
  std::uint64_t files = 0;  // bytes reserved for a data directory on tmpfs; not included in `bytes`
};

// The smaller of `ulimit -d` and `ulimit -v`. If neither is set, the result is close to UINT64_MAX.
ProcessLimit address_limit();
// The smallest of address_limit(), the cgroup's limit and the machine's memory. Files on tmpfs use
// the memory of the cgroup and the machine, so up to half of that memory is reserved for a data
// directory on tmpfs. If `wanted` is not 0, the process keeps `wanted` bytes instead, and the files
// may take the rest. `wanted` is ignored if it leaves no room for files.
ProcessLimit system_memory_limit(const std::string& data_directory = "", std::uint64_t wanted = 0);
inline constexpr std::uint64_t kLeastMemory = std::uint64_t{64} << 20;  // the minimum for a node

}  // namespace vesper
