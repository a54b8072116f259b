#include "sim/property/values.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>

#include "core/base/text.h"

namespace vesper::property {

void require_between(std::string_view name, std::int64_t value, std::int64_t least,
                     std::int64_t most) {
  if (value >= least && value <= most) return;
  throw std::invalid_argument(
      fmt::format("{} is {}, but must be from {} to {}", name, value, least, most));
}

void require_time(std::string_view name, Time time) {
  require_between(fmt::format("{} in ms", name), time.count(), 0, kTimeMax.count());
}

// --- Keys ---

KeyValue to_key_value(const kv::KeyValue& fields) {
  if (fields.form == kv::Form::kTombstone)
    return {.key = std::string(fields.key), .modified = fields.revision};
  return {std::string(fields.key), std::string(fields.value), fields.created, fields.revision,
          Lease{fields.lease}};
}

std::int64_t KeyValue::number() const {
  if (!exists()) return 0;
  const auto parsed = parse_integer<std::int64_t>(value);
  if (!parsed) throw std::invalid_argument(describe(*this) + " is not a number");
  return *parsed;
}

Keys Keys::with_prefix(std::string_view prefix) {
  if (prefix.empty()) return {std::string(1, '\0'), std::string(kv::kNoEnd)};
  return {std::string(prefix), kv::prefix_end(prefix)};
}

// --- Transactions ---

Txn& Txn::if_absent(std::string_view key) {
  return if_unchanged({.key = std::string(key)});
}

Txn& Txn::if_value(std::string_view key, std::string_view value) {
  return if_value_is(key, kEqual, value);
}

Txn& Txn::if_unchanged(const KeyValue& read) {
  return if_modified(read.key, kEqual, read.exists() ? read.modified : 0);
}

Txn& Txn::if_held(const Lock& lock) {
  return add({Kind::kIfHeld, lock.key, {}, lock.revision});
}

Txn& Txn::if_value_is(std::string_view key, Relation relation, std::string_view value) {
  return add({Kind::kIfValue, std::string(key), std::string(value), 0, relation});
}

Txn& Txn::if_created(std::string_view key, Relation relation, Revision revision) {
  return add({Kind::kIfCreated, std::string(key), {}, revision, relation});
}

Txn& Txn::if_modified(std::string_view key, Relation relation, Revision revision) {
  return add({Kind::kIfModified, std::string(key), {}, revision, relation});
}

Txn& Txn::if_version(std::string_view key, Relation relation, std::int64_t version) {
  return add({Kind::kIfVersion, std::string(key), {}, version, relation});
}

Txn& Txn::put(std::string_view key, std::string_view value, Lease lease) {
  return add({Kind::kPut, std::string(key), std::string(value), kv::LeaseId(lease)});
}

Txn& Txn::erase(std::string_view key) {
  return add({Kind::kErase, std::string(key)});
}

Txn& Txn::erase_prefix(std::string_view prefix) {
  return add({.kind = Kind::kErase, .key = std::string(prefix), .is_prefix = true});
}

Txn& Txn::get(std::string_view key) {
  return add({Kind::kGet, std::string(key)});
}

Txn& Txn::list(std::string_view prefix) {
  return add({.kind = Kind::kGet, .key = std::string(prefix), .is_prefix = true});
}

Txn& Txn::otherwise() {
  return add({Kind::kOtherwise});
}

Txn& Txn::add(Part part) {
  const bool is_step =
      part.kind == Kind::kPut || part.kind == Kind::kErase || part.kind == Kind::kGet;
  if (!is_step && std::ranges::count(parts_, Kind::kOtherwise, &Part::kind) > 0)
    throw std::invalid_argument("only writes and reads may follow otherwise() in " +
                                TxnParts::describe(*this));
  parts_.push_back(std::move(part));
  return *this;
}

std::vector<Keys> TxnParts::keys(const Txn& txn) {
  std::vector<Keys> all;
  for (const Txn::Part& part : txn.parts_)
    all.push_back(part.is_prefix ? Keys::with_prefix(part.key) : Keys::only(part.key));
  return all;
}

kv::Transaction TxnParts::to_transaction(const Txn& txn, const std::vector<Keys>& keys) {
  using Relation = kv::Compare::Relation;
  constexpr std::array kRelations{Relation::kEqual, Relation::kGreater, Relation::kLess,
                                  Relation::kNotEqual};
  kv::Transaction all;
  std::vector<kv::Operation>* branch = &all.success;
  for (std::size_t i = 0; i < keys.size(); ++i) {
    const Txn::Part& part = txn.parts_[i];
    const kv::KeyRange range = keys[i].view();
    const auto compare = [&](kv::Target target) {
      all.compares.push_back(
          {range, target, kRelations.at(part.relation), part.number, part.value});
    };
    switch (part.kind) {
      case Txn::Kind::kIfValue:
        compare(kv::Target::kValue);
        break;
      case Txn::Kind::kIfCreated:
        compare(kv::Target::kCreated);
        break;
      case Txn::Kind::kIfModified:
        compare(kv::Target::kRevision);
        break;
      case Txn::Kind::kIfVersion:
        compare(kv::Target::kVersion);
        break;
      case Txn::Kind::kIfHeld:
        // The lock's key must exist, and must not have been recreated by a later lock() with the
        // same lease.
        all.compares.push_back({range, kv::Target::kCreated, Relation::kGreater, 0});
        all.compares.push_back({range, kv::Target::kCreated, Relation::kLess, part.number + 1});
        break;
      case Txn::Kind::kPut:
        branch->emplace_back().what = kv::Put{part.key, part.value, part.number};
        break;
      case Txn::Kind::kErase:
        branch->emplace_back().what = kv::Delete{range};
        break;
      case Txn::Kind::kGet:
        branch->emplace_back().what = kv::Range{range};
        break;
      case Txn::Kind::kOtherwise:
        branch = &all.failure;
    }
  }
  return all;
}

// --- Text ---

std::string words_for(const kv::Operation& operation) {
  return sim::ClientWords(std::string::npos).of(operation);
}

std::string TxnParts::describe(const Txn& txn) {
  return sim::ClientWords(std::string::npos).of(to_transaction(txn, keys(txn)));
}

std::ostream& operator<<(std::ostream& out, const Txn& txn) {
  return out << TxnParts::describe(txn);
}

std::string describe(const KeyValue& found) {
  return quote(found.key) + (found.exists() ? " = " + quote(found.value) : " is absent");
}

std::string describe(const std::vector<KeyValue>& found) {
  std::string text;
  for (const KeyValue& each : found) text += (text.empty() ? "" : ", ") + describe(each);
  return text.empty() ? "nothing" : text;
}

namespace {

template <std::size_t kCount>
std::string kind_name(const std::array<const char*, kCount>& names, std::size_t kind) {
  return kind < kCount ? names[kind] : fmt::format("Kind({})", kind);
}

std::string literal_of(Time length) {
  return length == Fault::kLong ? "Fault::kLong" : fmt::format("{}ms", length.count());
}

std::string literal_of(const Fault& fault) {
  constexpr std::array kKinds{"kCrash",   "kStop",      "kPause",  "kIsolate",
                              "kCutLink", "kClockJump", "kCompact"};
  const std::string node = fault.node == Fault::kLeader ? "Fault::kLeader"
                           : fault.node == Fault::kAll  ? "Fault::kAll"
                                                        : std::to_string(fault.node);
  return fmt::format("{{.kind = Fault::{}, .node = {}, .at = {}ms, .length = {}}}",
                     kind_name(kKinds, fault.kind), node, fault.at.count(),
                     literal_of(fault.length));
}

std::string literal_of(const ClientFault& fault) {
  constexpr std::array kKinds{"kPauseBefore", "kPauseAfter",   "kCrashBefore",  "kCrashAfter",
                              "kLoseRequest", "kDelayRequest", "kLoseAnswer",   "kCutOff",
                              "kSilence",     "kTimeout",      "kTimeoutAfter", "kEndLease",
                              "kLagMember",   "kCutMember",    "kOutage"};
  return fmt::format("ClientFault{{.kind = ClientFault::{}, .call = {}, .length = {}{}}}",
                     kind_name(kKinds, fault.kind), fault.call, literal_of(fault.length),
                     fault.spares_background ? ", .spares_background = true" : "");
}

std::string literal_of(const BackgroundFault& fault) {
  return fmt::format("{{.program = {}, .fault = {}}}", fault.program, literal_of(fault.fault));
}

std::string literal_of(const Operation<std::string>& operation) {
  std::string text = fmt::format("{{.client = {}, .at = {}ms, .what = {}", operation.client,
                                 operation.at.count(), operation.what);
  if (operation.fault) text += ",\n    .fault = " + literal_of(*operation.fault);
  std::string more;
  for (const ClientFault& each : operation.more_faults)
    more += (more.empty() ? "" : ", ") + literal_of(each);
  return more.empty() ? text + '}' : text + ",\n    .more_faults = {" + more + "}}";
}

template <class T>
std::string literal_of(const std::vector<T>& all) {
  std::string text;
  for (const T& each : all) text += (text.empty() ? "\n   " : ",\n   ") + literal_of(each);
  return '{' + text + '}';
}

}  // namespace

std::string detail::describe(const Plan<std::string>& plan) {
  const Cluster& cluster = plan.cluster;
  return fmt::format(
      "{{.cluster = {{.nodes = {}, .latency = {}ms, .loss_percent = {}, .snapshot_entries = {}, "
      ".seed = {}}},\n .faults = {},\n .operations = {}{}}}",
      cluster.nodes, cluster.latency.count(), cluster.loss_percent, cluster.snapshot_entries,
      cluster.seed, literal_of(plan.faults), literal_of(plan.operations),
      plan.background_faults.empty()
          ? ""
          : ",\n .background_faults = " + literal_of(plan.background_faults));
}

}  // namespace vesper::property
