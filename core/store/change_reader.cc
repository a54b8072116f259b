#include "core/store/change_reader.h"

#include "core/base/limits.h"

namespace vesper::kv {

namespace {

// A revision with more is not walked if the reader has fewer keys than it has changes.
constexpr std::size_t kFewChanges = 4;

// Among changes in any order: one of the earliest revision, and how many that revision has.
struct EarliestChange {
  Revision from;
  Revision revision;
  std::size_t count = 0;
  Change change;

  // False: it is later.
  bool offer(Change other) {
    if (other.revision() > revision) return false;
    if (other.revision() < from) return true;
    count = other.revision() == revision ? count + 1 : 1;
    revision = other.revision();
    change = std::move(other);
    return true;
  }
  void offer(const Versions& key) {
    if (key.last().revision() < from) return;
    const auto older = key.older();
    const auto is_before = [this](const Record& each) { return each.revision() < from; };
    if (!older.empty() && !is_before(older.back())) {
      auto each = std::partition_point(older.begin(), older.end(), is_before);
      while (each != older.end() && offer(Change{*each})) ++each;
    }
    if (key.last().deleted_at != 0) offer(Change{key.newest()});
    offer(key.last());
  }
};

// A large revision is usually one delete or the end of one lease, and then it is in the order of
// its keys. Returns where the `count` changes of the keys begin. Nullopt: the guess is wrong.
std::optional<std::size_t> guess_place(const Table& table, Revision revision, KeyRange keys,
                                       std::size_t count) {
  const auto& changes = table.changes();
  const std::size_t end = table.first_change(revision + 1);
  std::size_t first = table.first_change(revision);
  for (std::size_t last = end; first < last;) {  // std::lower_bound would require the order
    const std::size_t middle = first + (last - first) / 2;
    changes[middle].record.key() < keys.key ? first = middle + 1 : last = middle;
  }
  for (std::size_t at = first; at < first + count; ++at) {
    if (at == end || !Interest{keys}.covers(changes[at])) return std::nullopt;
  }
  return first;
}

}  // namespace

bool ChangeReader::run(const Table& table, const Interest& interest, Work& work) {
  if (passed_ > 0) {
    std::size_t at = table.first_change(next_) + passed_;
    // Growing by doubling would need up to three times the memory.
    if (events_.size() > limits::kWatchEvents)
      events_.reserve(events_.size() + table.first_change(next_ + 1) - at);
    return walk(table, interest, at, work);
  }
  std::size_t at = 0;
  Revision placed = 0;  // `at` is its first change
  while (next_ <= table.listed() && work.is_left()) {
    if (events_.size() >= limits::kWatchEvents || memory_ >= limits::kWatchBytes) break;
    const bool may_jump = interest.keys.end.empty() || misses_ >= patience_;
    if (may_jump && jump(table, interest, work)) continue;
    if (placed != next_) at = table.first_change(next_);
    const auto& changes = table.changes();
    if (at + kFewChanges < changes.size() && changes[at + kFewChanges].revision() == next_) {
      patience_ = std::min<std::size_t>(table.first_change(next_ + 1) - at, limits::kSliceKeys);
      if (jump(table, interest, work)) continue;
      at = table.first_change(next_);
    }
    if (!walk(table, interest, at, work)) return false;
    placed = next_;
  }
  return true;
}

// Passes the changes of one revision, and at least one of them. False: the work is used up.
bool ChangeReader::walk(const Table& table, const Interest& interest, std::size_t& at, Work& work) {
  const auto& changes = table.changes();
  for (; at < changes.size() && changes[at].revision() == next_; ++at, ++passed_, work.spend()) {
    if (!work.is_left() && passed_ > 0) return false;
    misses_ = add(table, interest, changes[at], work) ? 0 : misses_ + 1;
  }
  passed_ = 0;
  ++next_;
  return true;
}

// Goes to the next revision that changes one of the keys. False: walk the next revision, because
// there are too many keys, or because only the list knows the order within that revision.
bool ChangeReader::jump(const Table& table, const Interest& interest, Work& work) {
  if (next_ == table.oldest()) return false;  // a key keeps only its last version of that revision
  EarliestChange earliest{.from = next_, .revision = table.listed()};
  auto place = table.tree().find(interest.keys.key);
  for (std::size_t keys = 0; place.get() && interest.keys.reaches(place.get()->key()); ++keys) {
    if (keys == patience_) {
      patience_ *= 4;
      return false;
    }
    earliest.offer(*place.get());
    place.advance();
    work.spend();
  }
  misses_ = 0;
  next_ = earliest.revision;
  if (earliest.count > 1) {
    const auto first = guess_place(table, next_, interest.keys, earliest.count);
    if (!first) return false;
    for (std::size_t i = 0; i < earliest.count; ++i)
      add(table, interest, table.changes()[*first + i], work);
  }
  if (earliest.count == 1) add(table, interest, earliest.change, work);
  ++next_;
  return true;
}

bool ChangeReader::add(const Table& table, const Interest& interest, const Change& change,
                       Work& work) {
  if (!interest.covers(change)) return false;
  Event& event = events_.emplace_back(Event{change, {}});
  // As in etcd, a new key has none, even if its transaction has deleted an older one.
  if (interest.wants_previous && next_ > std::max(table.oldest(), compacted_) &&
      (change.is_deletion() || change.record.fields().version != 1)) {
    event.previous = table.before(change);
  }
  memory_ += event.memory();
  work.spend_bytes(event.key().size());
  return true;
}

}  // namespace vesper::kv
