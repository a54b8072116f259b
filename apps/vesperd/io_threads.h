// Chooses the default of --io-threads.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>

namespace vesper {

// I/O threads get at most half of the cores, which leaves the rest to the event loop, the disk's
// threads and the kernel. On one or two cores, an I/O thread would only compete with the event
// loop.
inline std::size_t default_io_threads(std::uint64_t cores, std::uint64_t memory_limit) {
  constexpr std::uint64_t kMost = 8;
  // Allow one thread per 256 MiB of the memory limit. A thread's stack, caches and long messages
  // take about 4 MiB, which none of the node's memory budgets accounts for.
  constexpr std::uint64_t kMemoryEach = std::uint64_t{256} << 20;
  return cores <= 2 ? 0 : std::min({cores / 2, kMost, memory_limit / kMemoryEach});
}

}  // namespace vesper
