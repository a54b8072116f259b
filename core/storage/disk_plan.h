// How a node divides its volume (apps/manual/DISK.md): between the newest snapshot, the next one,
// and the WAL. Sizes are in bytes.
#pragma once

#include <algorithm>
#include <cstdint>

#include "core/storage/wal.h"

namespace vesper::storage {

// What is left of `whole`, or 0.
constexpr std::uint64_t left_of(std::uint64_t whole, std::uint64_t taken) {
  return whole - std::min(whole, taken);
}

class DiskPlan {
 public:
  explicit constexpr DiskPlan(const Volume& volume)
      : capacity_(volume.size == 0 ? UINT64_MAX : volume.free + volume.data) {}

  // What the node's files may take: all that other files leave.
  constexpr std::uint64_t capacity() const { return capacity_; }
  // The largest segment.
  constexpr std::uint64_t segment() const { return segment_of(capacity_ / 64); }
  // The largest snapshot. Two of them leave eight segments for the WAL.
  constexpr std::uint64_t snapshot() const { return left_of(capacity_, 8 * segment()) / 2; }
  constexpr WalOptions fitted(WalOptions options) const {
    options.segment_bytes = std::min(options.segment_bytes, segment());
    return options;
  }

  // The nearest valid size. File systems allocate whole pages.
  static constexpr std::uint64_t segment_of(std::uint64_t bytes) {
    return std::max(kSegmentBytesMin, bytes / 4096 * 4096);
  }

 private:
  std::uint64_t capacity_;
};

}  // namespace vesper::storage
