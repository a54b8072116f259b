// Streams a backup: the state at one log entry, read from memory as fast as the client takes it
// (core/store/table_image.h). The backup comes as the blocks of a snapshot, or as records for a
// file format that only an API knows.
#pragma once

#include <optional>
#include <vector>

#include "core/snapshot/writer.h"
#include "core/store/table_image.h"

namespace vesper::node {

// The small parts of a state.
struct StateHead {
  storage::SnapshotHeader source;  // only its cluster, last and log_bytes count
  kv::Revision revision = 1;
  kv::Revision compacted = 0;
  kv::Users users;
  std::vector<std::byte> sessions;  // encoded; may be empty
};
StateHead head_of(const kv::StateMachine& machine, const storage::SnapshotHeader& source);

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

struct BackupPart {
  SharedBytes blocks;
  // The form kRecords uses the following fields instead of `blocks`. Only the first part has a
  // head, and the size of all parts.
  std::optional<StateHead> head;
  StateSize size;
  std::vector<kv::Record> records;  // by revision
  std::vector<kv::Lease> leases;    // after all records; by id, as unsigned numbers

  bool is_last = false;
};

class BackupImage {
 public:
  enum class Form : std::uint8_t { kBlocks, kRecords };
  // `end`, `members`: as for a SnapshotWriter. Requires: machine.can_capture(). The machine is not
  // replaced, and frees only what oldest_revision() allows.
  BackupImage(const storage::SnapshotHeader& end, const raft::Configuration& members,
              const kv::StateMachine& machine, Form form);

  const storage::SnapshotHeader& header() const { return header_; }
  // Returns at most `bytes` of blocks, or records until their size reaches `bytes`. Requires:
  // is_collected(), the last part is not taken, and `bytes` are whole blocks.
  BackupPart take(std::size_t bytes);

  // --- As in TableImage ---
  void collect(kv::Work& work);
  bool is_collected() const { return keys_.is_collected() && leases_.is_collected(); }
  bool follow(kv::Work work) { return leases_.follow(work) || keys_.follow(work); }
  bool awaits_reader() const { return keys_.awaits_reader(); }
  // For Store::free. Nullopt: Store::free must not be called, because it keeps no history of
  // leases.
  std::optional<kv::Revision> oldest_revision() const;
  std::uint64_t kept_memory() const { return keys_.kept_memory() + leases_.kept_memory(); }

  void verify() const;

 private:
  bool is_read() const { return keys_.is_read() && leases_.is_read(); }
  BackupPart take_records(std::size_t bytes);
  BackupPart take_blocks(std::size_t bytes);
  SharedBytes encode(std::size_t bytes);

  const Form form_;
  kv::TableImage keys_;
  kv::TableImage leases_;
  storage::SnapshotHeader header_;
  storage::SnapshotEncoder encoder_;
  // For blocks.
  std::vector<std::byte> before_leases_;
  std::vector<std::byte> after_leases_;
  SharedBytes encoded_;  // and not taken: a value may be larger than a part
  std::uint64_t taken_ = 0;
  // For records.
  std::optional<StateHead> head_;
  const std::uint64_t record_bytes_;
};

}  // namespace vesper::node
