// Maps the index of a Raft entry to its place in the WAL's files. The WAL writes records in batches
// ("groups"). WalIndex keeps one extent (a range of a file) for many groups, so that the index
// stays small however many entries there are. Wal owns the WalIndex, and adds each group once the
// group is durable.
#pragma once

#include <deque>

#include "core/base/types.h"
#include "core/storage/disk.h"

namespace vesper::storage {

class WalIndex {
 public:
  // Consecutive groups of one segment. They contain the newest copy of each entry from `first`
  // until the next extent's `first`. They may also contain entries that were later truncated.
  struct Extent {
    std::uint64_t segment = 0;
    FileRange range;
    Index first;                    // the extent's lowest entry; 0: it has none
    std::uint64_t entry_bytes = 0;  // the total size of the extent's entry records

    void note(Index entry, std::size_t bytes) {
      first = first == Index(0) ? entry : std::min(first, entry);
      entry_bytes += bytes;
    }
  };

  // Adds the log's next group. The group is merged into the last extent if the two together fit
  // into `extent_bytes`.
  void add(const Extent& group, std::size_t extent_bytes) {
    if (group.first == Index(0)) return;
    while (!extents_.empty() && extents_.back().first >= group.first) extents_.pop_back();
    if (extents_.empty() || extents_.back().segment != group.segment ||
        group.range.end() - extents_.back().range.offset > extent_bytes) {
      return extents_.push_back(group);
    }
    Extent& last = extents_.back();
    last.range.size = static_cast<std::size_t>(group.range.end() - last.range.offset);
    last.entry_bytes += group.entry_bytes;
  }
  void remove_segment(std::uint64_t oldest) {
    while (!extents_.empty() && extents_.front().segment <= oldest) extents_.pop_front();
  }

  // Requires: the entry is in the log, and durable.
  const Extent& find(Index entry) const {
    const auto next = after(entry);
    VESPER_CHECK(next != extents_.begin());
    return *std::prev(next);
  }
  // Goes back from `last` by whole extents, and returns the lowest index such that the entries in
  // (index, last] take at most `bytes`.
  Index reach_back(Index last, std::uint64_t bytes) const {
    for (auto each = after(last); each != extents_.begin();) {
      if ((--each)->entry_bytes > bytes) return last;
      bytes -= each->entry_bytes;
      last = each->first.previous();
    }
    return Index(0);
  }

  // Checks the extents against a WAL that has the segments from `oldest` to `current`, where
  // `current` is written up to the offset `end`.
  void verify(std::uint64_t oldest, std::uint64_t current, std::uint64_t end) const;

 private:
  std::deque<Extent>::const_iterator after(Index entry) const {
    return std::partition_point(extents_.begin(), extents_.end(),
                                [entry](const Extent& each) { return each.first <= entry; });
  }

  std::deque<Extent> extents_;  // sorted by `first`, which is also their order in the WAL
};

}  // namespace vesper::storage
