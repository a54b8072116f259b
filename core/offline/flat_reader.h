// Reads a snapshot as a FlatState, item by item and in bounded memory. It asks its caller for the
// snapshot's blocks, and waits only for its scratch file.
//
// A first pass finds the head and the sizes. The second has the records. Those from before the
// compacted revision are stored by key, so they are sorted by revision. The history is in order
// already. Leases are sorted by id.
#pragma once

#include <variant>

#include "core/offline/external_sort.h"
#include "core/offline/flat_state.h"

namespace vesper::node {

class FlatReader {
 public:
  // `memory`, `scratch`: for an ExternalSort. Requires: the format is 2 or later.
  FlatReader(std::uint64_t file_bytes, std::size_t memory, ScratchFile& scratch)
      : at_{storage::SnapshotDecoder(file_bytes)}, memory_(memory), scratch_(scratch) {}

  struct NeedsBlocks {
    std::uint64_t offset = 0;
  };
  struct HasHead {};  // from now on, head() and size() are known
  struct End {};
  using Item = std::variant<NeedsBlocks, HasHead, kv::Record, kv::Lease, End>;

  // Errors: kCorruption, and those of ExternalSort.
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
    kSortKeys,
    kKeys,
    kHistory,
    kSortLeases,
    kLeases,
    kEnd,
  };
  // A place in the file. A copy is a bookmark.
  struct Position {
    storage::SnapshotDecoder decoder;
    std::uint64_t left = 0;  // bytes of records in this table
  };

  // These return false if they need more blocks.
  Result<bool> advance();
  bool read_sessions();
  bool count();
  Result<bool> read_users();
  Result<bool> sort();

  void begin_sort(Step step, Position table);
  Result<std::optional<ByteView>> take_record();

  std::optional<kv::Record::Outline> peek() const;
  void pass(std::size_t bytes);
  void open_table(std::size_t skipped);
  Error damage(const std::string& what) const;

  Step step_ = Step::kSessions;
  Position at_;
  std::optional<Position> keys_;  // where the tables begin
  std::optional<Position> leases_;
  StateHead head_;
  StateSize size_;

  const std::size_t memory_;
  ScratchFile& scratch_;
  std::optional<ExternalSort> sorted_;
};

}  // namespace vesper::node
