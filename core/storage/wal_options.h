// The sizes that a WAL (wal.h) is opened with.
#pragma once

#include <algorithm>
#include <cstdint>

#include "core/base/limits.h"
#include "core/storage/disk.h"

namespace vesper::storage {

// The smallest segment size. An entry that does not fit into a segment of the configured size gets
// a larger segment of its own.
inline constexpr std::uint64_t kSegmentBytesMin = 16 * 1024;

struct WalOptions {
  // A multiple of kSectorBytes, at least kSegmentBytesMin.
  std::uint64_t segment_bytes = 64 * 1024 * 1024;
  // The memory for the newest entries. Older ones are read from the disk when they are needed.
  // A node takes at most limits::kLogCacheBytes.
  std::uint64_t cache_bytes = UINT64_MAX;

  // How much is read at a time, unless a group is larger.
  std::size_t read_bytes() const {
    const std::uint64_t sectors =
        std::clamp<std::uint64_t>(cache_bytes / 16 / kSectorBytes, 8, 2048);
    return static_cast<std::size_t>(sectors * kSectorBytes);
  }
};

// For reading a log that may not fit into memory.
inline constexpr WalOptions kBoundedCache{.cache_bytes = limits::kLogCacheBytes};

}  // namespace vesper::storage
