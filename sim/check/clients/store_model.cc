#include "sim/check/clients/store_model.h"

#include <algorithm>

namespace vesper::sim {

namespace {

constexpr std::uint64_t kLeaseMemory = kv::kRecordOverhead + 8;

// A number or a text, so that all targets compare in one way.
std::pair<std::int64_t, std::string_view> part_of(const kv::KeyValue& all, kv::Target target) {
  switch (target) {
    case kv::Target::kKey:
      return {0, all.key};
    case kv::Target::kValue:
      return {0, all.value};
    case kv::Target::kVersion:
      return {all.version, {}};
    case kv::Target::kCreated:
      return {all.created, {}};
    case kv::Target::kRevision:
      return {all.revision, {}};
    case kv::Target::kLease:
      return {all.lease, {}};
  }
  VESPER_UNREACHABLE();
}

bool is_outside(kv::Revision revision, kv::Range::Bounds bounds) {
  return (bounds.least != 0 && revision < bounds.least) ||
         (bounds.most != 0 && revision > bounds.most);
}

std::vector<kv::Record> records_of(const std::vector<kv::KeyValue>& all) {
  return std::vector<kv::Record>(all.begin(), all.end());
}

bool has_any(const kv::Transaction& transaction, bool (*is_it)(const kv::Operation&)) {
  return std::any_of(transaction.success.begin(), transaction.success.end(), is_it) ||
         std::any_of(transaction.failure.begin(), transaction.failure.end(), is_it);
}

bool adds_records(const kv::Operation& operation) {
  const auto* transaction = std::get_if<kv::Transaction>(&operation.what);
  if (transaction != nullptr) return has_any(*transaction, adds_records);
  return std::holds_alternative<kv::Put>(operation.what) ||
         std::holds_alternative<kv::Grant>(operation.what);
}

}  // namespace

void StoreModel::begin_with(const kv::Store& store) {
  const kv::Table& table = store.keys();
  const auto keep = [&](const kv::Record& record) {
    kv::KeyValue numbers = record.fields();
    numbers.key = numbers.value = {};
    const kv::Lease lease = store.lease(numbers.lease).value_or(kv::Lease());
    history_[std::string(record.key())][record.revision()] = {std::string(record.value()), numbers,
                                                              lease.is_own ? lease.seconds : 0};
  };
  for (auto place = table.tree().find({}); place.get() != nullptr; place.advance()) {
    std::ranges::for_each(place.get()->older(), keep);
    keep(place.get()->newest());
    keep(place.get()->last().as_record());
  }
  for (const kv::Change& each : table.changes()) changes_.push_back(each.as_record());
  now_ = {.revision = table.revision(), .compacted = table.compacted()};
  for (const kv::KeyValue& each : find({{}, kv::kNoEnd}, now_.revision)) {
    ++keys_;
    memory_ += kv::kRecordOverhead + each.key.size() + each.value.size();
  }
  for (const kv::Record& each : store.all_leases()) {
    const kv::Lease lease = kv::lease_in(each);
    leases_[lease.id] = lease.serial;
    if (lease.is_own) own_.insert(lease.id);
    memory_ += kLeaseMemory;
  }
  serial_ = store.leases().revision();
  if (store.users().revision() == 0) return;
  rules_.emplace_back(store.users());
  ++now_.rules;
}

bool StoreModel::writes(const kv::Operation& operation) {
  const auto* transaction = std::get_if<kv::Transaction>(&operation.what);
  if (transaction != nullptr) return has_any(*transaction, writes);
  return !std::holds_alternative<kv::Range>(operation.what);
}

bool StoreModel::may_be_stale(const kv::Operation& operation) {
  if (const auto* range = std::get_if<kv::Range>(&operation.what)) return range->serializable;
  const auto* transaction = std::get_if<kv::Transaction>(&operation.what);
  return transaction != nullptr && has_any(*transaction, may_be_stale) &&
         !has_any(*transaction, [](const kv::Operation& each) { return !may_be_stale(each); });
}

bool StoreModel::is_same(const Expected& a, const Expected& b) {
  if (a.index() != b.index()) return false;
  if (const auto* failure = std::get_if<kv::Failure>(&a))
    return *failure == std::get<kv::Failure>(b);
  return kv::hash_of(std::get<kv::Outcome>(a)) == kv::hash_of(std::get<kv::Outcome>(b));
}

std::string StoreModel::describe(const Expected& expected) {
  return std::visit([](const auto& each) -> std::string { return kv::describe(each); }, expected);
}

StoreModel::Expected StoreModel::write(const kv::Operation& operation, std::uint64_t memory_max) {
  std::uint64_t growth = 0;
  if (const auto failure = check(operation, now_, growth)) return *failure;
  if (memory_max > 0 && growth > 0 && memory_ + growth > memory_max) return kv::Failure::kNoSpace;
  Run run{now_, {.revision = now_.revision}};
  carry_out(operation, run);
  return std::move(run.outcome);
}

StoreModel::Expected StoreModel::read(const kv::Operation& operation, Moment at) {
  const Moment present = std::exchange(now_, at);
  Expected expected = write(operation, 0);
  now_ = present;
  return expected;
}

std::optional<kv::Failure> StoreModel::refusal(const kv::Operation& operation, kv::Caller caller,
                                               Moment at) const {
  if (!rules_[at.rules].is_enabled()) return std::nullopt;
  return rules_[at.rules].refusal(operation, caller, [&](kv::LeaseId lease) {
    std::vector<std::string_view> keys;
    for (const kv::KeyValue& each : find({{}, kv::kNoEnd}, at.revision)) {
      if (each.lease == lease) keys.push_back(each.key);
    }
    return keys;
  });
}

std::optional<kv::Failure> StoreModel::stopped_by_alarm(const kv::Operation& operation) const {
  const bool is_repair = std::holds_alternative<kv::SetAlarm>(operation.what) ||
                         std::holds_alternative<kv::ChangeRules>(operation.what);
  for (const kv::Alarm& each : alarms_.back()) {
    if (each.kind == kv::AlarmKind::kCorrupt && !is_repair) return kv::Failure::kCorrupt;
  }
  if (!alarms_.back().empty() && adds_records(operation)) return kv::Failure::kNoSpace;
  return std::nullopt;
}

bool StoreModel::put(const kv::Put& put, kv::Form form, std::uint64_t memory_max) {
  if (memory_max > 0 &&
      memory_ + kv::kRecordOverhead + put.key.size() + put.value.size() > memory_max) {
    std::uint64_t growth = 0;
    check(kv::Operation{put}, now_, growth);
    if (growth > 0 && memory_ + growth > memory_max) return false;
  }
  Run run{now_};
  add({.key = put.key, .value = put.value, .form = form}, run);
  return true;
}

// --- Looking ---

std::optional<kv::KeyValue> StoreModel::as_of(const History::value_type& of_key, kv::Revision at) {
  const auto& [key, versions] = of_key;
  if (versions.empty()) return std::nullopt;
  auto version = std::prev(versions.end());
  if (version->first > at) {
    version = versions.upper_bound(at);
    if (version == versions.begin()) return std::nullopt;
    --version;
  }
  kv::KeyValue found = version->second.numbers;
  if (found.form == kv::Form::kTombstone) return std::nullopt;
  found.key = key;
  found.value = version->second.value;
  return found;
}

std::optional<kv::KeyValue> StoreModel::get(std::string_view key, kv::Revision at) const {
  const auto known = history_.find(key);
  return known == history_.end() ? std::nullopt : as_of(*known, at);
}

std::vector<kv::KeyValue> StoreModel::find(kv::KeyRange range, kv::Revision at) const {
  std::vector<kv::KeyValue> found;
  if (range.end.empty()) {
    if (const auto one = get(range.key, at)) found.push_back(*one);
    return found;
  }
  const bool has_end = range.end != kv::kNoEnd;
  for (auto each = history_.lower_bound(range.key); each != history_.end(); ++each) {
    if (has_end && each->first >= range.end) break;
    if (const auto one = as_of(*each, at)) found.push_back(*one);
  }
  return found;
}

std::vector<kv::Event> StoreModel::events(const kv::Interest& interest, kv::Revision from,
                                          kv::Revision to) const {
  std::vector<kv::Event> found;
  const auto [first, end] = interest.keys;
  auto each = std::partition_point(changes_.begin(), changes_.end(),
                                   [from](const kv::Record& one) { return one.revision() < from; });
  for (; each != changes_.end() && each->revision() <= to; ++each) {
    const std::string_view key = each->key();
    if (end.empty() ? key != first : key < first || (end != kv::kNoEnd && key >= end)) continue;
    if (each->is_tombstone() ? interest.skips_deletes : interest.skips_puts) continue;
    found.push_back({{*each}, {}});
    if (!interest.wants_previous || each->fields().version == 1) continue;
    if (const auto old = get(key, each->revision() - 1)) found.back().previous = kv::Record(*old);
  }
  return found;
}

bool StoreModel::succeeds(const kv::Transaction& transaction, kv::Revision at) const {
  for (const kv::Compare& compare : transaction.compares) {
    std::vector<kv::KeyValue> found = find(compare.keys, at);
    const bool is_value = compare.target == kv::Target::kValue;
    if (found.empty() && is_value) return false;
    if (found.empty()) found.emplace_back();
    const bool is_text = is_value || compare.target == kv::Target::kKey;
    const std::pair wanted(is_text ? 0 : compare.number, is_text ? compare.value : "");
    for (const kv::KeyValue& each : found) {
      const auto has = part_of(each, compare.target);
      const bool relations[] = {has == wanted, has > wanted, has < wanted, has != wanted};
      if (!relations[static_cast<std::size_t>(compare.relation)]) return false;
    }
  }
  return true;
}

std::optional<kv::Failure> StoreModel::check(const kv::Operation& operation, Moment at,
                                             std::uint64_t& growth) const {
  using kv::Failure;
  if (const auto* all = std::get_if<kv::Transaction>(&operation.what)) {
    for (const kv::Operation& each : succeeds(*all, at.revision) ? all->success : all->failure) {
      if (const auto failure = check(each, at, growth)) return failure;
    }
  } else if (const auto* range = std::get_if<kv::Range>(&operation.what)) {
    if (range->revision <= 0) return std::nullopt;
    if (range->revision < at.compacted) return Failure::kCompacted;
    if (range->revision > at.revision) return Failure::kFutureRevision;
  } else if (const auto* put = std::get_if<kv::Put>(&operation.what)) {
    const auto old = get(put->key, at.revision);
    if (!old && (put->keeps_value || put->keeps_lease)) return Failure::kKeyNotFound;
    const bool expires = ttl_of(*put, at.revision) != 0;
    if (put->lease != 0 && !expires && (!leases_.contains(put->lease) || own_.contains(put->lease)))
      return Failure::kLeaseNotFound;
    if (!old) growth += kv::kRecordOverhead + put->key.size() + (expires ? kLeaseMemory : 0);
    const std::size_t had = old ? old->value.size() : 0;
    if (put->value.size() > had) growth += put->value.size() - had;
  } else if (const auto* compact = std::get_if<kv::Compact>(&operation.what)) {
    if (compact->revision > at.revision) return Failure::kFutureRevision;
    if (compact->revision <= (at.compacted == 0 ? -1 : at.compacted)) return Failure::kCompacted;
  } else if (const auto* grant = std::get_if<kv::Grant>(&operation.what)) {
    if (leases_.contains(grant->lease)) return Failure::kLeaseExists;
    growth += kLeaseMemory;
  } else if (const auto* revoke = std::get_if<kv::Revoke>(&operation.what)) {
    const auto lease = leases_.find(revoke->lease);
    const bool is_it =
        lease != leases_.end() && (!revoke->serial || revoke->serial == lease->second);
    if (!is_it) return Failure::kLeaseNotFound;
  } else if (const auto* skip = std::get_if<kv::Skip>(&operation.what)) {
    if (skip->to <= at.revision) return Failure::kCompacted;
  } else if (const auto* change = std::get_if<kv::ChangeRules>(&operation.what)) {
    return RulesModel(rules_.back()).change(*change);
  }
  return std::nullopt;
}

// A put that keeps or names its key's own lease is a put with the ttl of that lease.
std::int64_t StoreModel::ttl_of(const kv::Put& put, kv::Revision at) const {
  if (!put.keeps_lease && put.lease == 0) return put.ttl;
  const auto known = history_.find(put.key);
  if (known == history_.end() || !as_of(*known, at)) return 0;
  const Version& had = std::prev(known->second.upper_bound(at))->second;
  return put.keeps_lease || put.lease == had.numbers.lease ? had.ttl : 0;
}

// --- Doing ---

void StoreModel::end_lease(kv::LeaseId lease) {
  leases_.erase(lease);
  own_.erase(lease);
  ++serial_;
  memory_ -= kLeaseMemory;
}

void StoreModel::add(kv::KeyValue fields, Run& run, std::int64_t ttl) {
  now_.revision = run.outcome.revision = run.began.revision + 1;
  const auto replaced = own_.empty() ? std::nullopt : get(fields.key, now_.revision);
  if (replaced && own_.contains(replaced->lease)) {
    end_lease(replaced->lease);
    own_changes_.push_back({.id = replaced->lease, .has_ended = true});
  }
  if (ttl != 0) {
    fields.lease = kv::own_lease_id(serial_ + 1, now_.revision);
    while (leases_.contains(fields.lease)) --fields.lease;
    leases_[fields.lease] = ++serial_;
    own_.insert(fields.lease);
    memory_ += kLeaseMemory;
    own_changes_.push_back({fields.lease, ttl});
  }
  Version version{std::string(fields.value),
                  {.form = fields.form,
                   .created = now_.revision,
                   .revision = now_.revision,
                   .version = 1,
                   .lease = fields.lease},
                  ttl};
  auto& of_key = *history_.try_emplace(std::string(fields.key)).first;
  if (const auto old = as_of(of_key, now_.revision)) {
    version.numbers.created = old->created;
    version.numbers.version = fields.version > old->version ? fields.version : old->version + 1;
    --keys_;
    memory_ -= kv::kRecordOverhead + old->key.size() + old->value.size();
  }
  if (fields.form != kv::Form::kTombstone) {
    ++keys_;
    memory_ += kv::kRecordOverhead + fields.key.size() + fields.value.size();
  }
  kv::KeyValue whole = version.numbers;
  std::tie(whole.key, whole.value) = std::tie(fields.key, fields.value);
  const bool is_deleted = fields.form == kv::Form::kTombstone;
  changes_.push_back(is_deleted ? kv::Record::tombstone(whole.key, whole.revision)
                                : kv::Record(whole));
  auto& versions = of_key.second;
  versions.insert_or_assign(versions.end(), now_.revision, std::move(version));
}

void StoreModel::carry_out(const kv::Operation& operation, Run& run) {
  std::visit([&](const auto& each) { carry_out(each, run); }, operation.what);
}

void StoreModel::carry_out(const kv::Range& range, Run& run) {
  auto found = find(range.keys, range.revision > 0 ? range.revision : now_.revision);
  kv::Ranged result{
      .revision = now_.revision, .count = std::ssize(found), .keys_only = range.keys_only};
  std::erase_if(found, [&](const kv::KeyValue& each) {
    return range.count_only || is_outside(each.revision, range.modified) ||
           is_outside(each.created, range.created);
  });
  std::stable_sort(found.begin(), found.end(), [&](const auto& a, const auto& b) {
    return part_of(range.descending ? b : a, range.sort_by) <
           part_of(range.descending ? a : b, range.sort_by);
  });
  result.has_more = range.limit > 0 && std::ssize(found) > range.limit;
  if (result.has_more) found.resize(static_cast<std::size_t>(range.limit));
  result.records = records_of(found);
  run.outcome.parts.emplace_back(std::move(result));
}

void StoreModel::carry_out(const kv::Put& put, Run& run) {
  kv::KeyValue fields{
      .key = put.key, .value = put.value, .version = put.least_version, .lease = put.lease};
  if (put.is_json) fields.form = kv::Form::kJson;
  const bool keeps = put.keeps_value || put.keeps_lease;
  if (const auto old = keeps ? get(put.key, run.began.revision) : std::nullopt) {
    if (put.keeps_value) std::tie(fields.value, fields.form) = std::tie(old->value, old->form);
    if (put.keeps_lease) fields.lease = old->lease;
  }
  const auto old = get(put.key, now_.revision);
  const kv::Record previous = old && put.wants_previous ? kv::Record(*old) : kv::Record();
  add(fields, run, ttl_of(put, run.began.revision));
  run.outcome.parts.emplace_back(kv::Written{now_.revision, previous, !old});
}

void StoreModel::carry_out(const kv::Delete& erase, Run& run) {
  const auto found = find(erase.keys, now_.revision);
  kv::Deleted result{.count = std::ssize(found)};
  if (erase.wants_previous) result.previous = records_of(found);
  for (const kv::KeyValue& each : found) add({.key = each.key, .form = kv::Form::kTombstone}, run);
  result.revision = now_.revision;
  run.outcome.parts.emplace_back(std::move(result));
}

void StoreModel::carry_out(const kv::Transaction& transaction, Run& run) {
  const bool succeeded = succeeds(transaction, run.began.revision);
  const auto& branch = succeeded ? transaction.success : transaction.failure;
  run.outcome.parts.emplace_back(kv::Decided{succeeded, branch.size()});
  for (const kv::Operation& each : branch) carry_out(each, run);
}

void StoreModel::carry_out(const kv::Compact& compact, Run& run) {
  now_.compacted = compact.revision;
  run.outcome.parts.emplace_back(kv::Done());
}

void StoreModel::carry_out(const kv::Skip& skip, Run& run) {
  now_.compacted = now_.revision = run.outcome.revision = skip.to;
  run.outcome.parts.emplace_back(kv::Done());
}

void StoreModel::carry_out(const kv::SetAlarm& set, Run& run) {
  alarms_.push_back(alarms_.back());
  alarms_[++now_.alarms].erase(set.alarm);
  if (set.is_raised) alarms_.back().insert(set.alarm);
  run.outcome.parts.emplace_back(kv::Done());
}

void StoreModel::carry_out(const kv::Grant& grant, Run& run) {
  leases_[grant.lease] = ++serial_;
  memory_ += kLeaseMemory;
  run.outcome.parts.emplace_back(kv::Granted{grant.lease, grant.seconds});
}

void StoreModel::carry_out(const kv::Revoke& revoke, Run& run) {
  end_lease(revoke.lease);
  for (const kv::KeyValue& each : find({{}, kv::kNoEnd}, now_.revision)) {
    if (each.lease == revoke.lease) add({.key = each.key, .form = kv::Form::kTombstone}, run);
  }
  run.outcome.parts.emplace_back(kv::Done());
}

void StoreModel::carry_out(const kv::ChangeRules& change, Run& run) {
  run.outcome.parts.emplace_back(kv::Done());
  if (rules_.back().completed_by(change)) return;
  rules_.push_back(rules_.back());
  rules_[++now_.rules].change(change);
}

// It uses up a serial if it changes a lease.
void StoreModel::apply(const kv::LeaseCheckpoint& checkpoint) {
  const auto lives = [this](const kv::LeaseDeadline& each) {
    return has_lease(each.lease) && leases_.at(each.lease) == each.serial;
  };
  if (std::ranges::any_of(checkpoint.deadlines, lives)) ++serial_;
}

}  // namespace vesper::sim
