// Checks the invariants that hold between calls to the write-ahead log and its reader. Only the
// simulator and tests check them. A "group" is a batch of WAL records that is written and synced
// together.
#include "core/storage/wal.h"
#include "core/storage/wal_format.h"
#include "core/storage/wal_reader.h"

namespace vesper::storage {

void Wal::verify() const {
  verify_groups();
  verify_segments();
  verify_space();
}

void Wal::verify_groups() const {
  // Each queued group continues the state of the group before it, and the state of the last group
  // includes everything that has been appended.
  const State* state = &submitted_;
  WriteId last;
  for (const Group& group : groups_) {
    VESPER_CHECK(group.state.hard_state.term >= state->hard_state.term);
    VESPER_CHECK(group.state.commits >= state->commits && group.last >= last);
    VESPER_CHECK(group.bytes.size() >= format::kHeadBytes + group.extent.entry_bytes);
    VESPER_CHECK(group.extent.first <= group.last_entry && group.format <= raise_.wanted);
    state = &group.state;
    last = group.last;
  }
  VESPER_CHECK(state->hard_state == appended_.hard_state);
  VESPER_CHECK(state->end == appended_.end && state->commits == appended_.commits);
  VESPER_CHECK(groups_.empty() || last == last_append_);

  VESPER_CHECK(flight_ || (flight_bytes_ == 0 && !raise_.in_flight && !doubt_.is_cutting));
  const bool is_writing_group = flight_bytes_ > 0 || refused_;
  VESPER_CHECK(durable_commits_ <= submitted_.commits);
  VESPER_CHECK(is_writing_group || durable_commits_ == submitted_.commits);
  if (dropping_sequence_ == 0) return;
  // The group that drops entries is not durable yet.
  VESPER_CHECK(dropping_sequence_ + (is_writing_group ? 1 : 0) >= at_.sequence);
  VESPER_CHECK(dropping_sequence_ < at_.sequence + groups_.size());
}

void Wal::verify_segments() const {
  VESPER_CHECK(!spans_.empty() && spans_.back().segment == at_.segment);
  for (std::size_t i = 1; i < spans_.size(); ++i) {
    const Span& before = spans_[i - 1];
    VESPER_CHECK(spans_[i].segment == before.segment + 1 && spans_[i].begin > before.begin);
    VESPER_CHECK(before.has_group || before.segment == format::kFirstSegment);
  }
  // The oldest segment has a group, unless it is the first segment ever. Otherwise recovery could
  // not tell the sequence number at which the log begins.
  VESPER_CHECK(spans_.front().has_group || spans_.front().segment == format::kFirstSegment);
  VESPER_CHECK(at_.offset % kSectorBytes == 0 && at_.offset >= format::kGroupsBegin);
  VESPER_CHECK(at_.offset <= format::groups_end(at_.segment_bytes));
  index_.verify(spans_.front().segment, at_.segment, at_.offset);
}

void Wal::verify_space() const {
  VESPER_CHECK(!next_.is_there || (!next_.is_asked && next_.bytes >= kSegmentBytesMin));
  // If any work waits for disk space, is_full() must be true. The node calls try_again() only while
  // the disk counts as full, and without that call the work would wait for ever.
  VESPER_CHECK(is_full() || (!refused_ && !repair_waits_ && !raise_.is_refused));
  VESPER_CHECK(is_full() || !next_.is_asked || next_ticket_ != 0);
  VESPER_CHECK(!refused_ || flight_bytes_ == 0);
  VESPER_CHECK(!repair_waits_ || repair_);
  VESPER_CHECK(!raise_.waits || raise_.is_refused);
  VESPER_CHECK(!raise_.is_refused || raise_.wanted > identity_.format);
  // The removal of old segments is postponed only while a write or another removal is pending,
  // whose completion will resume it.
  VESPER_CHECK(compact_to_ == Index(0) || dropping_sequence_ != 0 || removal_ticket_ != 0);
}

void WalIndex::verify(std::uint64_t oldest, std::uint64_t current, std::uint64_t end) const {
  Extent before{.segment = oldest};
  for (const Extent& extent : extents_) {
    VESPER_CHECK(extent.first > before.first && extent.segment >= before.segment);
    VESPER_CHECK(extent.segment > before.segment || extent.range.offset >= before.range.end());
    VESPER_CHECK(extent.entry_bytes > 0 && extent.entry_bytes < extent.range.size);
    before = extent;
  }
  VESPER_CHECK(before.segment < current ||
               (before.segment == current && before.range.end() <= end));
}

void WalReader::verify() const {
  for (auto read = reads_.begin(); read != reads_.end(); ++read) {
    const WalIndex::Extent& extent = read->second.extent;
    VESPER_CHECK(extent.first <= read->second.entry.index);
    for (auto earlier = reads_.begin(); earlier != read; ++earlier)
      VESPER_CHECK(earlier->second.extent.first != extent.first);
  }
}

}  // namespace vesper::storage
