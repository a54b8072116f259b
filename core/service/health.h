// What a member says about itself, for calls, probes and metrics alike.
#pragma once

#include "core/service/environment.h"

namespace vesper::service {

// Those raised by hand, and the member's own, which last exactly as long as their cause. Sorted.
std::vector<kv::Alarm> alarms_of(const Replica& replica);

// Counted as the lowest limit counts them: etcd's quota in stored bytes, any other in memory.
struct StoreSizes {
  std::uint64_t keys = 0;
  std::uint64_t keys_max = 0;
  std::uint64_t history = 0;
  std::uint64_t database = 0;  // etcd's dbSize: both together; not 0 if there is a store

  // History gives way to keys, so it raises this too. The ratio nears 1 only before writes fail.
  std::uint64_t database_max() const { return keys_max + history; }
};
StoreSizes store_sizes(const Replica& replica);

}  // namespace vesper::service
