// When a node makes a snapshot, and how much of the log before it stays. limits.h has the reasons
// for the defaults.
#pragma once

#include <cstdint>

#include "core/base/limits.h"
#include "core/storage/snapshot_format.h"

namespace vesper::node {

struct SnapshotOptions {
  // Requires: both above 0.
  std::uint64_t entries = limits::kSnapshotEntriesDue;
  std::uint64_t bytes = limits::kSnapshotBytesDue;
  std::uint64_t trailing_entries = limits::kTrailingEntries;
  std::uint64_t trailing_bytes = limits::kTrailingBytes;
  // The size of the pieces sent to a follower. Requires: a multiple of
  // storage::kSnapshotBlockBytes, at most limits::kSnapshotChunkBytes.
  std::uint64_t chunk_bytes = limits::kSnapshotChunkBytes;

  // Only the simulator changes the rest. None may be 0.
  // Blocks in one write of a snapshot, and in one read for a client or a reload.
  std::size_t io_blocks = limits::kSnapshotBytesATurn / storage::kSnapshotBlockBytes;
  // A snapshot is synced each time this much was written. Small syncs delay the log's syncs less.
  std::uint64_t sync_bytes = 4 * 1024 * 1024;
  std::size_t slice = limits::kSnapshotSlice;

  std::size_t io_bytes() const { return io_blocks * storage::kSnapshotBlockBytes; }
};

}  // namespace vesper::node
