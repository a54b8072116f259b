// The watchers that have all changes so far, found by a key that changes. All keys of a range begin
// with the same bytes, its stem; for a prefix that is the prefix itself. So a change looks up one
// start of its key for each length of a stem, however many watchers there are. Watches owns it.
#pragma once

#include <map>
#include <tuple>

#include "core/store/change_reader.h"

namespace vesper::node {

// A Watcher has `interest`, `next` (the first revision that it wants) and a unique `serial`. They
// must not change while it is here.
template <class Watcher>
class WatchIndex {
 public:
  void add(Watcher& watcher) {
    const Place place = place_of(watcher);
    ++lengths_[std::get<0>(place)];
    watchers_.emplace(place, &watcher);
  }
  void remove(const Watcher& watcher) {
    const Place place = place_of(watcher);
    if (--lengths_[std::get<0>(place)] == 0) lengths_.erase(std::get<0>(place));
    watchers_.erase(place);
  }
  // Nullptr: there is none.
  Watcher* first() const { return watchers_.empty() ? nullptr : watchers_.begin()->second; }

  // Appends the watchers that want the change. If many others share a stem with the key, it appends
  // them too, so that the next changes need not pass them again. False: the work is used up. Remove
  // those that were found, and call it again.
  bool find(const kv::Change& change, kv::Work& work, std::vector<Watcher*>& found) const {
    const std::string_view key = change.record.key();
    std::size_t misses = 0;
    work.spend(lengths_.size() / 8);
    for (const auto& [length, count] : lengths_) {
      if (length > std::ssize(key)) break;
      const auto stem = length == kOneKey ? key : key.substr(0, static_cast<std::size_t>(length));
      const Place last{length, stem, change.revision(), UINT64_MAX};
      auto at = watchers_.lower_bound({length, stem, 0, 0});
      for (; at != watchers_.end() && at->first < last; ++at) {
        if (!at->second->interest.covers(change) && ++misses <= kMisses) continue;
        work.spend();
        found.push_back(at->second);
        if (!work.is_left()) return false;
      }
    }
    return true;
  }
  // `idle`: how many watchers the owner has that are not behind.
  void verify(std::size_t idle) const {
    VESPER_CHECK(watchers_.size() == idle);
    std::map<std::ptrdiff_t, std::size_t> lengths;
    for (const auto& [place, watcher] : watchers_) {
      VESPER_CHECK(place == place_of(*watcher));
      ++lengths[std::get<0>(place)];
    }
    VESPER_CHECK(lengths_ == lengths);
  }

 private:
  static constexpr std::ptrdiff_t kOneKey = -1;
  static constexpr std::size_t kMisses = 4;
  static constexpr std::size_t kLongestStem = 128;
  // The length of the stem, the stem, Watcher::next and Watcher::serial.
  using Place = std::tuple<std::ptrdiff_t, std::string_view, kv::Revision, std::uint64_t>;

  static Place place_of(const Watcher& watcher) {
    const auto [key, end] = watcher.interest.keys;
    if (end.empty()) return {kOneKey, key, watcher.next, watcher.serial};
    const std::size_t most =
        end == kv::kNoEnd ? 0 : std::min({key.size(), end.size(), kLongestStem});
    std::size_t length = 0;
    while (length < most && key[length] == end[length]) ++length;
    const bool is_last = length < most && length + 1 == end.size();
    if (is_last && static_cast<char>(key[length] + 1) == end[length]) ++length;
    return {static_cast<std::ptrdiff_t>(length), key.substr(0, length), watcher.next,
            watcher.serial};
  }

  std::map<Place, Watcher*> watchers_;
  std::map<std::ptrdiff_t, std::size_t> lengths_;  // how many watchers have each
};

}  // namespace vesper::node
