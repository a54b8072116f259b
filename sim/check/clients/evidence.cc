#include "sim/check/clients/evidence.h"

#include <fmt/format.h>

#include <algorithm>

namespace vesper::sim {

namespace {

Witnesses writer_of(const kv::Event& event, const char* role) {
  const kv::Record record = event.record();
  return {{RevisionRef(static_cast<std::uint64_t>(record.revision())),
           fmt::format("{} {} at revision {}{}", record.is_tombstone() ? "deletes" : "writes",
                       kv::describe(kv::KeyRange{record.key(), {}}), record.revision(), role)}};
}

}  // namespace

Witnesses operator+(Witnesses first, const Witnesses& more) {
  first.insert(first.end(), more.begin(), more.end());
  return first;
}

Witnesses last_write(const StoreModel& model, kv::KeyRange keys, kv::Revision until) {
  const std::vector<kv::Event> events = model.events({keys}, 0, until);
  return events.empty() ? Witnesses() : writer_of(events.back(), "");
}

Witnesses last_write(const StoreModel& model, const kv::Operation& operation, kv::Revision until) {
  if (const auto* range = std::get_if<kv::Range>(&operation.what))
    return last_write(model, range->keys, range->revision > 0 ? range->revision : until);
  if (const auto* put = std::get_if<kv::Put>(&operation.what))
    return last_write(model, kv::KeyRange{put->key, {}}, until);
  if (const auto* erase = std::get_if<kv::Delete>(&operation.what))
    return last_write(model, erase->keys, until);
  Witnesses found;
  if (const auto* all = std::get_if<kv::Transaction>(&operation.what)) {
    for (const kv::Compare& each : all->compares)
      found = found + last_write(model, each.keys, until);
    for (const auto* branch : {&all->success, &all->failure}) {
      for (const kv::Operation& each : *branch) found = found + last_write(model, each, until);
    }
  }
  return found;
}

Witnesses first_difference(const std::vector<kv::Event>& got,
                           const std::vector<kv::Event>& wanted) {
  const auto mismatch = [&](const auto& is_same) {
    return std::mismatch(got.begin(), got.end(), wanted.begin(), wanted.end(), is_same);
  };
  const auto [extra, missed] = mismatch([](const kv::Event& a, const kv::Event& b) {
    return a.record().hash() == b.record().hash();
  });
  if (missed != wanted.end() && (extra == got.end() || missed->revision() <= extra->revision()))
    return writer_of(*missed, ": the watcher misses this");
  if (extra != got.end()) return writer_of(*extra, ": the watcher should not get this now");
  const auto wrong = mismatch([](const kv::Event& a, const kv::Event& b) {
    return a.previous && b.previous ? a.previous.hash() == b.previous.hash()
                                    : !a.previous && !b.previous;
  });
  if (wrong.first == got.end()) return {};
  return writer_of(*wrong.first, ": the watcher gets another previous value");
}

Witnesses deciding_rule(StoreModel::Moment at,
                        const std::function<bool(StoreModel::Moment)>& is_allowed) {
  const bool allows = is_allowed(at);
  while (at.rules > 0) {
    const RulesRef change(at.rules--);
    if (is_allowed(at) != allows)
      return {{change, allows ? "since then the caller has the right"
                              : "since then the caller lacks the right"}};
  }
  return {};
}

Witnesses deciding_rule(const StoreModel& model, const kv::Operation& operation, kv::Caller caller,
                        StoreModel::Moment at) {
  return deciding_rule(
      at, [&](StoreModel::Moment then) { return !model.refusal(operation, caller, then); });
}

bool are_same_events(const std::vector<kv::Event>& got, const std::vector<kv::Event>& wanted,
                     kv::Revision compacted) {
  const auto is_same = [&](const kv::Event& one, const kv::Event& other) {
    if (one.record().hash() != other.record().hash()) return false;
    if (!one.previous) return !other.previous || one.revision() <= compacted;
    return other.previous && one.previous.hash() == other.previous.hash();
  };
  return std::equal(got.begin(), got.end(), wanted.begin(), wanted.end(), is_same);
}

}  // namespace vesper::sim
