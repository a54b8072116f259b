// Reports what uses a node's memory, and the limits on that use. Sizes are in bytes.
#pragma once

#include <cstdint>

namespace vesper::node {

// Limits on the store's size, in bytes of records, as a snapshot has them. etcd needs more for
// every record.
struct SizeLimit {
  static constexpr std::uint64_t kNone = std::uint64_t{1} << 62;

  std::uint64_t keys = kNone;  // growth beyond it is refused
  std::uint64_t all = kNone;   // with the history, which is compacted to fit
};

// Whether writes wait for memory that readers may be keeping.
enum class Shortage : std::uint8_t {
  kNone,
  kBrief,
  kLasting,  // writes have waited so long that even steady readers must release memory
};

struct MemoryUse {
  std::uint64_t limit = 0;          // 0: none
  std::uint64_t usable = 0;         // `limit`, lowered for fragmentation and lease timers
  std::uint64_t cluster_limit = 0;  // the least that is usable among this node and the voters
  std::uint64_t quota = 0;          // StoreOptions::quota
  SizeLimit disk;
  // The store's limits, derived from the limits above and this node's options.
  std::uint64_t keys_max = 0;
  std::uint64_t history_max = 0;

  std::uint64_t keys = 0;
  std::uint64_t history = 0;
  std::uint64_t compacted = 0;  // not freed yet: a snapshot, a read or a watcher may need it
  std::uint64_t log = 0;
  std::uint64_t snapshots = 0;
  std::uint64_t backups = 0;  // their lists, and records that the store has freed
  std::uint64_t reads = 0;    // what the reads in progress have found
  std::uint64_t replies = 0;  // MemoryPressure::pinned
  Shortage shortage = Shortage::kNone;

  std::uint64_t store() const { return keys + history + compacted; }
};

// What only the node's owner knows about the memory of their process.
struct MemoryPressure {
  bool has_unread_replies = false;  // unread replies have used up their share
  std::uint64_t fragmentation = 0;  // free, but only for objects of the size of its neighbours
  std::uint64_t pinned = 0;         // freed records that replies keep alive, beyond their share
  bool has_long_replies = false;    // their records would exceed that share if the store freed them
  bool operator==(const MemoryPressure&) const = default;
};

}  // namespace vesper::node
