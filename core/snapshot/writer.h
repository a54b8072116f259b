// Turns a state machine and the members into a snapshot's bytes (core/storage/snapshot_format.h).
// Snapshots does this piece by piece, so that its node can continue to work. Programs without a
// running node write everything at once (whole_snapshot).
#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

#include "core/raft/configuration.h"
#include "core/storage/snapshot_format.h"
#include "core/store/state_machine.h"

namespace vesper::node {

// Completes `header` for the machine's present state, and encodes all that precedes the tables.
storage::SnapshotEncoder begin_snapshot(storage::SnapshotHeader& header,
                                        const raft::Configuration& members,
                                        const kv::StateMachine& machine);

class SnapshotWriter {
 public:
  // Begins a capture of the present state, and ends any other capture of this state machine. Of
  // `end`, only cluster, last and log_bytes are used.
  SnapshotWriter(const storage::SnapshotHeader& end, const raft::Configuration& members,
                 kv::StateMachine& machine);

  const storage::SnapshotHeader& header() const { return header_; }
  // Captures at least `bytes` more of the state, or all that is left, and returns the blocks that
  // are now complete. Requires: the same state machine, and !has_all().
  std::vector<std::byte> take_blocks(kv::StateMachine& machine, std::size_t bytes);
  // Whether all blocks were taken.
  bool has_all() const { return has_all_; }
  // Of all blocks taken.
  std::uint32_t checksum() const { return encoder_.checksum(); }

 private:
  storage::SnapshotHeader header_;
  storage::SnapshotEncoder encoder_;
  bool has_all_ = false;
};

// The whole snapshot at once.
SharedBytes whole_snapshot(const storage::SnapshotHeader& end, const raft::Configuration& members,
                           kv::StateMachine& machine);

}  // namespace vesper::node
