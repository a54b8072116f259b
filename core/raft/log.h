// Raft's log, with the rules for comparing logs (paper figure 2 and section 5.3). It has the
// entries after `base`. Entries up to the base are in a snapshot (paper section 7), so they are
// committed and every correct leader has them. Raft owns the log.
//
// Only the newest entries are in memory. The others are **evicted**: they are on disk, and the log
// knows their terms, at no cost for each entry. They can be **loaded** again for a while.
#pragma once

#include <deque>
#include <vector>

#include "core/raft/entry.h"

namespace vesper::raft {

class Log {
 public:
  Log() = default;
  // Requires: indexes start at 1 without gaps; terms never decrease.
  explicit Log(std::vector<Entry> entries) : Log(LogPosition(), std::move(entries)) {}
  // Requires: the same, but the entries follow `base`.
  Log(LogPosition base, std::vector<Entry> entries);

  // The last position that was removed because a snapshot covers it; {0, 0}: none.
  LogPosition base() const { return base_; }
  Index first_index() const { return base_.index.next(); }
  Index last_index() const { return evicted_.plus(entries_.size()); }
  // The base if there are no entries.
  LogPosition last() const { return position_at(last_index()); }
  // Whether this log has an entry at exactly this position; {0, 0} is in every log. Positions below
  // the base count as present, because they were committed.
  bool contains(LogPosition position) const {
    if (position.index > last_index()) return false;
    if (position.index < base_.index) return true;
    return term_at(position.index) == position.term;
  }
  // Requires: base().index <= index <= last_index(). Term 0 for index 0.
  Term term_at(Index index) const {
    VESPER_CHECK(index >= base_.index && index <= last_index());
    return index <= evicted_ ? evicted_term(index) : entries_[place_of(index)].term();
  }
  LogPosition position_at(Index index) const { return {term_at(index), index}; }
  // Requires: evicted() < index <= last_index().
  const Entry& at(Index index) const {
    VESPER_CHECK(index > evicted_ && index <= last_index());
    return entries_[place_of(index)];
  }
  // Nullptr: it is evicted and not loaded. Requires: first_index() <= index <= last_index().
  const Entry* find(Index index) const { return index > evicted_ ? &at(index) : loaded(index); }
  // The entries with a configuration, evicted or not.
  const std::vector<Entry>& configurations() const { return configurations_; }

  // Requires: entry.index() is last_index().next(), its term not below the last one's.
  void append(Entry entry);
  // Drops every entry from `from` on. Requires: first_index() <= from <= last_index().
  void truncate_from(Index from);
  // Drops every entry up to `to`, which becomes the base. Requires: base().index <= to <=
  // last_index().
  void compact(Index to);
  // Removes all entries; the log continues after `base`.
  void reset(LogPosition base);
  // Like compact, for a log that did not know the term of its base.
  void set_base(LogPosition base);

  // The last evicted entry; the base if there is none.
  Index evicted() const { return evicted_; }
  // Evicts the oldest entries, at most up to `to`, until the others fit into `memory_max`.
  void evict(Index to, std::uint64_t memory_max);
  // Takes consecutive entries from the disk. Ignores those that the log has dropped since.
  void load(std::vector<Entry> run);
  bool has_loaded() const { return !loaded_.empty(); }
  // Drops each loaded run that has none of these entries.
  void unload_except(const std::vector<Index>& needed);
  // Entry::memory of all that is loaded or not evicted.
  std::uint64_t memory() const;

  // The last position at or below `at_most.index` whose term is at most `at_most.term`: where two
  // logs may still agree (paper section 5.3, "the protocol can be optimized"). {0, 0} if there is
  // none. Terms below the base are unknown, so there the result is only an upper bound.
  LogPosition find_hint(LogPosition at_most) const;

  void verify() const;

 private:
  // Where each term begins. Sorted, because terms never decrease.
  struct TermStart {
    Term term;
    Index first;
  };
  struct Run {
    std::vector<Entry> entries;  // consecutive; not empty
    std::uint64_t memory = 0;
    bool has(Index index) const {
      return entries.front().index() <= index && index <= entries.back().index();
    }
  };
  std::size_t place_of(Index index) const { return index.value() - evicted_.value() - 1; }
  Term evicted_term(Index index) const;
  const Entry* loaded(Index index) const;

  LogPosition base_;
  Index evicted_;
  std::deque<Entry> entries_;           // after evicted_
  std::uint64_t memory_ = 0;            // of entries_
  std::vector<TermStart> term_starts_;  // of all entries after the base
  std::vector<Entry> configurations_;
  std::vector<Run> loaded_;
};

}  // namespace vesper::raft
