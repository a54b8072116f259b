#include "sim/remarks/facts.h"

#include <fmt/format.h>

#include <algorithm>

#include "sim/picture/client_words.h"

namespace vesper::sim::remarks {

constexpr std::size_t kQuotedKeyBytes = 200;

std::string Keys::words() const {
  if (end.empty()) return "the key " + quote(key, kQuotedKeyBytes);
  if (end == kv::prefix_end(key)) return "the keys under " + quote(key, kQuotedKeyBytes);
  return fmt::format("the keys from {} {}", quote(key, kQuotedKeyBytes),
                     end == kv::kNoEnd ? "on" : "up to " + quote(end, kQuotedKeyBytes));
}

void LatestChanges::follow(const kv::Table& table) {
  const kv::Revision newest = table.listed();
  if (newest <= revision_) return;
  // If the table has compacted changes that were never seen here, by_key_ may be out of date. So
  // forget everything.
  if (table.oldest() > revision_ + 1) restart(table.oldest() - 1);
  const std::deque<kv::Change>& all = table.changes();
  for (std::size_t place = table.first_change(revision_ + 1);
       place < all.size() && all[place].revision() <= newest; ++place) {
    const kv::Change& change = all[place];
    if (bytes_ > kBytesMax) restart(revision_);
    const auto [found, is_new] = by_key_.try_emplace(std::string(change.record.key()));
    if (is_new) bytes_ += found->first.size() + kv::kRecordOverhead;
    Latest& latest = found->second;
    latest.revision = change.revision();
    latest.is_deletion = change.is_deletion();
    if (!change.record.is_tombstone()) latest.created = change.record.fields().created;
  }
  revision_ = newest;
}

void LatestChanges::restart(kv::Revision revision) {
  by_key_.clear();
  bytes_ = 0;
  revision_ = revision;
}

bool LatestChanges::is_deleted(std::string_view key) const {
  const auto found = by_key_.find(key);
  return found != by_key_.end() && found->second.is_deletion;
}

std::optional<std::string> LatestChanges::missed(const Need& need, kv::Revision before) const {
  if (need.after >= std::min(revision_, before - 1)) return std::nullopt;
  for (auto each = by_key_.lower_bound(need.keys.key);
       each != by_key_.end() && need.keys.view().reaches(each->first); ++each) {
    const auto& [revision, created, is_deletion] = each->second;
    if (revision <= need.after || revision >= before || need.known.contains(revision)) continue;
    // A deletion does not count as missed if the program has never seen the key's creation either.
    if (is_deletion ? need.skips_deletes || created > need.after : need.skips_puts) continue;
    return fmt::format("the {} of {} at revision {}", is_deletion ? "deletion" : "put",
                       quote(each->first, kQuotedKeyBytes), revision);
  }
  return std::nullopt;
}

void Facts::keep(CallRemark remark) {
  const auto is_alike = [&](const CallRemark& each) {
    return each.is_certain == remark.is_certain;
  };
  if (static_cast<std::size_t>(std::ranges::count_if(kept, is_alike)) < kRemarksMax)
    kept.push_back(std::move(remark));
}

void Facts::withdraw(const std::optional<CallRemark>& remark, const std::string& repairer) {
  if (!remark || remark->source.client == repairer) return;
  CallRemark suspicion = *remark;
  suspicion.is_certain = false;
  keep(std::move(suspicion));
}

}  // namespace vesper::sim::remarks
