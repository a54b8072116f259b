// Decides whether the keys and their history can fit into a node's memory at all. A cluster refuses
// writes long before the store is that large, so this check matters only for data that was written
// under a higher memory limit.
#pragma once

#include <algorithm>
#include <cstdint>
#include <string>

#include "core/base/result.h"

namespace vesper::node {

// Memory reserved for the program and its buffers; at most a quarter of the limit.
inline constexpr std::uint64_t kBesideStoreBytes = std::uint64_t{64} << 20;

// The most memory that the store may take under `memory_limit`. A limit of 0 means unlimited.
constexpr std::uint64_t store_room(std::uint64_t memory_limit) {
  if (memory_limit == 0) return UINT64_MAX;
  return (memory_limit - std::min(kBesideStoreBytes, memory_limit / 4)) / 4 * 3;
}

// Lower and upper bounds for the memory that the keys and their history need.
struct StoreNeed {
  std::uint64_t least = 0;
  std::uint64_t most = 0;
};

inline Error does_not_fit(const std::string& what, StoreNeed need, std::uint64_t memory_limit) {
  constexpr std::uint64_t kMib = 1024 * 1024;
  const auto limit_for = [](std::uint64_t store) {
    std::uint64_t mib = store / kMib + 1;
    while (store_room(mib * kMib) < store) ++mib;
    return std::to_string(mib) + " MiB";
  };
  std::string needed = "at least " + limit_for(need.least);
  if (limit_for(need.most) != limit_for(need.least))
    needed += " and at most " + limit_for(need.most);
  return {
      ErrorCode::kLimit,
      what + " does not fit into memory: the node needs " + needed + ", and its limit is " +
          std::to_string(memory_limit / kMib) +
          " MiB. Its data is intact. Give it more memory, and raise --memory-limit if that is set"};
}

}  // namespace vesper::node
