#include "apps/vesperctl/undo/plan.h"

#include <algorithm>
#include <map>
#include <ranges>
#include <utility>

#include "apps/vesperctl/commands.h"
#include "apps/vesperctl/import/import_messages.h"

namespace vesper::ctl::undoing {

using namespace importing;

namespace {

bool have_same_value(const kv::Record& a, const kv::Record& b) {
  return a && b ? a.value() == b.value() : !a && !b;
}

// Whether the repair could break a lock. There are two cases. An existing key with a live lease may
// be a lock, and the holder would not notice if the undo took the key away. A missing key named
// NAME/LEASE may be a released lock of etcd's lock recipe. If the undo restored that key, the lock
// would be held again, and no client would release it.
bool may_be_lock(const Repair& repair) {
  if (!repair.found)
    return repair.lease != 0 && repair.key().ends_with(fmt::format("/{:x}", repair.lease));
  const kv::LeaseId holder = repair.found.fields().lease;
  return holder != 0 && holder != repair.lease;
}

}  // namespace

bool Plan::is_as_wanted(const Repair& repair) const {
  if (!have_same_value(repair.wanted, repair.found)) return false;
  return !repair.found || (repair.found.fields().lease == repair.lease &&
                           repair.found.form() == repair.wanted.form());
}

// Requires: the keys are added in ascending order.
Repair& Plan::add(const kv::Record& named, const kv::Record& wanted) {
  return *order_.emplace_back(
      &repairs_.emplace_back(named, wanted, wanted ? wanted.fields().lease : 0));
}

void Plan::drop_restored() {
  std::erase_if(order_, [](const Repair* each) { return each->fate == Fate::kRestored; });
}

Status Plan::take_back(Past& source) {
  std::deque<kv::Event> events;
  const auto read =
      source.read_changes({.keys = keys_.range(), .wants_previous = true}, {until_, until_},
                          [&](const kv::Event& each) { events.push_back(each); });
  if (!read.ok()) return read.error();
  // Check that the previous revision is not compacted. The check comes after reading the events,
  // because an event silently omits a previous value that was compacted in the meantime.
  if (const auto before = source.page({keys_.range().key, {}}, until_ - 1); !before.ok())
    return before.error();
  if (events.empty()) {
    return Error{
        ErrorCode::kInvalid,
        fmt::format("revision {} changed none of the keys; see vesperctl history", until_)};
  }
  if (!std::ranges::is_sorted(events, {}, &kv::Event::key))
    std::ranges::stable_sort(events, {}, &kv::Event::key);
  std::vector<kv::Record> results;  // each key's state right after the revision
  for (; !events.empty(); events.pop_front()) {
    const auto& [change, previous] = events.front();
    // A transaction may change a key twice.
    if (order_.empty() || order_.back()->key() != change.record.key()) {
      add(change.record, previous);
      results.emplace_back();
    }
    results.back() = change.is_deletion() ? kv::Record() : change.record;
  }
  VESPER_TRY(read_current(order_));
  VESPER_TRY(judge(order_));
  // Skip a key whose current value differs from its value right after the undone revision. With a
  // backup as the source, this comparison also detects changes that the cluster has compacted.
  for (const auto& [repair, result] : std::views::zip(order_, results)) {
    if (repair->is_pending() && !have_same_value(result, repair->found))
      repair->fate = Fate::kChanged;
  }
  if (&source != &cluster_) VESPER_TRY(read_deletions(source));
  drop_restored();
  return check_deletions();
}

Status Plan::return_to(Past& source, kv::Revision to) {
  std::deque<kv::Record> old;
  VESPER_TRY(
      source.read_keys(keys_.range(), to, [&](const kv::Record& each) { old.push_back(each); }));
  VESPER_TRY(cluster_.read_keys(keys_.range(), Past::kNewest, [&](const kv::Record& found) {
    for (; !old.empty() && old.front().key() < found.key(); old.pop_front())
      add(old.front(), old.front());
    const bool has_existed = !old.empty() && old.front().key() == found.key();
    Repair& repair = add(found, has_existed ? old.front() : kv::Record());
    repair.found = found;
    if (has_existed) old.pop_front();
    if (!is_as_wanted(repair)) return;
    order_.pop_back();
    repairs_.pop_back();
  }));
  for (; !old.empty(); old.pop_front()) add(old.front(), old.front());
  VESPER_TRY(judge(order_));
  drop_restored();
  return check_deletions();
}

Status Plan::resume(const SavedPlan& saved) {
  order_.clear();
  repairs_.clear();
  checked_ = saved.checked;
  for (const auto& [wanted, fate, has_existed] : saved.keys) {
    Repair& repair = add(wanted, wanted.is_tombstone() ? kv::Record() : wanted);
    repair.has_existed = has_existed;
    // Keep the saved kChanged, because compaction may have removed the evidence of the change.
    if (fate == Fate::kChanged) repair.fate = fate;
  }
  VESPER_TRY(review(order_));
  drop_restored();
  return check_deletions();
}

Status Plan::review(Repairs some) {
  VESPER_TRY(read_current(some));
  return judge(some);
}

// Reads the current state of the keys into Repair::found. Each page starts at the next needed key,
// so most unrelated keys in between are not read.
Status Plan::read_current(Repairs some) {
  const std::string end = std::string(some.back()->key()) + '\0';
  for (auto next = some.begin(); next != some.end();) {
    const Result<Page> page = cluster_.page({(*next)->key(), end}, Past::kNewest);
    if (!page.ok()) return page.error();
    for (const kv::Record& record : page.value().records) {
      for (; next != some.end() && (*next)->key() <= record.key(); ++next)
        (*next)->found = (*next)->key() == record.key() ? record : kv::Record();
    }
    for (; next != some.end() && !page.value().has_more; ++next) (*next)->found = {};
  }
  return {};
}

Status Plan::judge(Repairs some) {
  std::map<kv::LeaseId, std::size_t> places;
  std::vector<std::string> questions;
  for (const Repair* each : some) {
    if (each->lease != 0 && places.try_emplace(each->lease, questions.size()).second)
      questions.push_back(Protobuf().with(kLeaseRequest["ID"], each->lease).text);
  }
  const auto times = cluster_.client().ask_all("/etcdserverpb.Lease/LeaseTimeToLive", questions);
  if (!times.ok()) return times.error();
  for (Repair* each : some) {
    const bool has_ended = each->lease != 0 && field_of(times.value()[places[each->lease]],
                                                        kLeaseResponse["grantedTTL"]) <= 0;
    if (has_ended && drops_ended_leases_) each->lease = 0;
    if (is_as_wanted(*each)) {
      each->fate = Fate::kRestored;
    } else if (each->fate == Fate::kChanged ||
               (each->found ? each->found.revision() > until_ : each->has_existed)) {
      each->fate = Fate::kChanged;
    } else if (has_ended && !drops_ended_leases_) {
      each->fate = Fate::kLeaseEnded;
    } else if (!includes_locks_ && may_be_lock(*each)) {
      each->fate = Fate::kMayBeLock;
    }
    if (each->found) each->has_existed = true;
  }
  return {};
}

Status Plan::check_deletions() {
  return order_.empty() ? Status() : read_deletions(cluster_);
}

Status Plan::read_deletions(Past& past) {
  const auto newest = past.revision(keys_.range());
  if (!newest.ok()) return newest.error();
  const auto note = [this](const kv::Event& deletion) {
    const auto place = std::ranges::lower_bound(order_, deletion.key(), {}, &Repair::key);
    if (place == order_.end() || (*place)->key() != deletion.key() || (*place)->deleted_at != 0)
      return;
    Repair& repair = **place;
    repair.deleted_at = deletion.revision();
    // Only a missing key needs this check. The write to an existing key compares the key's mod
    // revision, and so detects a deletion by itself.
    if (repair.is_pending() && !repair.found) repair.fate = Fate::kChanged;
  };
  for (kv::Revision next = checked_ + 1; next <= newest.value();) {
    const auto oldest = past.read_changes({.keys = keys_.range(), .skips_puts = true},
                                          {next, newest.value()}, note);
    if (!oldest.ok()) return oldest.error();
    if (oldest.value() == 0) break;
    const auto returns = [&](const Repair* each) {
      return each->is_pending() ? !each->found : each->created_at > next;
    };
    if (std::ranges::any_of(order_, returns) && !std::exchange(has_warned_, true)) {
      fail(fmt::format(
          "warning: revisions {} to {} are compacted, so a key that was deleted in them may return",
          next, oldest.value() - 1));
    }
    next = oldest.value();
  }
  checked_ = newest.value();
  return {};
}

}  // namespace vesper::ctl::undoing
