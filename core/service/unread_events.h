// Tracks the events of a watch reply that the transport has not sent yet. This class keeps only a
// position in the history, and reads the events again when they are needed. A bounded cache holds
// the newest events. So a client that stops reading keeps no value alive outside that cache.
#pragma once

#include <functional>
#include <list>
#include <memory>

#include "core/store/change_reader.h"

namespace vesper::service {

class UnreadEvents;

struct EventCache {
  std::uint64_t bytes_max = 0;
  std::uint64_t bytes = 0;         // includes the values, which the store usually holds too
  std::list<UnreadEvents*> users;  // oldest first

  void verify() const;
};

class UnreadEvents {
 public:
  // Identifies an event: begin at the position of `reader`, and skip `skipped` events.
  struct Position {
    kv::ChangeReader reader;
    std::size_t skipped = 0;
  };

  // Requires: `events` were just read from `table`, and cover whole revisions. `table` must stay at
  // the same address for as long as this object is read.
  UnreadEvents(const kv::Table& table, std::shared_ptr<const kv::Interest> interest,
               std::span<const kv::Event> events, std::shared_ptr<EventCache> cache);
  ~UnreadEvents() { leave_cache(); }
  UnreadEvents(const UnreadEvents&) = delete;
  UnreadEvents& operator=(const UnreadEvents&) = delete;

  // The position of the first unsent event. To look ahead, pass a copy of the position to `read`.
  Position& next() { return next_; }
  // The transport reports the bytes that it has processed, both while it computes a message's
  // length and while it writes the message. The count shows a client's progress within a long
  // message.
  void count_progress(std::uint64_t bytes) { progress_ += bytes; }
  std::uint64_t take_progress() { return std::exchange(progress_, 0); }
  // Whether the unsent events can no longer be read, for example because they were compacted.
  bool is_lost() const;
  // Passes the next events to `take` until it returns false, and advances `from` past the accepted
  // events. One call does only a little work, so it may find no event although more follow.
  // Requires: !is_lost().
  void read(Position& from, const std::function<bool(const kv::Event&)>& take) const;

  void verify() const;

 private:
  friend struct EventCache;

  void leave_cache();

  const kv::Table& table_;
  const std::shared_ptr<const kv::Interest> interest_;
  const std::shared_ptr<EventCache> cache_;
  bool has_previous_ = false;  // an event of the revision first_ has a previous value
  const kv::Revision first_;
  Position next_;
  std::vector<kv::Event> cached_;  // all events, or empty if they are not cached
  std::uint64_t bytes_ = 0;
  std::uint64_t progress_ = 0;
  std::list<UnreadEvents*>::iterator in_cache_;
};

}  // namespace vesper::service
