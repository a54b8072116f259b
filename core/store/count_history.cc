#include "core/store/count_history.h"

#include <algorithm>
#include <cstdlib>
#include <utility>

namespace vesper::kv {

void CountHistory::normalize(Deltas& deltas) {
  if (!std::ranges::is_sorted(deltas, {}, &Delta::revision))
    std::ranges::sort(deltas, {}, &Delta::revision);
  for (std::size_t i = 1; i < deltas.size(); ++i) {
    if (deltas[i].revision == deltas[i - 1].revision)
      deltas[i].keys += std::exchange(deltas[i - 1].keys, 0);
  }
  std::erase_if(deltas, [](Delta each) { return each.keys == 0; });
}

// --- Reading ---

template <class Visit>
void CountHistory::Block::for_each(Visit visit, Revision last) const {
  Revision revision = start.revision;
  for (ByteReader in(ByteView(bytes).first(size)); in.remaining() > 0;) {
    const std::uint64_t code = in.varint();
    revision += static_cast<Revision>(code / 2);
    if (revision > last) return;
    visit(Delta{revision, code % 2 == 0 ? 1 : -1});
  }
}

std::size_t CountHistory::block_for(Revision revision) const {
  const auto later = std::ranges::partition_point(
      blocks_, [revision](const Block& each) { return each.start.revision <= revision; });
  return later == blocks_.begin() ? 0 : static_cast<std::size_t>(later - blocks_.begin()) - 1;
}

std::int64_t CountHistory::sum_after(Revision revision) const {
  std::int64_t sum = late_.revision > revision ? late_.keys : 0;
  if (blocks_.empty()) return sum;
  const Block& block = blocks_[block_for(revision)];
  sum += end_.keys - block.start.keys;
  block.for_each([&](Delta each) { sum -= each.keys; }, revision);
  return sum;
}

void CountHistory::list_after(Revision revision, Deltas& out) const {
  const auto offer = [&](Delta each) {
    if (each.revision > revision) out.push_back(each);
  };
  for (const Block& block : std::span(blocks_).subspan(block_for(revision))) block.for_each(offer);
  offer(late_);
}

// --- Writing ---

void CountHistory::add(Delta delta) {
  if (delta.revision >= end_.revision) return append(delta);
  if (rewrites_for(delta)) merge({std::exchange(late_, {})});
  late_ = {delta.revision, late_.keys + delta.keys};
}

void CountHistory::append(Delta delta) {
  VESPER_CHECK(delta.revision >= end_.revision);
  const bool is_deletion = delta.keys < 0;
  for (std::int64_t left = std::abs(delta.keys); left > 0; --left) {
    const auto distance = static_cast<std::uint64_t>(delta.revision - end_.revision);
    FieldWriter<kVarintBytes> writer;
    writer.varint(2 * distance + (is_deletion ? 1 : 0));
    const ByteView code = writer.view();
    if (blocks_.empty() || blocks_.back().size + code.size() > blocks_.back().bytes.size()) {
      // Grows by a quarter, because the vector's own doubling would waste more memory.
      if (blocks_.size() == blocks_.capacity()) blocks_.reserve(blocks_.size() * 5 / 4 + 1);
      blocks_.push_back({.start = end_});
    }
    Block& block = blocks_.back();
    for (const std::byte each : code) block.bytes[block.size++] = each;
    end_ = {delta.revision, end_.keys + (is_deletion ? -1 : 1)};
  }
}

void CountHistory::merge(Deltas deltas) {
  if (deltas.empty()) return;
  const std::size_t kept = block_for(deltas.front().revision - 1);
  const std::ptrdiff_t added = std::ssize(deltas);
  for (const Block& block : std::span(blocks_).subspan(kept))
    block.for_each([&](Delta each) { deltas.push_back(each); });
  std::ranges::inplace_merge(deltas, deltas.begin() + added, {}, &Delta::revision);
  normalize(deltas);
  end_ = kept == 0 ? Delta() : blocks_[kept].start;
  blocks_.resize(kept);
  for (const Delta each : deltas) append(each);
  if (blocks_.capacity() > blocks_.size() * 3 / 2) blocks_.shrink_to_fit();
}

void CountHistory::forget_through(Revision revision) {
  if (late_.revision <= revision) late_ = {};
  if (end_.revision <= revision) {
    blocks_ = std::vector<Block>();
    end_ = {};
  } else if (blocks_.size() > 1 && blocks_[blocks_.size() / 2].start.revision <= revision) {
    const auto first = blocks_.begin() + static_cast<std::ptrdiff_t>(block_for(revision));
    blocks_ = std::vector(first, blocks_.end());
  }
}

void CountHistory::verify() const {
  Delta reached = blocks_.empty() ? Delta() : blocks_.front().start;
  for (const Block& block : blocks_) {
    VESPER_CHECK(block.size > 0 && block.start == reached);
    block.for_each([&](Delta each) { reached = {each.revision, reached.keys + each.keys}; });
  }
  VESPER_CHECK(reached == end_);
}

}  // namespace vesper::kv
