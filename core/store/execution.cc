#include "core/store/execution.h"

#include <algorithm>
#include <compare>
#include <utility>

#include "core/base/limits.h"
#include "core/store/cost.h"
#include "core/store/rights.h"

namespace vesper::kv {

namespace {

std::strong_ordering order_by(Target target, const KeyValue& a, const KeyValue& b) {
  switch (target) {
    case Target::kKey:
      return a.key.compare(b.key) <=> 0;
    case Target::kVersion:
      return a.version <=> b.version;
    case Target::kCreated:
      return a.created <=> b.created;
    case Target::kRevision:
      return a.revision <=> b.revision;
    case Target::kValue:
      return a.value.compare(b.value) <=> 0;
    case Target::kLease:
      return a.lease <=> b.lease;
  }
  VESPER_UNREACHABLE();
}

bool holds(const Compare& compare, const KeyValue& found) {
  const std::int64_t number = compare.number;
  const KeyValue wanted{compare.value, compare.value, Form::kText, number, number, number, number};
  const auto order = order_by(compare.target, found, wanted);
  switch (compare.relation) {
    case Compare::Relation::kEqual:
      return order == 0;
    case Compare::Relation::kGreater:
      return order > 0;
    case Compare::Relation::kLess:
      return order < 0;
    case Compare::Relation::kNotEqual:
      return order != 0;
  }
  VESPER_UNREACHABLE();
}

bool is_within(Revision revision, Range::Bounds bounds) {
  return revision >= bounds.least && (bounds.most == 0 || revision <= bounds.most);
}

// The order of an answer. Each comparison is work.
struct ComesFirst {
  const Range& range;
  Work& work;

