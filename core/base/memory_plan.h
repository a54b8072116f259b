// Divides a node's memory limit into shares for keys, history and buffers
// (apps/manual/operate/size.md). The remaining memory is for the program, its connections, and the
// gaps that the allocator leaves.
#pragma once

#include <algorithm>
#include <cstdint>

namespace vesper {

class MemoryPlan {
 public:
  // `limit` is in bytes; 0 means no limit.
  explicit constexpr MemoryPlan(std::uint64_t limit)
      : fixed_(std::min(kFixed, limit / 4 * 3)), rest_(limit == 0 ? kVast : limit - fixed_) {}
  // A memory limit that has room for `live` bytes of keys.
  static constexpr std::uint64_t limit_for(std::uint64_t live) { return kFixed + 2 * live; }

  constexpr std::uint64_t keys() const { return rest_ / 2; }
  // The history's share when the keys take `live` bytes. On top of its base share, the history may
  // borrow half of the keys' unused share. From the other half, it may borrow up to `deleted`
  // bytes, which is the memory that deleted keys take in the history.
  constexpr std::uint64_t history(std::uint64_t live, std::uint64_t deleted = 0) const {
    const std::uint64_t half = (keys() - std::min(keys(), live)) / 2;
    return rest_ / 12 + half + std::min(half, deleted);
  }
  // The share for history that is compacted, but not freed yet.
  constexpr std::uint64_t compacted() const { return rest_ / 16; }
  // The total share for keys, history and compacted history. If an operator lowers the memory
  // limit, the keys may exceed their share. The total then grows by the excess, so that both kinds
  // of history keep their shares.
  constexpr std::uint64_t store(std::uint64_t live) const {
    return std::max(keys(), live) + history(keys()) + compacted();
  }
  // The size of each of five equal shares: for the Raft log, requests, reply buffers, the records
  // that replies refer to, and streams.
  constexpr std::uint64_t buffers() const { return std::min(kBuffers, fixed_ / 16 + rest_ / 32); }

 private:
  static constexpr std::uint64_t kFixed = std::uint64_t{96} << 20;
  static constexpr std::uint64_t kBuffers = std::uint64_t{256} << 20;
  static constexpr std::uint64_t kVast = std::uint64_t{1} << 60;

  std::uint64_t fixed_;
  std::uint64_t rest_;
};

}  // namespace vesper
