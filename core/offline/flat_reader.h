// Reads a snapshot as a FlatState, item by item and in bounded memory. It does no I/O.
//
// A first pass finds the head and the sizes. Then come the records. Those from before the compacted
// revision are stored by key, so each further pass over them selects the next ones by revision, as
// many as fit into memory. The history is in order already. Leases are selected in the same way.
#pragma once

#include <map>
#include <variant>

#include "core/offline/flat_state.h"

namespace vesper::node {

class FlatReader {
 public:
  // `memory`: for selected records; it keeps at least one. Requires: the format is 2 or later.
  FlatReader(std::uint64_t file_bytes, std::uint64_t memory)
      : at_{storage::SnapshotDecoder(file_bytes)}, memory_max_(memory) {}

  struct NeedsBlocks {
    std::uint64_t offset = 0;
  };
  struct HasHead {};  // from now on, head() and size() are known
  struct End {};
  using Item = std::variant<NeedsBlocks, HasHead, kv::Record, kv::Lease, End>;

  // Its work is bounded by what was fed last. Errors: kCorruption.
  Result<Item> next();
  // After NeedsBlocks. Errors: as SnapshotDecoder.
  Status feed(ByteView blocks) { return at_.decoder.feed(blocks); }

  const StateHead& head() const { return head_; }
  const StateSize& size() const { return size_; }

 private:
  enum class Step : std::uint8_t {
    kSessions,
    kCountKeys,
    kCountLeases,
    kUsers,
    kSelectKeys,
    kHistory,
    kSelectLeases,
    kEnd,
  };
  // A place in the file. A copy is a bookmark.
  struct Position {
    storage::SnapshotDecoder decoder;
    std::uint64_t left = 0;  // bytes of records in this table
  };
  // The revision or the lease's id; then the place in the table.
  using Rank = std::pair<std::uint64_t, std::uint64_t>;

  // These return false if they need more blocks.
  Result<bool> advance();
  bool read_sessions();
  bool count();
  Result<bool> read_users();
  Result<bool> select();

  std::optional<kv::Record::Outline> peek() const;
  void pass(std::size_t bytes);
  void open_table(std::size_t skipped);
  Result<kv::Record> decode() const;
  void keep(Rank rank, kv::Record record);
  Error damage(const std::string& what) const;

  Step step_ = Step::kSessions;
  Position at_;
  std::optional<Position> keys_;  // where the tables begin
  std::optional<Position> leases_;
  StateHead head_;
  StateSize size_;

  const std::uint64_t memory_max_;
  std::map<Rank, kv::Record> selected_;
  std::uint64_t memory_ = 0;
  // A pass selects from `lowest_` on. What did not fit begins at `deferred_`.
  Rank lowest_;
  std::optional<Rank> deferred_;
  bool is_pass_over_ = false;
};

}  // namespace vesper::node
