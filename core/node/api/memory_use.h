// Reports what uses a node's memory, and the limits on that use. Sizes are in bytes.
#pragma once

#include <cstdint>

namespace vesper::node {

// Limits on the store's size, measured as the bytes that its records take in a snapshot. The same
// records take more bytes in etcd.
struct SizeLimit {
  static constexpr std::uint64_t kNone = std::uint64_t{1} << 62;

  std::uint64_t keys = kNone;  // writes that would exceed this limit are refused
  std::uint64_t all = kNone;   // for keys and history together; history is compacted to fit
};

// Whether, and for how long, writes have waited for memory that slow readers may be holding.
enum class Shortage : std::uint8_t {
  kNone,
  kBrief,
  kLasting,  // writes have waited so long that even readers that make progress must release memory
};

struct MemoryUse {
  std::uint64_t limit = 0;          // 0: none
  std::uint64_t usable = 0;         // `limit`, lowered for fragmentation and lease timers
  std::uint64_t cluster_limit = 0;  // the lowest `usable` among this node and the voters
  std::uint64_t quota = 0;          // StoreOptions::quota
  SizeLimit disk;
  // The store's limits, derived from the limits above and this node's options.
  std::uint64_t keys_max = 0;
  std::uint64_t history_max = 0;

  std::uint64_t keys = 0;
  std::uint64_t history = 0;
  std::uint64_t compacted = 0;  // compacted history that is not freed yet; readers may need it
  std::uint64_t log = 0;
  std::uint64_t snapshots = 0;
  std::uint64_t backups = 0;  // records that only open backups keep alive
  std::uint64_t reads = 0;    // what the reads in progress have found
  std::uint64_t replies = 0;  // MemoryPressure::pinned
  Shortage shortage = Shortage::kNone;

  std::uint64_t store() const { return keys + history + compacted; }
};

// Facts about the process's memory that the node cannot see itself. The node's owner reports them.
struct MemoryPressure {
  // Replies that clients have not read yet have used up the replies' share of memory.
  bool has_unread_replies = false;
  // Free memory that the allocator can reuse only for objects of the same size class.
  std::uint64_t fragmentation = 0;
  // The memory of records that the store has freed, but that replies keep alive. Only the bytes
  // that exceed the replies' share of memory are counted.
  std::uint64_t pinned = 0;
  // The replies would exceed their share of memory if the store freed all the records that they
  // refer to.
  bool has_long_replies = false;
  bool operator==(const MemoryPressure&) const = default;
};

}  // namespace vesper::node
