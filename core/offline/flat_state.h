// The replicated state as plain lists, for file formats that keep keys in the order of their
// revisions. A FlatState holds only what a new cluster takes over, so it omits the members and the
// alarms.
#pragma once

#include <vector>

#include "core/snapshot/backup.h"

namespace vesper::node {

struct FlatState {
  StateHead head;
  // The keys as of the compacted revision, and all changes from that revision on; sorted by
  // revision.
  std::vector<kv::Record> records;
  std::vector<kv::Lease> leases;  // sorted by id, compared as unsigned numbers

  StateSize size() const;
};

// The result shares its records with `machine`. Requires: machine.is_settled().
FlatState flatten(const kv::StateMachine& machine, const storage::SnapshotHeader& source);

// Builds a state machine of the newest cluster version from `state`. Drops records that the
// compaction should have removed, and frees each record once it is copied. Errors: kInvalid.
Result<kv::StateMachine> unflatten(FlatState state, const std::function<void()>& on_record = {});

}  // namespace vesper::node
