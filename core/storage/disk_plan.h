// Divides a node's disk space between the newest snapshot, the snapshot that is being written, and
// the WAL (apps/manual/operate/size.md). Sizes are in bytes.
#pragma once

#include <algorithm>
#include <cstdint>

#include "core/storage/wal.h"

namespace vesper::storage {

// Returns `whole - taken`, or 0 if that would be negative.
constexpr std::uint64_t left_of(std::uint64_t whole, std::uint64_t taken) {
  return whole - std::min(whole, taken);
}

class DiskPlan {
 public:
  explicit constexpr DiskPlan(const Volume& volume)
      : capacity_(volume.size == 0 ? UINT64_MAX : volume.free + volume.data) {}

  // The space available to the node: the free space plus the size of its own files.
  constexpr std::uint64_t capacity() const { return capacity_; }
  // The maximum size of a WAL segment.
  constexpr std::uint64_t segment() const { return segment_of(capacity_ / 64); }
  // The maximum size of a snapshot. Two such snapshots leave space for eight WAL segments.
  constexpr std::uint64_t snapshot() const { return left_of(capacity_, 8 * segment()) / 2; }
  constexpr WalOptions fitted(WalOptions options) const {
    options.segment_bytes = std::min(options.segment_bytes, segment());
    return options;
  }

  // Rounds `bytes` down to whole file system pages, but not below the minimum size of a segment.
  static constexpr std::uint64_t segment_of(std::uint64_t bytes) {
    return std::max(kSegmentBytesMin, bytes / 4096 * 4096);
  }

 private:
  std::uint64_t capacity_;
};

}  // namespace vesper::storage
