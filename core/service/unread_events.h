// The events that a watcher has been promised, and that its transport has not taken yet. The events
// are kept as a position in the history, and are read from there again. Only a bounded cache keeps
// the newest in memory, so a client that does not read keeps no value alive outside that cache.
#pragma once

#include <functional>
#include <list>
#include <memory>

#include "core/store/change_reader.h"

namespace vesper::service {

class UnreadEvents;

struct EventCache {
  std::uint64_t bytes_max = 0;
  std::uint64_t bytes = 0;         // with their values, which the store usually holds too
  std::list<UnreadEvents*> users;  // oldest first

  void verify() const;
};

class UnreadEvents {
 public:
  // The event after `skipped` others from the reader's position.
  struct Position {
    kv::ChangeReader reader;
    std::size_t skipped = 0;
  };

  // Requires: the events were just read from this table, and are whole revisions. The table's
  // address stays valid for as long as they are read.
  UnreadEvents(const kv::Table& table, std::shared_ptr<const kv::Interest> interest,
               std::span<const kv::Event> events, std::shared_ptr<EventCache> cache);
  ~UnreadEvents() { leave_cache(); }
  UnreadEvents(const UnreadEvents&) = delete;
  UnreadEvents& operator=(const UnreadEvents&) = delete;

  // The first event that is not sent. A copy of it can look ahead.
  Position& next() { return next_; }
  // The transport counts the bytes that it has measured or written. That shows a client's progress
  // within a long message.
  void count_progress(std::uint64_t bytes) { progress_ += bytes; }
  std::uint64_t take_progress() { return std::exchange(progress_, 0); }
  // Compaction has overtaken the client.
  bool is_lost() const;
  // Offers the next events until `take` returns false, and moves past those that it has taken.
  // It does little work, so there may be none. Requires: !is_lost().
  void read(Position& from, const std::function<bool(const kv::Event&)>& take) const;

  void verify() const;

 private:
  friend struct EventCache;

  void leave_cache();

  const kv::Table& table_;
  const std::shared_ptr<const kv::Interest> interest_;
  const std::shared_ptr<EventCache> cache_;
  bool has_previous_ = false;  // an event of the first revision
  const kv::Revision first_;
  Position next_;
  std::vector<kv::Event> cached_;  // all, or none
  std::uint64_t bytes_ = 0;
  std::uint64_t progress_ = 0;
  std::list<UnreadEvents*>::iterator in_cache_;
};

}  // namespace vesper::service