  bool operator()(const Record& a, const Record& b) const {
    work.spend();
    work.spend_bytes(range.sort_by == Target::kValue ? a.memory() : a.key().size());
    const auto order = order_by(range.sort_by, a.fields(), b.fields());
    if (order == 0) return a.key() < b.key();
    return range.descending ? order > 0 : order < 0;
  }
};

// Like std::push_heap and std::pop_heap, whose number of comparisons differs between libraries.
// That number decides where a slice ends, so it must be the same everywhere.
void heap_push(std::span<Record> heap, ComesFirst comes_first) {
  for (std::size_t at = heap.size() - 1; at > 0; at = (at - 1) / 2) {
    Record& parent = heap[(at - 1) / 2];
    if (!comes_first(parent, heap[at])) return;
    std::swap(parent, heap[at]);
  }
}

void heap_pop(std::span<Record> heap, ComesFirst comes_first) {
  const std::size_t rest = heap.size() - 1;
  if (rest == 0) return;
  std::swap(heap.front(), heap.back());
  std::size_t at = 0;
  for (std::size_t child = 1; child < rest; at = child, child = 2 * at + 1) {
    if (child + 1 < rest && !comes_first(heap[child + 1], heap[child])) ++child;
    std::swap(heap[at], heap[child]);
  }
  heap_push(heap.first(at + 1), comes_first);
}

// Some work is not in scan_cost: sorting, and passing the deleted keys of an earlier revision.
std::uint64_t work_max(const Table& keys) {
  return 16 * static_cast<std::uint64_t>(keys.size()) + 4 * limits::kTransactionScan;
}

// A put that keeps or names its key's own lease gets a new own lease with the same ttl.
void carry_over_own_lease(Put& put, const Store& store) {
  if ((!put.keeps_lease && put.lease == 0) || !store.has_own_lease({put.key, {}})) return;
  const LeaseId id = store.get(put.key)->fields().lease;
  if (!put.keeps_lease && put.lease != id) return;
  put.ttl = store.lease(id)->seconds;
  put.lease = 0;
  put.keeps_lease = false;
}

}  // namespace

void Execution::begin(Operation operation, const Store& store, std::uint64_t memory_max) {
  began_at_ = store.keys().revision();
  compacted_ = store.keys().compacted();
  memory_max_ = memory_max;
  history_max_.reset();
  scan_left_ = Work::unlimited();
  const auto* all = std::get_if<Transaction>(&operation.what);
  is_transaction_ = all != nullptr && !(all->compares.empty() && all->success.empty());
  unplanned_.clear();
  unplanned_.push_back(std::move(operation));
  is_planned_ = false;
  steps_.clear();
  compare_ = step_ = collected_ = 0;
  scan_ = {};
  has_outcome_ = true;
  failure_.reset();
  outcome_ = {.revision = began_at_};
}

void Execution::check_rights(Caller caller, const Store& store) {
  failure_ = refusal_of(unplanned_.front(), caller, store);
  if (!failure_) failure_ = store.alarms().refusal(unplanned_.front());
}

void Execution::limit_cost(const Store& store, std::uint64_t history_max) {
  history_max_ = history_max;
  const auto* transaction = std::get_if<Transaction>(&unplanned_.front().what);
  if (failure_ || transaction == nullptr) return;
  if (scan_cost(*transaction, store.keys()) > scan_allowance(store.keys()))
    failure_ = Failure::kScansTooMuch;
  scan_left_ = Work(work_max(store.keys()));
}

bool Execution::run(Store& store, Work& work) {
  is_planned_ = is_planned_ || plan(store, work);
  if (!is_planned_) return false;
  if (failure_) return true;
  for (; step_ < steps_.size(); ++step_, work.spend()) {
    if (!work.is_left()) return false;
    const std::uint64_t before = work.left();
    auto part =
        std::visit([&](const auto& each) { return take(each, store, work); }, steps_[step_]);
    scan_left_.spend(before - work.left());
    if (!part) return false;
    if (has_outcome_) outcome_.parts.push_back(std::move(*part));
    scan_ = {};
  }
  if (outcome_.revision > began_at_) store.commit();
  add_counts(store.counts());
  return true;
}

// The store counts its puts itself.
void Execution::add_counts(OperationCounts& counts) const {
  if (is_transaction_) ++counts.transactions;
  for (const Step& step : steps_) {
    if (std::holds_alternative<Range>(step)) ++counts.ranges;
    if (std::holds_alternative<Delete>(step)) ++counts.deletes;
  }
}

// Visits the places of a range that may have a key at this revision, until `visit` returns false.
// False: the work is used up.
template <class Visit>
bool Execution::scan(const Table& keys, const KeyRange& range, Revision at, Work& work,
                     Visit visit) {
  if (scan_.is_over) return true;
  if (!work.is_left()) return false;
  for (auto place = keys.resume(scan_.passed, range.key);; place.advance()) {
    if (!range.end.empty()) place = keys.skip_deleted(place, at, work);
    if (place.get() == nullptr || !range.reaches(place.get()->key())) break;
    if (!visit(place) || range.end.empty()) break;
    work.spend();
    work.spend_bytes(std::min(place.get()->key().size(), range.end.size()));
    if (work.is_left()) continue;
    scan_.passed = place.get()->newest();
    return false;
  }
  scan_.is_over = true;
  return true;
}

// --- The plan ---

bool Execution::plan(const Store& store, Work& work) {
  while (!unplanned_.empty() && !failure_) {
    std::vector<Operation> branch;
    const auto step_of = [&]<class What>(What& what) -> std::optional<Step> {
      if constexpr (std::is_same_v<What, Transaction>) {
        const std::optional<bool> succeeded = decide(what, store.keys(), work);
        if (!succeeded) return std::nullopt;
        branch = std::move(*succeeded ? what.success : what.failure);
        return Decided{*succeeded, branch.size()};
      } else {
        return what;
      }
    };
    std::optional<Step> step = std::visit(step_of, unplanned_.back().what);
    if (!step || must_wait(*step, store.keys())) return false;
    compare_ = 0;
    if (auto* const put = std::get_if<Put>(&*step)) carry_over_own_lease(*put, store);
    failure_ = check(steps_.emplace_back(*step), store);
    unplanned_.pop_back();
    std::move(branch.rbegin(), branch.rend(), std::back_inserter(unplanned_));
  }
  if (!failure_ && history_max_) failure_ = check_copies(store, *history_max_);
  if (failure_) return true;
  const Quota quota =
      store.check_quota(memory_max_, steps_.size(), [&] { return growth_in(store); });
  if (quota == Quota::kExceeded) failure_ = Failure::kNoSpace;
  return quota != Quota::kUndecided;
}

// The nodes sweep at different times, so no result may depend on how far this one is.
bool Execution::must_wait(const Step& step, const Table& keys) {
  if (!keys.is_sweeping()) return false;
  if (const auto* put = std::get_if<Put>(&step)) return put->keeps_value || keys.is_swept(put->key);
  if (const auto* erase = std::get_if<Delete>(&step))
    return !erase->keys.end.empty() || keys.is_swept(erase->keys.key);
  if (const auto* compact = std::get_if<Compact>(&step)) return compact->revision > keys.listed();
  return std::holds_alternative<Revoke>(step) || std::holds_alternative<Skip>(step);
}

// Nullopt: the work is used up.
std::optional<bool> Execution::decide(const Transaction& transaction, const Table& keys,
                                      Work& work) {
  for (; compare_ < transaction.compares.size(); ++compare_, work.spend()) {
    const Compare& compare = transaction.compares[compare_];
    bool is_true = true;
    const bool is_over = scan(keys, compare.keys, began_at_, work, [&](KeyTree::Place place) {
      const Record* const record = keys.get(*place.get(), began_at_);
      if (record == nullptr) return true;
      ++scan_.count;
      work.spend_bytes(compare.value.size());
      return is_true = holds(compare, record->fields());
    });
    if (!is_over) return std::nullopt;
    if (scan_.count == 0) is_true = compare.target != Target::kValue && holds(compare, {});
    scan_ = {};
    if (!is_true) return false;
  }
  return true;
}

std::optional<Failure> Execution::check(const Step& step, const Store& store) const {
  if (const auto* put = std::get_if<Put>(&step)) {
    const bool needs_key = put->keeps_value || put->keeps_lease;
    if (needs_key && store.get(put->key) == nullptr) return Failure::kKeyNotFound;
    // For stored entries without work limits (migration::Rules), in place of check_copies.
    const std::uint64_t history_max = std::max(memory_max_, 4 * limits::kHistoryMemory);
    if (put->keeps_value && !history_max_ && store.keys().history_memory() > history_max)
      return Failure::kNoSpace;
    if (put->lease == 0) return std::nullopt;
    const std::optional<Lease> lease = store.lease(put->lease);
    if (!lease || lease->is_own) return Failure::kLeaseNotFound;
  } else if (const auto* range = std::get_if<Range>(&step)) {
    if (range->revision > began_at_) return Failure::kFutureRevision;
    if (range->revision > 0 && range->revision < compacted_) return Failure::kCompacted;
  } else if (const auto* compact = std::get_if<Compact>(&step)) {
    if (compact->revision == 0 && compacted_ == 0) return std::nullopt;  // as in etcd
    if (compact->revision <= compacted_) return Failure::kCompacted;
    if (compact->revision > began_at_) return Failure::kFutureRevision;
  } else if (const auto* grant = std::get_if<Grant>(&step)) {
    if (store.lease(grant->lease)) return Failure::kLeaseExists;
  } else if (const auto* revoke = std::get_if<Revoke>(&step)) {
    const std::optional<Lease> lease = store.lease(revoke->lease);
    if (!lease) return Failure::kLeaseNotFound;
    if (revoke->serial != 0 && revoke->serial != lease->serial) return Failure::kLeaseNotFound;
  } else if (const auto* skip = std::get_if<Skip>(&step)) {
    if (skip->to <= began_at_) return Failure::kCompacted;
  } else if (const auto* change = std::get_if<ChangeRules>(&step)) {
    return store.users().check(*change);
  } else if (const auto* set = std::get_if<SetAlarm>(&step)) {
    return store.alarms().check(*set);
  }
  return std::nullopt;
}

std::optional<Failure> Execution::check_copies(const Store& store,
                                               std::uint64_t history_max) const {
  std::uint64_t copied = 0;
  for (const Step& step : steps_) {
    const auto* put = std::get_if<Put>(&step);
    if (put != nullptr && put->keeps_value) copied += store.get(put->key)->value().size();
  }
  return copy_refusal(copied, store.keys(), history_max);
}

// What the same operation deletes does not count: finding that out may take long. Nor does the own
// lease of a key that exists, so that a full store lets a key be overwritten with or without a ttl.
std::uint64_t Execution::growth_in(const Store& store) const {
  std::uint64_t growth = 0;
  for (const Step& step : steps_) {
    const auto* const put = std::get_if<Put>(&step);
    if (put != nullptr) growth += store.growth(put->key, put->value.size());
    const bool is_new_expiry = put != nullptr && put->ttl != 0 && store.get(put->key) == nullptr;
    if (is_new_expiry || std::holds_alternative<Grant>(step))
      growth += kRecordOverhead + sizeof(LeaseId);
  }
  return growth;
}

// --- The steps ---

// A count needs no key of the range, and a page in descending order needs only the last keys.
void Execution::skip_unwanted(const Range& range, const Table& keys, Revision at, Work& work) {
  const bool wants_last =
      range.sort_by == Target::kKey && range.descending && range.limit > 0 && !range.has_bounds();
  if (scan_.total || range.keys.end.empty() || !(range.count_only || wants_last)) return;
  scan_.total = keys.count(range.keys, at, work);
  scan_.is_over = range.count_only;
  // One key beyond the limit shows that there are more. The scan begins after `passed`.
  if (!range.count_only && *scan_.total - 1 > range.limit)
    scan_.passed = keys.nth_key(range.keys, *scan_.total - range.limit - 2, at, work).newest();
}

// Records that need sorting are kept as a heap with the last one on top. So a limit bounds the
// memory, and the sorting can stop at any time.
void Execution::collect(const Range& range, const Record& record, Work& work) {
  if (range.count_only || !is_within(record.revision(), range.modified)) return;
  const bool has_bounds = range.created.least != 0 || range.created.most != 0;
  if (has_bounds && !is_within(record.fields().created, range.created)) return;
  std::vector<Record>& records = scan_.records;
  const bool is_surplus = ++scan_.matches > range.limit && range.limit > 0;
  if (is_surplus && range.needs_sorting() && !ComesFirst{range, work}(record, records.front()))
    return;
  records.push_back(record);
  if (range.needs_sorting()) {
    heap_push(records, {range, work});
    if (is_surplus) heap_pop(records, {range, work});
  }
  if (is_surplus) return records.pop_back();
  if (++collected_ > limits::kAnswerRecords) drop_outcome();
}

std::optional<Part> Execution::take(const Range& range, Store& store, Work& work) {
  // Only the node that answers does this work, so it cannot undo a write for it.
  if (!scan_left_.is_left() && !scan_.passed && !scan_.is_over) drop_outcome();
  if (!has_outcome_) return Done();
  const Table& keys = store.keys();
  const Revision at = range.revision > 0 ? range.revision : outcome_.revision;
  skip_unwanted(range, keys, at, work);
  const auto has_more = [&] { return range.limit > 0 && scan_.matches > range.limit; };
  const bool is_over = scan(keys, range.keys, at, work, [&](KeyTree::Place place) {
    if (const Record* const record = keys.get(*place.get(), at)) {
      ++scan_.count;
      collect(range, *record, work);
    }
    const bool has_all = has_more() && !range.needs_sorting();
    if (has_all) scan_.total = keys.count(range.keys, at, work);
    return !has_all;
  });
  if (!is_over) return std::nullopt;
  for (auto& all = scan_.records; range.needs_sorting() && scan_.sorted < all.size();
       ++scan_.sorted) {
    if (!work.is_left()) return std::nullopt;
    heap_pop(std::span(all).first(all.size() - scan_.sorted), {range, work});
  }
  return Ranged{.revision = outcome_.revision,
                .records = std::move(scan_.records),
                .count = scan_.total.value_or(scan_.count),
                .has_more = has_more(),
                .keys_only = range.keys_only};
}

std::optional<Part> Execution::take(const Put& put, Store& store, Work& work) {
  KeyValue fields{.key = put.key, .value = put.value, .lease = put.lease};
  if (put.is_json) fields.form = Form::kJson;
  if (put.keeps_lease) fields.lease = store.get(put.key)->fields().lease;
  if (put.keeps_value) {
    fields.value = store.get(put.key)->value();
    fields.form = store.get(put.key)->form();
  }
  work.spend_bytes(fields.key.size() + fields.value.size());
  if (put.ttl != 0) work.spend(2);  // one lease ends, and one begins
  Record previous = store.put(fields, put.least_version, put.ttl);
  outcome_.revision = store.keys().newest();
  const bool is_new = !previous;
  return Written{outcome_.revision, put.wants_previous ? std::move(previous) : Record(), is_new};
}

std::optional<Part> Execution::take(const Delete& erase, Store& store, Work& work) {
  const bool needs_only_count = !erase.wants_previous || !has_outcome_;
  if (needs_only_count && !erase.keys.end.empty() && step_ + 1 == steps_.size() &&
      !store.has_own_lease(erase.keys)) {
    const std::int64_t count = store.keys().count(erase.keys);
    if (std::cmp_greater(count, work.left())) {
      store.begin_sweep(erase.keys, count);
      outcome_.revision = store.keys().newest();
      return Deleted{outcome_.revision, scan_.count + count};
    }
  }
  const Table& keys = store.keys();
  if (!needs_only_count && !erase.keys.end.empty() && scan_.count == 0)
    scan_.records.reserve(static_cast<std::size_t>(keys.count(erase.keys)));
  const bool is_over = scan(keys, erase.keys, kLatest, work, [&](KeyTree::Place place) {
    const Record& record = place.get()->newest();
    if (!place.get()->is_live()) return true;
    ++scan_.count;
    if (erase.wants_previous && has_outcome_) scan_.records.push_back(record);
    work.spend_bytes(record.key().size());
    store.erase(place);
    return true;
  });
  if (!is_over) return std::nullopt;
  outcome_.revision = store.keys().newest();
  return Deleted{outcome_.revision, scan_.count, std::move(scan_.records)};
}

std::optional<Part> Execution::take(const Compact& compact, Store& store, Work& /*work*/) {
  store.compact(compact.revision);
  return Done();
}

std::optional<Part> Execution::take(const Skip& skip, Store& store, Work& /*work*/) {
  store.skip(skip.to - began_at_);
  outcome_.revision = skip.to;
  return Done();
}

std::optional<Part> Execution::take(const SetAlarm& set, Store& store, Work& /*work*/) {
  store.alarms().apply(set);
  return Done();
}

std::optional<Part> Execution::take(const Grant& grant, Store& store, Work& /*work*/) {
  store.grant(grant.lease, grant.seconds);
  return Granted{grant.lease, grant.seconds};
}

std::optional<Part> Execution::take(const Revoke& revoke, Store& store, Work& work) {
  if (!store.revoke(revoke.lease, work)) return std::nullopt;
  outcome_.revision = store.keys().newest();
  return Done();
}

std::optional<Part> Execution::take(const List& list, Store& store, Work& work) {
  // The keys of a lease have no history, so a change in progress would show.
  if (list.lease != 0) {
    if (store.keys().newest() != store.keys().revision()) return std::nullopt;
    outcome_.revision = store.keys().revision();
  }
  const bool has_more = list.lease == 0 ? store.list_leases(scan_.passed, work, scan_.records)
                                        : store.list_keys(list.lease, work, scan_.records);
  if (has_more) return std::nullopt;
  return Ranged{.revision = outcome_.revision, .records = std::move(scan_.records)};
}

std::optional<Part> Execution::take(const ChangeRules& change, Store& store, Work& work) {
  work.spend_decoding(store.users().apply(change));
  return Done();
}

}  // namespace vesper::kv
