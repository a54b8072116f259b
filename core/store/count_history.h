// Records how a key count has changed from revision to revision, so that a node of the KeyTree can
// tell how many keys it had at an earlier revision. Each creation or deletion of a key takes about
// two bytes.
#pragma once

#include <array>
#include <vector>

#include "core/store/record.h"

namespace vesper::kv {

class CountHistory {
 public:
  struct Delta {
    Revision revision = 0;
    std::int64_t keys = 0;  // created minus deleted
    bool operator==(const Delta&) const = default;
  };
  using Deltas = std::vector<Delta>;
  // Sorts by revision, adds up the deltas of each revision, and removes the sums that are 0.
  static void normalize(Deltas& deltas);

  // The sum of the deltas after this revision. Takes logarithmic time.
  std::int64_t sum_after(Revision revision) const;
  // Appends the deltas after `revision` to `out`, in any order.
  void list_after(Revision revision, Deltas& out) const;
  std::size_t blocks() const { return blocks_.size(); }

  void add(Delta delta);
  // Whether add(delta) would have to rewrite existing blocks by calling merge().
  bool rewrites_for(Delta delta) const {
    return delta.revision < end_.revision && late_.keys != 0 && late_.revision != delta.revision;
  }
  // Inserts `deltas`, and rewrites the blocks from the earliest revision in `deltas` on. Requires:
  // `deltas` is normalized.
  void merge(Deltas deltas);
  // May drop the deltas up to this revision. Takes amortized constant time.
  void forget_through(Revision revision);

  void verify() const;

 private:
  // A block has a varint for each creation or deletion of a key. The varint is twice the number of
  // revisions since the previous creation or deletion, plus 1 for a deletion. A block is as large
  // as a cache line.
  struct Block {
    Delta start;  // the last revision before this block, and the sum of all deltas before it
    std::uint8_t size = 0;
    std::array<std::byte, 47> bytes{};

    template <class Visit>
    void for_each(Visit visit, Revision last = INT64_MAX) const;
  };
  // The index of the first block that may have a delta after this revision.
  std::size_t block_for(Revision revision) const;
  void append(Delta delta);

  std::vector<Block> blocks_;
  Delta end_;  // the value of Block::start for a block that would be appended now
  // A sweep (a large range delete that runs in steps, see table.h) deletes keys at a revision that
  // is no longer the newest. Such deletions are summed here, so that the later blocks are not
  // rewritten for each key.
  Delta late_;
};

}  // namespace vesper::kv
