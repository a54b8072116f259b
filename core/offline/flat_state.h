// The replicated state as plain lists, for file formats that keep keys in the order of their
// revisions. A FlatState holds only what a new cluster takes over, so it omits the members and the
// alarms.
#pragma once

#include <vector>

#include "core/snapshot/backup.h"

namespace vesper::node {

struct FlatState {
  StateHead head;
  // By revision: the keys at the compacted revision, and all changes from it on.
  std::vector<kv::Record> records;
  std::vector<kv::Lease> leases;  // by id, as unsigned numbers

  StateSize size() const;
};

// The result shares the records. Requires: machine.is_settled().
FlatState flatten(const kv::StateMachine& machine, const storage::SnapshotHeader& source);

// The reverse, at the newest cluster version. It drops records that the compaction should have
// removed. Each record is freed when it is copied. Errors: kInvalid.
Result<kv::StateMachine> unflatten(FlatState state, const std::function<void()>& on_record = {});

}  // namespace vesper::node
