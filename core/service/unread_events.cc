#include "core/service/unread_events.h"

namespace vesper::service {

// How many changes one `read` fetches from the history. The number is small, because the events
// that the transport does not take must be fetched again.
constexpr std::uint64_t kRereadChanges = 32;
constexpr std::size_t kPrefetchedEvents = 4;

UnreadEvents::UnreadEvents(const kv::Table& table, std::shared_ptr<const kv::Interest> interest,
                           std::span<const kv::Event> events, std::shared_ptr<EventCache> cache)
    : table_(table),
      interest_(std::move(interest)),
      cache_(std::move(cache)),
      first_(events.front().revision()),
      next_{kv::ChangeReader(first_)} {
  for (const kv::Event& event : events) {
    bytes_ += event.memory();
    has_previous_ |= event.previous && event.revision() == first_;
  }
  if (!has_previous_) next_.reader = kv::ChangeReader(first_, first_);
  if (bytes_ > cache_->bytes_max) return;
  while (cache_->bytes + bytes_ > cache_->bytes_max) cache_->users.front()->leave_cache();
  cached_.reserve(events.size());
  // A delete is cached as a tombstone. Otherwise the cache would keep the deleted value alive
  // without counting its memory.
  for (const kv::Event& event : events) cached_.push_back({{event.record()}, event.previous});
  cache_->bytes += bytes_;
  VESPER_CHECK(cache_->bytes <= cache_->bytes_max);
  in_cache_ = cache_->users.insert(cache_->users.end(), this);
}

void UnreadEvents::leave_cache() {
  if (std::exchange(cached_, {}).empty()) return;
  VESPER_CHECK(bytes_ <= cache_->bytes);
  cache_->bytes -= bytes_;
  cache_->users.erase(in_cache_);
  VESPER_CHECK(!cache_->users.empty() || cache_->bytes == 0);
}

bool UnreadEvents::is_lost() const {
  if (!cached_.empty()) return false;
  // The table has the changes of its oldest revision, but not the values that these changes
  // replaced. An event that had a previous value cannot be sent without that value, because the
  // length of a partly sent message is already fixed.
  const kv::Revision from = next_.reader.next();
  const bool needs_previous = from == first_ ? has_previous_ : interest_->wants_previous;
  const bool is_discarded = table_.changes().empty();  // the store was freed to load a snapshot
  return is_discarded || from < table_.oldest() + (needs_previous ? 1 : 0);
}

void UnreadEvents::read(Position& from, const std::function<bool(const kv::Event&)>& take) const {
  VESPER_CHECK(!is_lost());
  const auto offer = [&](const std::vector<kv::Event>& events) {
    for (; from.skipped < events.size(); ++from.skipped) {
      if (from.skipped + kPrefetchedEvents < events.size())
        events[from.skipped + kPrefetchedEvents].prefetch();
      if (!take(events[from.skipped])) return;
    }
  };
  if (!cached_.empty()) return offer(cached_);
  kv::ChangeReader reader = from.reader;
  kv::Work work(kRereadChanges);
  reader.run(table_, *interest_, work);
  const std::vector<kv::Event> events = reader.take_events();
  offer(events);
  if (from.skipped >= events.size()) from = {std::move(reader), from.skipped - events.size()};
}

}  // namespace vesper::service
