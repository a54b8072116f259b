#include "core/raft/log.h"

#include <algorithm>

namespace vesper::raft {

Log::Log(LogPosition base, std::vector<Entry> entries) : base_(base), evicted_(base.index) {
  for (Entry& entry : entries) append(std::move(entry));
}

void Log::append(Entry entry) {
  VESPER_CHECK(entry.index() == last_index().next());
  VESPER_CHECK(entry.term() >= last().term);
  if (term_starts_.empty() || term_starts_.back().term < entry.term()) {
    term_starts_.push_back({entry.term(), entry.index()});
  }
  if (entry.kind() == EntryKind::kConfiguration) configurations_.push_back(entry);
  memory_ += entry.memory();
  entries_.push_back(std::move(entry));
}

void Log::truncate_from(Index from) {
  VESPER_CHECK(from > base_.index && from <= last_index());
  for (; !entries_.empty() && last_index() >= from; entries_.pop_back()) {
    memory_ -= entries_.back().memory();
  }
  evicted_ = std::min(evicted_, from.previous());
  loaded_.clear();
  std::erase_if(configurations_, [from](const Entry& each) { return each.index() >= from; });
  while (!term_starts_.empty() && term_starts_.back().first >= from) term_starts_.pop_back();
}

void Log::compact(Index to) {
  VESPER_CHECK(to >= base_.index && to <= last_index());
  const LogPosition base = position_at(to);
  evict(to, 0);
  std::erase_if(configurations_, [to](const Entry& each) { return each.index() <= to; });
  base_ = base;
  // The first remaining entry is now the start of its term.
  const auto after = std::find_if(term_starts_.begin(), term_starts_.end(),
                                  [&](const TermStart& start) { return start.first > to; });
  const bool begins_within =
      to == last_index() || (after != term_starts_.end() && after->first == first_index());
  term_starts_.erase(term_starts_.begin(), begins_within ? after : std::prev(after));
  if (!begins_within) term_starts_.front().first = first_index();
}

void Log::reset(LogPosition base) {
  *this = Log(base, {});
}

void Log::set_base(LogPosition base) {
  compact(base.index);
  base_ = base;
}

void Log::evict(Index to, std::uint64_t memory_max) {
  for (; evicted_ < to && memory_ > memory_max; entries_.pop_front()) {
    memory_ -= entries_.front().memory();
    evicted_ = evicted_.next();
  }
}

Term Log::evicted_term(Index index) const {
  if (index == base_.index) return base_.term;
  const auto has_begun = [index](const TermStart& start) { return start.first <= index; };
  return std::prev(std::partition_point(term_starts_.begin(), term_starts_.end(), has_begun))->term;
}

// An entry with the same index and term is the same entry (paper figure 3, Log Matching).
void Log::load(std::vector<Entry> run) {
  // These may be of a log that a snapshot has replaced.
  std::erase_if(run, [this](const Entry& each) { return each.index() <= base_.index; });
  const auto is_here = [this](const Entry& each) { return contains(each.position()); };
  run.erase(std::find_if_not(run.begin(), run.end(), is_here), run.end());
  if (run.empty()) return;
  Run& added = loaded_.emplace_back(Run{std::move(run)});
  for (const Entry& entry : added.entries) added.memory += entry.memory();
}

const Entry* Log::loaded(Index index) const {
  VESPER_CHECK(index > base_.index);
  for (const Run& run : loaded_) {
    if (run.has(index)) return &run.entries[index.value() - run.entries.front().index().value()];
  }
  return nullptr;
}

void Log::unload_except(const std::vector<Index>& needed) {
  std::erase_if(loaded_, [&](const Run& run) {
    return std::none_of(needed.begin(), needed.end(), [&](Index each) { return run.has(each); });
  });
}

std::uint64_t Log::memory() const {
  std::uint64_t sum = memory_;
  for (const Run& run : loaded_) sum += run.memory;
  return sum;
}

LogPosition Log::find_hint(LogPosition at_most) const {
  const Index candidate = std::min(at_most.index, last_index());
  if (candidate < base_.index) return at_most;
  if (term_at(candidate) <= at_most.term) return position_at(candidate);

  // The first term that is too high begins at or before `candidate`; the entry before it is the
  // answer.
  const auto too_high =
      std::upper_bound(term_starts_.begin(), term_starts_.end(), at_most.term,
                       [](Term term, const TermStart& start) { return term < start.term; });
  const bool is_base = candidate == base_.index || base_.term > at_most.term;
  VESPER_CHECK(is_base || (too_high != term_starts_.end() && too_high->first <= candidate));
  if (!is_base) return position_at(too_high->first.previous());
  const Index below = base_.index.previous();
  return below == Index(0) ? LogPosition{} : LogPosition{at_most.term, below};
}

}  // namespace vesper::raft
