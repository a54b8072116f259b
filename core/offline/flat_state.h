// The replicated state as plain lists, for file formats that keep keys in the order of their
// revisions. It has all that a new cluster needs, so no members and no alarms.
#pragma once

#include <vector>

#include "core/storage/snapshot_format.h"
#include "core/store/state_machine.h"

namespace vesper::node {

// The small parts.
struct StateHead {
  storage::SnapshotHeader source;  // only its cluster, last and log_bytes count
  kv::Revision revision = 1;
  kv::Revision compacted = 0;
  kv::Users users;
  std::vector<std::byte> sessions;  // encoded; may be empty
};

// How large the other parts are.
struct StateSize {
  std::uint64_t records = 0;
  std::uint64_t record_bytes = 0;  // encoded
  std::uint64_t json_records = 0;
  std::uint64_t leases = 0;

  void add_record(std::size_t bytes, kv::Form form) {
    ++records;
    record_bytes += bytes;
    if (form == kv::Form::kJson) ++json_records;
  }
};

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
