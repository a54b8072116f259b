// Computes a member's alarms and store sizes, for RPCs, health probes and metrics.
#pragma once

#include "core/service/environment.h"

namespace vesper::service {

// The alarms that an operator has raised, and the member's own alarms, which last exactly as long
// as their cause. Sorted.
std::vector<kv::Alarm> alarms_of(const Replica& replica);

// The store's sizes. If etcd's quota is the tightest limit on the store, the sizes are in stored
// bytes, like the quota. Otherwise they are in bytes of memory.
struct StoreSizes {
  std::uint64_t keys = 0;
  std::uint64_t keys_max = 0;
  std::uint64_t history = 0;
  std::uint64_t database = 0;  // etcd's dbSize: keys plus history; never 0 if there is a store

  // The limit that is reported for `database`. It includes the current history, because history is
  // compacted to make room for keys. So `database` nears this limit only when writes are about to
  // fail.
  std::uint64_t database_max() const { return keys_max + history; }
};
StoreSizes store_sizes(const Replica& replica);

}  // namespace vesper::service
