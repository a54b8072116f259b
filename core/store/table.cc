#include "core/store/table.h"

#include <algorithm>

#include "core/base/limits.h"

namespace vesper::kv {

// Freeing bytes costs less than writing them, and must not fall behind.
constexpr std::uint64_t kFreeingIsFaster = 8;
constexpr std::size_t kCapturedAhead = 8;
// Watchers that lag read their messages in turn, so the cache has room for two messages.
constexpr std::size_t kReplacedSlots = 2048;
static_assert(kReplacedSlots >= 2 * limits::kWatchEvents);

constexpr std::size_t slot_of_replaced(Revision at) {
  return static_cast<std::size_t>(at) % kReplacedSlots;
}

const Record* Table::get(std::string_view key, Revision at) const {
  const Versions* const versions = tree_.find(key).get(key);
  return versions == nullptr ? nullptr : get(*versions, at);
}

Record Table::before(const Change& change) const {
  const std::string_view key = change.record.key();
  const Revision at = change.revision();
  VESPER_CHECK(oldest_ < at);
  replaced_.resize(kReplacedSlots);
  Replaced& slot = replaced_[slot_of_replaced(at)];
  if (slot.at != at || slot.record.key() != key) {
    const Record* const found = get(key, at - 1);
    if (found == nullptr) return {};
    slot = {at, *found};
  }
  return slot.record;
}

Table::Ranks Table::ranks_of(KeyRange keys, Revision at, Work& work) const {
  const std::int64_t from = tree_.live_before(keys.key, at, work);
  const std::int64_t to =
      keys.end == kNoEnd ? tree_.live(at, work) : tree_.live_before(keys.end, at, work);
  return {from, std::max(from, to)};
}

// The keys that are deleted at this revision, but that the tree still counts.
Table::Ranks Table::unswept_among(Ranks all, Revision at, Work& work) const {
  if (!sees_sweep(at)) return {};
  const auto [from, to] = ranks_of({sweep_->key, sweep_->end}, at, work);
  return {std::clamp(from, all.from, all.to), std::clamp(to, all.from, all.to)};
}

std::int64_t Table::count(KeyRange keys) const {
  Work work = Work::unlimited();
  return count(keys, kLatest, work);
}

std::int64_t Table::count(KeyRange keys, Revision at, Work& work) const {
  const Ranks all = ranks_of(keys, at, work);
  return all.size() - unswept_among(all, at, work).size();
}

const Versions& Table::nth_key(KeyRange keys, std::int64_t rank, Revision at, Work& work) const {
  const Ranks all = ranks_of(keys, at, work);
  const Ranks unswept = unswept_among(all, at, work);
  rank += all.from;
  return *tree_.nth_live(rank < unswept.from ? rank : rank + unswept.size(), at, work).get();
}

KeyTree::Place Table::skip_deleted(KeyTree::Place place, Revision at, Work& work) const {
  place = tree_.next_live(place, at, work);
  if (!sees_sweep(at) || place.get() == nullptr || !is_swept(place.get()->key())) return place;
  return sweep_->end == kNoEnd ? tree_.end() : tree_.next_live(tree_.find(sweep_->end), at, work);
}

KeyTree::Place Table::resume(const Record& passed, std::string_view start) const {
  KeyTree::Place place = tree_.find(passed ? passed.key() : start);
  if (passed && place.get(passed.key()) != nullptr) place.advance();
  return place;
}

std::size_t Table::first_change(Revision from) const {
  const auto is_before = [from](const Change& each) { return each.revision() < from; };
  std::ptrdiff_t back = 4;
  while (back < std::ssize(changes_) && !is_before(*(changes_.end() - back))) back *= 8;
  const auto start = changes_.end() - std::min(back, std::ssize(changes_));
  return static_cast<std::size_t>(std::partition_point(start, changes_.end(), is_before) -
                                  changes_.begin());
}

// --- Changes ---

void Table::add(KeyTree::Place place, Record record) {
  VESPER_CHECK(record.revision() == revision_ + 1);
  newest_ = record.revision();
  list({record});
  insert(place, std::move(record));
}

void Table::erase(KeyTree::Place place) {
  newest_ = revision_ + 1;
  erase(place, newest_);
}

void Table::erase(KeyTree::Place place, Revision at) {
  const Record& record = place.get()->newest();
  while (!peaks_.empty() && peaks_.back().memory <= live_memory_) peaks_.pop_back();
  if (peaks_.empty() || peaks_.back().revision < at) peaks_.push_back({at, live_memory_});
  list({record, at});
  retire(record, at);
  const Weight tombstone = Record::weight_of_tombstone(record.key(), at);
  added_.add(tombstone);
  doom(tombstone, at + 1);
  tree_.mark_deleted(place, at);
}

void Table::list(Change change) {
  if (!sweep_ || change.revision() == sweep_->revision)
    return changes_.push_back(std::move(change));
  VESPER_CHECK(!is_swept(change.record.key()));
  sweep_->later_memory += change.record.memory();
  sweep_->later_changes.push_back(std::move(change));
}

void Table::insert(KeyTree::Place place, Record record) {
  const Versions* const known = place.get(record.key());
  if (known != nullptr && known->is_live()) retire(known->newest(), record.revision());
  added_.add(record.weight());
  if (record.is_tombstone()) {
    doom(record.weight(), record.revision() + 1);
  } else {
    live_memory_ += record.memory();
  }
  if (known != nullptr) return tree_.add_version(place, std::move(record));
  tree_.insert(place, std::move(record));
}

// The record is replaced or deleted. Like a tombstone, it outlives the compaction of its own
// revision, so that all changes of the compacted revision are known.
void Table::retire(const Record& record, Revision at) {
  live_memory_ -= record.memory();
  doom(record.weight(), std::max(at, record.revision() + 1));
}

// Requires: only the last doom can be later than `at`.
void Table::doom(const Weight& weight, Revision at) {
  if (sweep_ && at > sweep_->revision + 1) {
    sweep_->later_memory += weight.memory;
    return sweep_->later_dooms.push_back({weight, at});
  }
  doomed_.add(weight);
  if (dooms_.empty() || dooms_.back().revision < at) return dooms_.push_back({at, doomed_});
  auto place = --dooms_.end();
  place->sum.add(weight);
  if (place->revision == at) return;
  if (place == dooms_.begin()) {
    place = dooms_.insert(place, {at, dropped_});
  } else if ((--place)->revision < at) {
    place = dooms_.insert(std::next(place), {at, place->sum});
  }
  place->sum.add(weight);
}

void Table::compact(Revision to) {
  VESPER_CHECK(compacted_ <= to && to <= listed());
  compacted_ = to;
  const auto later = std::partition_point(dooms_.begin(), dooms_.end(),
                                          [&](const Doom& each) { return each.revision <= to; });
  if (later != dooms_.begin()) dropped_ = std::prev(later)->sum;
  peaks_.erase(peaks_.begin(), std::ranges::upper_bound(peaks_, to, {}, &Peak::revision));
}

void Table::skip(Revision revisions) {
  newest_ = revision_ += revisions;
  compact(revision_);
  oldest_ = revision_;  // or watchers would walk through the gap
}

void Table::overwrite(KeyValue fields) {
  VESPER_CHECK(changes_.empty() && !capture_);
  if (revision_ == 1) skip(1);
  tree_.forget_before(1);
  fields.created = fields.revision = fields.version = 1;
  const KeyTree::Place place = tree_.find(fields.key);
  if (const Versions* const known = place.get(fields.key)) {
    live_memory_ -= known->newest().memory();
    doomed_.add(known->newest().weight());
    dropped_ = doomed_;
    freed_memory_ = dropped_.memory;
    Record record(fields);
    added_.add(record.weight());
    live_memory_ += record.memory();
    tree_.replace(place, std::move(record));
  } else {
    insert(place, Record(fields));
  }
}

// --- Sweeps ---

void Table::begin_sweep(KeyRange keys, std::int64_t count) {
  VESPER_CHECK(!sweep_ && count > 0);
  newest_ = revision_ + 1;
  sweep_ = Sweep{std::string(keys.key), std::string(keys.end), newest_, count};
}

void Table::end_sweep() {
  Sweep done = *std::exchange(sweep_, std::nullopt);
  for (Change& change : done.later_changes) list(std::move(change));
  for (const auto& [weight, at] : done.later_dooms) doom(weight, at);
}

// --- Memory ---

std::uint64_t Table::deleted_memory() const {
  if (peaks_.empty() || peaks_.front().memory <= live_memory_) return 0;
  const std::uint64_t vacated = peaks_.front().memory - live_memory_;
  return vacated + std::min(vacated, tombstone_memory());
}

Revision Table::compaction_for(std::uint64_t memory) const {
  if (history_memory() <= memory) return compacted_;
  const auto enough = std::partition_point(dooms_.begin(), dooms_.end(), [&](const Doom& each) {
    return doomed_.memory - each.sum.memory > memory;
  });
  return std::min(enough->revision, revision_);
}

std::uint64_t Table::tombstone_memory(Revision at) const {
  const auto next = std::partition_point(dooms_.begin(), dooms_.end(),
                                         [&](const Doom& each) { return each.revision <= at; });
  if (next == dooms_.begin() || next == dooms_.end() || next->revision != at + 1) return 0;
  return next->sum.tombstones - std::prev(next)->sum.tombstones;
}

bool Table::free(Revision kept, Work& work) {
  if (freed_ == compacted_) return false;
  const Revision floor = std::min(kept, capture_ ? capture_->compacted : compacted_);
  oldest_ = std::max(oldest_, floor);
  tree_.forget_before(floor);
  for (; work.is_left(); work.spend()) {
    const Revision done =
        cleared_ < changes_.size() ? std::min(floor, changes_[cleared_].revision() - 1) : floor;
    const bool has_doom = !dooms_.empty() && dooms_.front().revision <= done;
    if (has_doom) {
      freed_memory_ = std::min(dooms_.front().sum.memory, dropped_.memory);
      dooms_.pop_front();
    }
    if (!changes_.empty() && changes_.front().revision() < floor) {
      drop_replaced(changes_.front(), floor, work);
      changes_.pop_front();
      ++first_change_;
      if (cleared_ > 0) --cleared_;
    } else if (cleared_ < changes_.size() && changes_[cleared_].revision() == floor) {
      Change& change = changes_[cleared_++];
      drop_replaced(change, floor, work);
      if (change.deleted_at != 0) change = {tombstone_for(change)};  // lets go of the value
    } else if (!has_doom) {
      freed_ = floor;
      return false;
    }
  }
  return true;
}

void Table::drop_replaced(const Change& change, Revision floor, Work& work) {
  if (!replaced_.empty()) replaced_[slot_of_replaced(change.revision())] = {};
  const KeyTree::Place place = tree_.find(change.record.key());
  const Versions* const versions = place.get(change.record.key());
  if (versions == nullptr) return;
  const Record& oldest = versions->older().empty() ? change.record : versions->older().front();
  work.spend_bytes(oldest.memory() / kFreeingIsFaster);
  const bool is_last = versions->last().revision() == change.revision();
  if (is_last && !versions->is_live() && change.revision() < floor) return tree_.erase(place);
  tree_.drop_versions(place, change.revision());
}

// The tree's, if it has one: a second copy of each key may not fit into memory.
Record Table::tombstone_for(const Change& deletion) const {
  const std::string_view key = deletion.record.key();
  const Versions* const versions = tree_.find(key).get(key);
  const bool has_it = versions != nullptr && versions->newest().is_tombstone() &&
                      versions->newest().revision() == deletion.deleted_at;
  return has_it ? versions->newest() : deletion.as_record();
}

bool Table::discard(Work& work) {
  capture_.reset();
  sweep_.reset();
  compacted_ = newest_ + 1;
  if (free(compacted_, work)) return true;
  for (; work.is_left(); work.spend()) {
    const KeyTree::Place first = tree_.find({});
    if (first.get() == nullptr) return false;
    work.spend_bytes(first.get()->newest().memory() / kFreeingIsFaster);
    tree_.erase(first);
  }
  return true;
}

bool Table::scrub(std::uint64_t keys) {
  if (newest_ == 1) return true;  // empty
  Work work(keys);
  KeyTree::Place place = resume(scrub_.passed);
  for (; place.get() != nullptr && work.is_left(); place.advance(), work.spend()) {
    scrub_.passed = place.get()->newest();
    if (!scrub_.passed.is_sound()) return false;
    work.spend_bytes(scrub_.passed.memory());
  }
  if (place.get() == nullptr) scrub_.passed = Record();
  return scrub_older(Work((keys - work.left()) / 4 + 1));
}

bool Table::scrub_older(Work work) {
  for (KeyTree::Place place = resume(scrub_.older_passed); work.is_left(); work.spend()) {
    if (place.get() == nullptr) {
      scrub_.older_passed = Record();
      break;
    }
    if (const auto older = place.get()->older(); scrub_.older < older.size()) {
      work.spend_bytes(older[scrub_.older].memory());
      if (!older[scrub_.older++].is_sound()) return false;
    } else {
      scrub_.older = 0;
      scrub_.older_passed = place.get()->newest();
      place.advance();
    }
  }
  return true;
}

// --- Snapshots ---

std::vector<std::byte> Table::head_of(Revision revision, Revision compacted, std::uint64_t bytes) {
  std::vector<std::byte> head;
  ByteWriter out(head);
  out.u64(static_cast<std::uint64_t>(revision));
  out.u64(static_cast<std::uint64_t>(compacted));
  out.u64(bytes);
  return head;
}

// 0 for an empty table.
std::uint64_t Table::state_hash() const {
  return added_.hash - dropped_.hash +
         static_cast<std::uint64_t>(revision_ - 1) * 0x9e3779b97f4a7c15ULL +
         static_cast<std::uint64_t>(compacted_) * 0xbf58476d1ce4e5b9ULL;
}

void Table::begin_capture() {
  VESPER_CHECK(newest_ == listed());
  const auto first =
      std::partition_point(changes_.begin(), changes_.end(),
                           [&](const Change& each) { return each.revision() < compacted_; });
  capture_ =
      Capture{.revision = revision_,
              .compacted = compacted_,
              .bytes = capture_bytes() - kHeadBytes,
              .has_keys = compacted_ == 0,
              .change = first_change_ + static_cast<std::uint64_t>(first - changes_.begin())};
}

bool Table::capture_next(std::size_t bytes, std::vector<std::byte>& out) {
  if (!capture_) return false;
  Capture& capture = *capture_;
  ByteWriter writer(out);
  if (!std::exchange(capture.has_head, true))
    writer.bytes(head_of(capture.revision, capture.compacted, capture.bytes));
  Work work(bytes / 64 + 1);  // keys that are newer add no bytes
  for (auto place = resume(capture.passed); !capture.has_keys && place.get(); place.advance()) {
    if (out.size() >= bytes || !work.is_left()) return true;
    work.spend();
    capture.passed = place.get()->newest();
    const Record* const record = place.get()->at(capture.compacted);
    if (record != nullptr && record->revision() < capture.compacted)
      writer.bytes(record->encoded());
  }
  capture.has_keys = true;
  for (; capture.change - first_change_ < changes_.size(); ++capture.change) {
    const auto at = static_cast<std::size_t>(capture.change - first_change_);
    const Change& change = changes_[at];
    if (change.revision() > capture.revision) break;
    if (out.size() >= bytes) return true;
    if (at + kCapturedAhead < changes_.size()) changes_[at + kCapturedAhead].record.prefetch();
    writer.bytes(change.as_record().encoded());
  }
  capture_.reset();
  return false;
}

Result<Record> Table::next_to_load(ByteView& bytes) {
  if (!to_load_) {
    if (bytes.size() < kHeadBytes) return Record();
    ByteReader in(bytes);
    newest_ = revision_ = static_cast<Revision>(in.u64());
    oldest_ = compacted_ = static_cast<Revision>(in.u64());
    to_load_ = in.u64();
    bytes = bytes.subspan(kHeadBytes);
    if (revision_ < 1 || revision_ > INT64_MAX / 2 || compacted_ < 0 || compacted_ > revision_) {
      return Error{ErrorCode::kInvalid, "an impossible revision"};
    }
    tree_.forget_before(compacted_);
  }
  if (is_loaded()) return Record();
  Result<Record> record = Record::decode(bytes);
  if (!record.ok() || !record.value()) return record;
  const std::size_t size = record.value().encoded().size();
  if (size > *to_load_) return Error{ErrorCode::kInvalid, "a record beyond the end of its table"};
  *to_load_ -= size;
  bytes = bytes.subspan(size);
  return record;
}

// Counts a record of a snapshot. False: it is beyond the limit.
bool Table::admit(const Record& record) {
  const bool has_its_past = record.revision() > compacted_;
  if (record.is_tombstone()) {
    // With its past, it shares the key of the record that it deletes.
    if (has_its_past) --loaded_.keys;
    if (!has_its_past) loaded_.memory += record.key().size();
  } else {
    if (!has_its_past || record.fields().version == 1) ++loaded_.keys;
    loaded_.memory += record.memory();
  }
  loaded_.is_whole = loaded_.memory <= load_memory_max_;
  if (!loaded_.is_whole) added_.hash += record.weight().hash;
  return loaded_.is_whole;
}

Table Table::take_records() {
  Table rest;
  rest.newest_ = rest.revision_ = revision_;
  rest.oldest_ = rest.freed_ = rest.compacted_ = compacted_;
  rest.added_.hash = added_.hash - dropped_.hash;
  return std::exchange(*this, std::move(rest));
}

Status Table::load_record(KeyTree::Place place, Record record) {
  const Revision at = record.revision();
  if (at > revision_ || (!changes_.empty() && at < changes_.back().revision())) {
    return Error{ErrorCode::kInvalid, "the changes are not in the order of their revisions"};
  }
  const Versions* const known = place.get(record.key());
  if (at > compacted_ && record.is_tombstone() && known != nullptr && known->is_live()) {
    erase(place, at);  // without a copy of the key
    return {};
  }
  if (at >= compacted_) {
    changes_.push_back({record});
  } else if (place.get() != nullptr || record.is_tombstone()) {
    return Error{ErrorCode::kInvalid, "the keys are not in ascending order, or one is deleted"};
  }
  insert(place, std::move(record));
  return {};
}

}  // namespace vesper::kv
