#include "apps/vesperctl/backup/ancestry.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

#include "net/etcd_database/database_reader.h"

namespace vesper::ctl {

bool descends_from(const Ancestry& later, const Ancestry& earlier) {
  const Index end = earlier.last.index;
  if (earlier.cluster == ClusterId() || end > later.last.index ||
      earlier.last.term > later.last.term)
    return false;
  // Null: so many leaders have followed that `later` has forgotten the one at that index.
  const kv::TermStart* const start = kv::start_covering(later.starts, end);
  if (start == nullptr || !start->is_same(earlier.starts.back())) return false;
  return earlier.has_id() || earlier.cluster == later.cluster;
}

bool is_too_old_to_compare(const Ancestry& later, const Ancestry& earlier) {
  return earlier.cluster != ClusterId() && earlier.cluster == later.cluster &&
         earlier.last.term <= later.last.term &&
         kv::start_covering(later.starts, earlier.last.index) == nullptr;
}

std::string last_changed_keys(const kv::StateMachine& machine, kv::Revision revision) {
  constexpr std::size_t kShownKeys = 5;
  const auto& changes = machine.store().keys().changes();
  std::vector<std::string> keys;
  for (auto each = changes.rbegin(); each != changes.rend() && each->revision() > revision;
       ++each) {
    std::string key = net::etcd::database::quoted_name(each->record.key());
    if (std::ranges::count(keys, key) > 0) continue;
    if (keys.size() == kShownKeys) return fmt::format("{} and more", fmt::join(keys, ", "));
    keys.push_back(std::move(key));
  }
  return fmt::format("{}", fmt::join(keys, ", "));
}

std::string describe_entries_after(const kv::CommonEnd& common, Index last, kv::Revision revision) {
  if (common.index == Index() || common.index >= last)
    return fmt::format("entries up to {}", last.value());
  std::string text = fmt::format("entries {} to {}", common.index.value() + 1, last.value());
  if (common.revision == 0 || revision == 0) return text;
  if (revision <= common.revision) return text + " (no change of a key)";
  return fmt::format("{} (revisions {} to {})", text, common.revision + 1, revision);
}

}  // namespace vesper::ctl
