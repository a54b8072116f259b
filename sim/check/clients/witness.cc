#include "sim/check/clients/witness.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "core/base/hash.h"
#include "core/store/command.h"

namespace vesper::sim {

namespace {

std::uint64_t name_of(std::string_view key, std::string_view value) {
  return kv::pair_hash(as_bytes(key), as_bytes(value)) | 1;
}

}  // namespace

void Witness::report(Linearizability verdict) {
  if (found_.ok()) found_ = std::move(verdict);
}

std::size_t Witness::register_of(std::string_view key) {
  std::size_t& place = places_.add(hash64(as_bytes(key)) | 1);
  if (place == 0) {
    registers_.push_back({.key = std::string(key), .versions = std::deque<Version>(1)});
    place = registers_.size();
  }
  return place - 1;
}

void Witness::begin_with(std::string_view key, std::string_view value) {
  on_applied(key, value);
  Register& written = registers_[register_of(key)];
  written.versions.pop_front();  // no get may find the key absent
  ++written.first;
}

void Witness::on_applied(std::string_view key, std::string_view value) {
  const std::uint64_t name = name_of(key, value);
  if (known_.find(name) != nullptr) {
    return report(
        not_linearizable(fmt::format("value {} of key {} was applied twice", value, key)));
  }
  const std::size_t place = register_of(key);
  Register& written = registers_[place];
  known_.add(name) = {place, written.first + written.versions.size()};
  Version& version = written.versions.emplace_back();
  version.value = value;
  if (const Call* const put = unknown_.find(name)) {
    version.put = *put;
    unknown_.erase(name);
  }
}

// nullptr if the value was never applied, or was discarded.
Witness::Version* Witness::version_of(const HistoryOperation& operation) {
  std::size_t place = 0;
  std::uint64_t number = 0;
  if (operation.value) {
    const Known* const known = known_.find(name_of(operation.key, *operation.value));
    if (known == nullptr) return nullptr;
    place = known->place;
    number = known->version;
  } else {
    place = register_of(operation.key);
  }
  Register& key = registers_[place];
  return number < key.first ? nullptr : &key.versions[number - key.first];
}

void Witness::add(const HistoryOperation& operation) {
  if (!takes_effect(operation)) return;
  const bool is_put = operation.kind == OperationKind::kPut;
  const Call call{operation.client, operation.start, end_of(operation), operation.id};
  Version* const version = version_of(operation);
  if (version == nullptr) {
    const bool may_come = operation.outcome == HistoryOutcome::kUnknown &&
                          known_.find(name_of(operation.key, *operation.value)) == nullptr;
    if (may_come) {
      unknown_.add(name_of(operation.key, *operation.value)) = call;
      return;
    }
    const char* const why = !operation.value ? ", but the key had a value before"
                            : is_put         ? ", a value that was never applied"
                                     : ", a value that was never applied or was replaced before";
    return report(not_linearizable(describe(operation) + why, {operation.id}));
  }
  if (is_put) {
    version->put = call;
    return;
  }
  if (!version->read || call.end < version->read->end) version->read = call;
  if (!version->latest || call.start > version->latest->start) version->latest = call;
}

void Witness::Earliest::move_to(OperationKind new_kind, const Version& version,
                                const Call& new_call) {
  if (new_call.start <= at) return;
  at = new_call.start;
  kind = new_kind;
  value = version.value;
  call = new_call;
}

// Places the version at the earliest possible time: after its put started, after the previous
// version, and after every get that returned the previous version started. If that is possible,
// `earliest` is then for the next version.
Linearizability Witness::place(const Register& key, const Version& version, Earliest& earliest) {
  const auto told = [&](OperationKind kind, const std::optional<std::string>& value,
                        const Call& call) {
    return describe({.client = call.client,
                     .kind = kind,
                     .key = key.key,
                     .value = value,
                     .start = call.start,
                     .end = call.end});
  };
  const auto contradiction = [&](OperationKind kind, const Call& late) {
    std::string detail = fmt::format(
        "let A: {}. Let B: {}. The order of the puts in the log says that B took effect after A. "
        "However, B ended before A began",
        told(earliest.kind, earliest.value, earliest.call), told(kind, version.value, late));
    return not_linearizable(std::move(detail), {earliest.call.id, late.id});
  };
  if (version.put) {
    if (version.put->end < earliest.at) return contradiction(OperationKind::kPut, *version.put);
    earliest.move_to(OperationKind::kPut, version, *version.put);
  }
  if (version.read && version.read->end < earliest.at) {
    return contradiction(OperationKind::kGet, *version.read);
  }
  if (version.latest) earliest.move_to(OperationKind::kGet, version, *version.latest);
  return {};
}

// If a version was certainly there before all later operations started, none of them can return an
// earlier version.
void Witness::settle(Register& key, Instant since) {
  std::size_t settled = 0;
  for (std::size_t i = 1; i < key.versions.size(); ++i) {
    const Version& each = key.versions[i];
    const bool is_put = each.put && each.put->end < since;
    const bool is_read = each.read && each.read->end < since;
    if (is_put || is_read) settled = i;
  }
  for (; settled > 0; --settled) {
    const Version& version = key.versions.front();
    if (auto placed = place(key, version, key.earliest); !placed.ok()) report(std::move(placed));
    // A put that ends after this point started too late. Its name stays, so that add reports it.
    if (version.put) known_.erase(name_of(key.key, *version.value));
    key.versions.pop_front();
    ++key.first;
  }
}

Linearizability Witness::judged() const {
  if (!found_.ok()) return found_;
  for (const Register& key : registers_) {
    Earliest earliest = key.earliest;
    for (const Version& version : key.versions) {
      if (auto placed = place(key, version, earliest); !placed.ok()) return placed;
    }
  }
  return {};
}

}  // namespace vesper::sim
