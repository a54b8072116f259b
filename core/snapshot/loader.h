// Loads a snapshot's bytes into a state machine, piece by piece: at start-up from the node's own
// file, and on a follower while the pieces arrive. It verifies everything. The result is valid only
// after `finish` has succeeded.
#pragma once

#include <cstdint>
#include <optional>

#include "core/raft/configuration.h"
#include "core/raft/message.h"
#include "core/storage/snapshot_format.h"
#include "core/store/state_machine.h"

namespace vesper::node {

class SnapshotLoader {
 public:
  // `file_bytes` is the size of the whole snapshot. If it needs more than `memory_max`, it is only
  // verified and measured. One without revisions is always loaded.
  SnapshotLoader(std::uint64_t file_bytes, ClusterId cluster, kv::SessionBounds bounds,
                 std::uint64_t memory_max = UINT64_MAX)
      : decoder_(file_bytes),
        cluster_(cluster),
        bounds_(bounds),
        memory_max_(memory_max),
        machine_(bounds, migration::kOldestFormat) {}

  // Feeds a whole file, and finishes. Blocking. Errors: those of the file; those of `feed` and
  // `finish`, after `name`.
  Status load(const storage::FileSource& file, const std::string& name);
  // Takes the next blocks: whole ones, except for the last. Errors: kCorruption, kMismatch (with
  // the offset). After an error the loader cannot be used any more.
  Status feed(ByteView blocks);
  std::uint64_t fed() const { return decoder_.fed(); }
  bool is_complete() const { return decoder_.is_complete(); }
  // Requires: something was fed.
  const storage::SnapshotHeader& header() const { return decoder_.header(); }
  // Checks that everything in the header was loaded. Errors: kCorruption.
  Status finish() const;
  // The id of the snapshot that was fed. Requires: is_complete().
  raft::SnapshotId id() const;
  // What the keys and their history need. Requires: is_complete().
  std::uint64_t memory() const {
    const kv::Store& store = machine_.store();
    return std::max(store.keys().loaded().memory, store.memory());
  }
  // False: records were left out, because memory() is above the limit.
  bool is_whole() const { return machine_.store().keys().loaded().is_whole; }
  const kv::StateMachine& machine() const { return machine_; }
  kv::StateMachine take_machine() { return std::move(machine_); }
  bool has_configuration() const { return configuration_.has_value(); }
  // The members at the snapshot's end. Requires: has_configuration().
  raft::Configuration take_configuration() { return std::move(*configuration_); }

 private:
  Status load_configuration();
  Status load_sessions();

  storage::SnapshotDecoder decoder_;
  ClusterId cluster_;
  kv::SessionBounds bounds_;
  std::uint64_t memory_max_;
  kv::StateMachine machine_;
  std::optional<raft::Configuration> configuration_;
  bool has_sessions_ = false;
};

}  // namespace vesper::node
