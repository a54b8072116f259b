#include "sim/property/values.h"

#include <fmt/core.h>

#include <array>
#include <charconv>

namespace vesper::property {

void require_between(std::string_view name, std::int64_t value, std::int64_t least,
                     std::int64_t most) {
  if (value >= least && value <= most) return;
  throw std::invalid_argument(
      fmt::format("{} is {}, but must be from {} to {}", name, value, least, most));
}

void require_time(std::string_view name, Time time) {
  require_between(fmt::format("{} in ms", name), time.count(), 0, Time(1h).count());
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
  std::int64_t parsed = 0;
  const char* const end = value.data() + value.size();
  const auto [stop, error] = std::from_chars(value.data(), end, parsed);
  if (error != std::errc() || stop != end)
    throw std::invalid_argument(describe(*this) + " is not a number");
  return parsed;
}

Keys Keys::with_prefix(std::string_view prefix) {
  if (prefix.empty()) return {std::string(1, '\0'), std::string(kv::kNoEnd)};
  std::string after(prefix.substr(0, prefix.find_last_not_of('\xff') + 1));
  if (after.empty()) return {std::string(prefix), std::string(kv::kNoEnd)};
  ++after.back();
  return {std::string(prefix), after};
}

// --- Transactions ---

Txn& Txn::if_absent(std::string_view key) {
  return if_unchanged({.key = std::string(key)});
}

Txn& Txn::if_value(std::string_view key, std::string_view value) {
  parts_.push_back({Kind::kIfValue, std::string(key), std::string(value), 0});
  return *this;
}

Txn& Txn::if_unchanged(const KeyValue& read) {
  parts_.push_back({Kind::kIfModified, read.key, {}, read.exists() ? read.modified : 0});
  return *this;
}

Txn& Txn::if_held(const Lock& lock) {
  parts_.push_back({Kind::kIfHeld, lock.key, {}, lock.revision});
  return *this;
}

Txn& Txn::put(std::string_view key, std::string_view value, Lease lease) {
  parts_.push_back({Kind::kPut, std::string(key), std::string(value), kv::LeaseId(lease)});
  return *this;
}

Txn& Txn::erase(std::string_view key) {
  parts_.push_back({Kind::kErase, std::string(key), {}, 0});
  return *this;
}

kv::Transaction TxnParts::to_transaction(const Txn& txn) {
  using Relation = kv::Compare::Relation;
  kv::Transaction all;
  for (const auto& [kind, key, value, number] : txn.parts_) {
    const kv::KeyRange one{key, {}};
    switch (kind) {
      case Txn::Kind::kIfValue:
        all.compares.push_back({one, kv::Target::kValue, Relation::kEqual, 0, value});
        break;
      case Txn::Kind::kIfModified:
        all.compares.push_back({one, kv::Target::kRevision, Relation::kEqual, number});
        break;
      case Txn::Kind::kIfHeld:  // the key exists, and is not that of a later call with this lease
        all.compares.push_back({one, kv::Target::kCreated, Relation::kGreater, 0});
        all.compares.push_back({one, kv::Target::kCreated, Relation::kLess, number + 1});
        break;
      case Txn::Kind::kPut:
        all.success.emplace_back().what = kv::Put{key, value, number};
        break;
      case Txn::Kind::kErase:
        all.success.emplace_back().what = kv::Delete{one};
    }
  }
  return all;
}

std::vector<Keys> TxnParts::keys(const Txn& txn) {
  std::vector<Keys> all;
  for (const Txn::Part& part : txn.parts_) all.push_back(Keys::only(part.key));
  return all;
}

// --- Text ---

std::string TxnParts::describe(const Txn& txn) {
  std::string text = "Txn()";
  for (const auto& [kind, key, value, number] : txn.parts_) {
    switch (kind) {
      case Txn::Kind::kIfValue:
        text += fmt::format(".if_value({}, {})", quote(key), quote(value));
        break;
      case Txn::Kind::kIfModified:
        text += number == 0 ? fmt::format(".if_absent({})", quote(key))
                            : fmt::format(".if_unchanged({} since {})", quote(key), number);
        break;
      case Txn::Kind::kIfHeld:
        text += fmt::format(".if_held({})", quote(key));
        break;
      case Txn::Kind::kPut:
        text += fmt::format(".put({}, {}{})", quote(key), quote(value),
                            number == 0 ? "" : fmt::format(", lease {:x}", number));
        break;
      case Txn::Kind::kErase:
        text += fmt::format(".erase({})", quote(key));
    }
  }
  return text;
}

std::ostream& operator<<(std::ostream& out, const Txn& txn) {
  return out << TxnParts::describe(txn);
}

std::string quote(std::string_view text) {
  std::string literal = "\"";
  for (const char each : text) {
    if (each == '"' || each == '\\') literal += '\\';
    const unsigned code = static_cast<unsigned char>(each);
    literal += code < ' ' || code > '~' ? fmt::format("\\{:03o}", code) : std::string(1, each);
  }
  return literal + '"';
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

std::string literal_of(const Fault& fault) {
  constexpr std::array kKinds{"kCrash", "kStop", "kPause", "kIsolate", "kCutLink", "kClockJump"};
  const std::string node = fault.node == Fault::kLeader ? "Fault::kLeader"
                           : fault.node == Fault::kAll  ? "Fault::kAll"
                                                        : std::to_string(fault.node);
  return fmt::format("{{.kind = Fault::{}, .node = {}, .at = {}ms, .length = {}ms}}",
                     kind_name(kKinds, fault.kind), node, fault.at.count(), fault.length.count());
}

std::string literal_of(const Operation<std::string>& operation) {
  constexpr std::array kKinds{"kPauseBefore", "kPauseAfter",   "kCrashBefore", "kCrashAfter",
                              "kLoseRequest", "kDelayRequest", "kLoseAnswer"};
  std::string text = fmt::format("{{.client = {}, .at = {}ms, .what = {}", operation.client,
                                 operation.at.count(), operation.what);
  if (const auto& fault = operation.fault) {
    text += fmt::format(
        ",\n    .fault = ClientFault{{.kind = ClientFault::{}, .call = {}, .length = {}ms}}",
        kind_name(kKinds, fault->kind), fault->call, fault->length.count());
  }
  return text + '}';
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
      ".seed = {}}},\n .faults = {},\n .operations = {}}}",
      cluster.nodes, cluster.latency.count(), cluster.loss_percent, cluster.snapshot_entries,
      cluster.seed, literal_of(plan.faults), literal_of(plan.operations));
}

}  // namespace vesper::property
