// Reads the changes of some keys, in the order in which they were made, in as many turns as it
// needs. It walks the table's list of changes while that is the shorter way. Over the changes of
// other keys it jumps, by the versions of its own. Watches (core/node/driver/watches.h) owns it.
#pragma once

#include "core/store/operation.h"
#include "core/store/table.h"

namespace vesper::kv {

// What a watcher wants to know.
struct Interest {
  KeyRange keys;
  bool wants_previous = false;
  bool skips_puts = false;
  bool skips_deletes = false;

  bool covers(const Change& change) const {
    if (change.is_deletion() ? skips_deletes : skips_puts) return false;
    return change.record.key() >= keys.key && keys.reaches(change.record.key());
  }
};

struct Event {
  Change change;    // so that the events of a large delete make no copy of its keys
  Record previous;  // at the revision before; none if it is not wanted, or is compacted

  std::string_view key() const { return change.record.key(); }
  Revision revision() const { return change.revision(); }
  // Of a deletion: a new tombstone.
  Record record() const { return change.as_record(); }
  std::uint64_t memory() const {
    return (change.deleted_at != 0 ? kRecordOverhead + key().size() : change.record.memory()) +
           (previous ? previous.memory() : 0);
  }
  void prefetch() const {
    change.record.prefetch();
    if (previous) previous.prefetch();
  }
};
// For people.
std::string describe(const std::vector<Event>& events);

class ChangeReader {
 public:
  // Events up to `compacted` have no previous record, even if that is not freed yet.
  explicit ChangeReader(Revision from, Revision compacted = 0)
      : next_(from), compacted_(compacted) {}

  // Reads until it has all listed changes, has enough for one message, or the work is used up.
  // False: it is in the middle of a revision; call it again. Requires: table.oldest() <= next().
  bool run(const Table& table, const Interest& interest, Work& work);
  // It has the events of all revisions before this one.
  Revision next() const { return next_; }
  // How many changes of that revision it has passed.
  std::size_t passed() const { return passed_; }
  std::vector<Event> take_events() {
    memory_ = 0;
    return std::exchange(events_, {});
  }

  void verify() const;

 private:
  bool walk(const Table& table, const Interest& interest, std::size_t& at, Work& work);
  bool jump(const Table& table, const Interest& interest, Work& work);
  bool add(const Table& table, const Interest& interest, const Change& change, Work& work);

  Revision next_;
  Revision compacted_;
  std::size_t passed_ = 0;    // changes of that revision
  std::size_t misses_ = 0;    // changes of other keys in a row
  std::size_t patience_ = 4;  // after so many misses it jumps, if it has no more keys than that
  std::vector<Event> events_;
  std::uint64_t memory_ = 0;  // of the events
};

}  // namespace vesper::kv
