#include "core/store/table_image.h"

#include <algorithm>
#include <functional>

namespace vesper::kv {

TableImage::TableImage(const Table& table, Order order)
    : table_(table),
      order_(order),
      compacted_(table.compacted()),
      base_end_(order == Order::kLease ? table.revision() + 1 : compacted_),
      end_(table.freed_changes() + table.changes().size()),
      next_(table.freed_changes() + table.first_change(base_end_)) {
  VESPER_CHECK(table.newest() == table.listed());
}

std::uint64_t TableImage::rank_of(const Record& record) const {
  if (order_ == Order::kSnapshot) return 0;
  return static_cast<std::uint64_t>(order_ == Order::kLease ? record.fields().lease
                                                            : record.revision());
}

const Change& TableImage::change_at(std::uint64_t number) const {
  VESPER_CHECK(number >= table_.freed_changes());
  return table_.changes()[static_cast<std::size_t>(number - table_.freed_changes())];
}

// --- Collecting ---

void TableImage::collect(Work& work) {
  if (!has_base_) collect_run(work);
  for (; counted_ < end_ && work.is_left(); ++counted_, work.spend()) {
    const Change& change = change_at(counted_);
    count(change.is_deletion() ? Form::kTombstone : change.record.form());
  }
}

// Collects the next run: one sorted slice of the base (see table_image.h). Each run is sorted at
// once, while its records are in the CPU cache. take_from_base() merges the runs.
void TableImage::collect_run(Work& work) {
  std::vector<Record> found;
  KeyTree::Place place = table_.resume(passed_);
  for (; place.get() != nullptr && work.is_left(); place.advance()) {
    work.spend();
    if (!work.is_left()) passed_ = place.get()->newest();
    const Record* const record = place.get()->at(compacted_);
    if (record == nullptr || record->revision() >= base_end_) continue;
    count(record->form());
    found.push_back(*record);
  }
  has_base_ = place.get() == nullptr;
  if (has_base_) passed_ = Record();
  if (found.empty()) return;
  std::stable_sort(found.begin(), found.end(),
                   [this](const Record& a, const Record& b) { return rank_of(a) < rank_of(b); });
  runs_.push_back({rank_of(found.front()), runs_.size(), {found.rbegin(), found.rend()}});
  std::push_heap(runs_.begin(), runs_.end(), std::greater());
}

void TableImage::count(Form form) {
  ++records_;
  if (form == Form::kJson) ++json_records_;
}

// --- Reading ---

Record TableImage::take() {
  VESPER_CHECK(is_collected() && !is_read());
  if (!runs_.empty()) return take_from_base();
  if (own_changes_.empty()) return change_at(next_++).as_record();
  const OwnChange own = std::move(own_changes_.front());
  own_changes_.pop_front();
  ++next_;
  kept_memory_ -= own.kept_memory;
  return own.change.as_record();
}

Record TableImage::take_from_base() {
  std::pop_heap(runs_.begin(), runs_.end(), std::greater());
  Run& run = runs_.back();
  Record record = std::move(run.records.back());
  run.records.pop_back();
  if (run.records.empty()) {
    runs_.pop_back();
  } else {
    run.rank = rank_of(run.records.back());
    std::push_heap(runs_.begin(), runs_.end(), std::greater());
  }
  while (!kept_base_.empty() && kept_base_.front().key() == record.key()) {
    std::pop_heap(kept_base_.begin(), kept_base_.end(), is_later());
    kept_base_.pop_back();
    kept_memory_ -= record.memory();
  }
  return record;
}

// --- Following the table's compactions ---

// The next compacted change that follow() must process. Nullptr: there is none, or the image has
// been read completely.
const Change* TableImage::next_compacted() const {
  if (is_read() || followed_ == table_.freed_changes() + table_.changes().size()) return nullptr;
  const Change& change = change_at(followed_);
  return change.revision() <= table_.compacted() ? &change : nullptr;
}

// Before the table frees a record that was deleted at the compacted revision, it copies the key for
// the tombstone. If the image still held the record, a long key would be in memory twice. So
// follow() stops at such a deletion until the reader has taken the tombstone.
bool TableImage::awaits_reader() const {
  const Change* const change = is_collected() ? next_compacted() : nullptr;
  return change != nullptr && change->deleted_at == table_.compacted() &&
         change->record.key().size() > kRecordOverhead && followed_ >= next_;
}

Revision TableImage::oldest_revision() const {
  if (!is_collected()) return compacted_;
  const Change* const change = next_compacted();
  return change == nullptr ? INT64_MAX : std::max(compacted_, change->revision() - 1);
}

bool TableImage::follow(Work& work) {
  if (!is_collected()) return false;
  for (; next_compacted() != nullptr && !awaits_reader(); ++followed_, work.spend()) {
    if (!work.is_left()) return true;
    const Change& change = change_at(followed_);
    if (followed_ < next_) continue;  // already read, and so is the record that it replaced
    if (followed_ < end_) {
      own_changes_.push_back({change, change.is_deletion() ? change.record.memory() : 0});
      kept_memory_ += own_changes_.back().kept_memory;
      if (change.deleted_at != 0 || change.revision() == compacted_) continue;
    }
    if (const Record* replaced = table_.get(change.record.key(), change.revision() - 1))
      keep_if_unread(*replaced);
  }
  return false;
}

void TableImage::keep_if_unread(const Record& replaced) {
  if (replaced.revision() < base_end_) {
    if (runs_.empty() || is_later()(runs_.front().records.back(), replaced)) return;
    kept_base_.push_back(replaced);
    std::push_heap(kept_base_.begin(), kept_base_.end(), is_later());
  } else {
    // The replaced record stays in kept_memory_ until the last change of its revision is read.
    auto own =
        std::ranges::upper_bound(own_changes_, replaced.revision(), {},
                                 [](const OwnChange& each) { return each.change.revision(); });
    if (own == own_changes_.begin() || (--own)->change.revision() != replaced.revision()) return;
    own->kept_memory += replaced.memory();
  }
  kept_memory_ += replaced.memory();
}

}  // namespace vesper::kv
