#include "sim/picture/client_words.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <array>
#include <bit>

#include "core/base/text.h"

namespace vesper::sim {

namespace {

constexpr std::size_t kRecordsTold = 4;
constexpr std::array kTargetsTold{"key", "version", "created", "modified", "value", "lease"};
constexpr std::array kRelationsTold{"kEqual", "kGreater", "kLess", "kNotEqual"};

std::optional<std::string_view> as_prefix(kv::KeyRange keys) {
  if (keys.key == kv::kNoEnd && keys.end == kv::kNoEnd) return "";
  if (keys.end != kv::prefix_end(keys.key)) return std::nullopt;
  return keys.key;
}

const char* verb_for(const kv::Range& range) {
  return range.count_only ? "count" : range.keys.end.empty() ? "get" : "list";
}

const char* verb_for(const kv::Delete& erase) {
  return as_prefix(erase.keys) ? "erase_prefix" : "erase";
}

std::string keys_and_options(const kv::Range& range) {
  std::string text = ClientWords::of(range.keys);
  const auto add = [&text](const char* words, std::int64_t number) {
    if (number > 0) text += fmt::format("{} {}", words, number);
  };
  add(" at revision", range.revision);
  add(", limit", range.limit);
  add(", modified from", range.modified.least);
  add(", modified up to", range.modified.most);
  add(", created from", range.created.least);
  add(", created up to", range.created.most);
  if (range.needs_sorting()) {
    text += fmt::format(", by {}{}", kTargetsTold.at(static_cast<std::size_t>(range.sort_by)),
                        range.descending ? " descending" : "");
  }
  if (range.keys_only) text += ", keys only";
  return range.serializable ? text + ", serializable" : text;
}

// Whether these two compares are the pair that Txn::if_held generates.
bool tests_lock(const kv::Compare& first, const kv::Compare& second) {
  using Relation = kv::Compare::Relation;
  return first.keys.key == second.keys.key && first.target == kv::Target::kCreated &&
         second.target == first.target && first.relation == Relation::kGreater &&
         first.number == 0 && second.relation == Relation::kLess;
}

std::string count_of_keys(std::int64_t count) {
  return count == 0 ? "nothing" : fmt::format("{} key{}", count, count == 1 ? "" : "s");
}

}  // namespace

std::string quote(std::string_view text, std::size_t most) {
  std::string literal = "\"";
  for (std::string_view rest = text.substr(0, most); !rest.empty();) {
    const auto code = static_cast<unsigned char>(rest.front());
    // The first byte of a character in UTF-8 tells its length.
    const std::string_view character =
        rest.substr(0, static_cast<std::size_t>(std::max(std::countl_one(code), 1)));
    const bool is_printable =
        code < 0x80 ? code >= ' ' && code <= '~' : escape_unprintable(character) == character;
    if (code == '"' || code == '\\') literal += '\\';
    literal += is_printable ? std::string(character) : fmt::format("\\{:03o}", code);
    rest.remove_prefix(is_printable ? character.size() : 1);
  }
  return literal + (text.size() > most ? "\"..." : "\"");
}

std::string name_of_lease(kv::LeaseId lease) {
  constexpr kv::LeaseId kLongId = 100'000'000'000;
  return lease < kLongId ? fmt::format("lease {}", lease) : fmt::format("lease {:x}", lease);
}

// --- Operations ---

std::string ClientWords::of(kv::KeyRange keys) {
  if (keys.end.empty()) return quote(keys.key);
  if (const auto prefix = as_prefix(keys)) return quote(*prefix);
  // Recognise a later page of a prefix listing: the range begins just after a key, and ends where
  // the prefix ends.
  const std::string_view start = keys.key.substr(0, keys.end.size());
  if (keys.key.ends_with('\0') && as_prefix({start, keys.end}))
    return fmt::format("{} after {}", quote(start), quote(keys.key.substr(0, keys.key.size() - 1)));
  return fmt::format("from {} {}", quote(keys.key),
                     keys.end == kv::kNoEnd ? "on" : "up to " + quote(keys.end));
}

std::string ClientWords::put(const kv::Put& write, const char* before_value,
                             const char* before_lease) const {
  std::string text = quote(write.key) + before_value +
                     (write.keeps_value ? "its value" : quote(write.value, value_bytes_));
  if (write.ttl != 0) return fmt::format("{}{}ttl {} s", text, before_lease, write.ttl);
  if (write.keeps_lease) return text + before_lease + "its lease";
  return write.lease == 0 ? text : text + before_lease + name_of_lease(write.lease);
}

std::string ClientWords::of(const kv::Operation& operation) const {
  const auto* const what = &operation.what;
  if (const auto* range = std::get_if<kv::Range>(what))
    return fmt::format("{} {}", verb_for(*range), keys_and_options(*range));
  if (const auto* write = std::get_if<kv::Put>(what)) return "put " + put(*write, " = ", " with ");
  if (const auto* erase = std::get_if<kv::Delete>(what))
    return fmt::format("{} {}", verb_for(*erase), of(erase->keys));
  if (const auto* all = std::get_if<kv::Transaction>(what)) return "commit " + of(*all);
  if (const auto* to = std::get_if<kv::Compact>(what))
    return fmt::format("compact before revision {}", to->revision);
  if (const auto* grant = std::get_if<kv::Grant>(what))
    return fmt::format("grant {} for {} s", name_of_lease(grant->lease), grant->seconds);
  if (const auto* revoke = std::get_if<kv::Revoke>(what))
    return (revoke->serial == 0 ? "revoke " : "expire ") + name_of_lease(revoke->lease);
  std::string text = kv::describe(operation);
  const auto* change = std::get_if<kv::ChangeRules>(what);
  if (const auto* permit = change ? std::get_if<kv::Permit>(&change->what) : nullptr) {
    text.resize(text.size() - kv::describe(permit->keys).size());
    text += (as_prefix(permit->keys) ? "the prefix " : "") + of(permit->keys);
  }
  return text;
}

std::string ClientWords::of(const kv::Compare& compare) const {
  const std::string keys = (as_prefix(compare.keys) ? "prefix " : "") + of(compare.keys);
  const bool is_equal = compare.relation == kv::Compare::Relation::kEqual;
  const char* const relation = kRelationsTold.at(static_cast<std::size_t>(compare.relation));
  if (compare.target == kv::Target::kValue) {
    const std::string value = quote(compare.value, value_bytes_);
    return is_equal ? fmt::format("if_value({}, {})", keys, value)
                    : fmt::format("if_value_is({}, Txn::{}, {})", keys, relation, value);
  }
  if (is_equal && compare.number == 0 && compare.target != kv::Target::kLease)
    return fmt::format("if_absent({})", keys);
  if (is_equal && compare.target == kv::Target::kRevision)
    return fmt::format("if_unchanged({} since {})", keys, compare.number);
  return fmt::format("if_{}({}, Txn::{}, {})",
                     kTargetsTold.at(static_cast<std::size_t>(compare.target)), keys, relation,
                     compare.number);
}

std::string ClientWords::step(const kv::Operation& operation) const {
  const auto* const what = &operation.what;
  if (const auto* range = std::get_if<kv::Range>(what))
    return fmt::format(".{}({})", verb_for(*range), keys_and_options(*range));
  if (const auto* write = std::get_if<kv::Put>(what))
    return fmt::format(".put({})", put(*write, ", ", ", "));
  if (const auto* erase = std::get_if<kv::Delete>(what))
    return fmt::format(".{}({})", verb_for(*erase), of(erase->keys));
  return fmt::format(".commit({})", of(std::get<kv::Transaction>(*what)));
}

std::string ClientWords::of(const kv::Transaction& transaction) const {
  std::string text = "Txn()";
  const std::vector<kv::Compare>& compares = transaction.compares;
  for (std::size_t i = 0; i < compares.size(); ++i) {
    const bool is_pair = i + 1 < compares.size() && tests_lock(compares[i], compares[i + 1]);
    text += is_pair ? fmt::format(".if_held({})", of(compares[++i].keys)) : '.' + of(compares[i]);
  }
  for (const kv::Operation& each : transaction.success) text += step(each);
  if (!transaction.failure.empty()) text += ".otherwise()";
  for (const kv::Operation& each : transaction.failure) text += step(each);
  return text;
}

// --- Results ---

std::string ClientWords::of(const kv::Record& record) const {
  return fmt::format("{} = {}", quote(record.key()), quote(record.fields().value, value_bytes_));
}

std::string ClientWords::of(const kv::Event& event) const {
  return event.change.is_deletion() ? "erase " + quote(event.key()) : "put " + of(event.record());
}

std::string ClientWords::of(const kv::Ranged& found) const {
  if (found.records.empty())
    return found.count == 0 ? "nothing" : fmt::format("none returned, of {}", found.count);
  std::vector<std::string> told;
  for (const kv::Record& each : found.records) {
    if (told.size() == kRecordsTold) break;
    told.push_back(found.keys_only ? quote(each.key()) : of(each));
  }
  if (found.records.size() > told.size())
    told.push_back(fmt::format("and {} more", found.records.size() - told.size()));
  if (found.has_more) told.push_back("out of " + count_of_keys(found.count));
  return fmt::to_string(fmt::join(told, ", "));
}

std::string ClientWords::of(const kv::Outcome& outcome) const {
  std::vector<std::string> told;
  for (const kv::Part& part : outcome.parts) {
    if (const auto* granted = std::get_if<kv::Granted>(&part)) return name_of_lease(granted->lease);
    if (const auto* found = std::get_if<kv::Ranged>(&part)) told.push_back(of(*found));
    if (const auto* gone = std::get_if<kv::Deleted>(&part))
      told.push_back(count_of_keys(gone->count) + " erased");
    if (const auto* decided = std::get_if<kv::Decided>(&part))
      told.emplace_back(decided->succeeded ? "true" : "false");
    if (const auto* written = std::get_if<kv::Written>(&part); written && written->previous)
      told.push_back("replaced " + of(written->previous));
  }
  if (told.empty()) told.emplace_back("done");
  return fmt::format("{} at revision {}", fmt::join(told, "; "), outcome.revision);
}

}  // namespace vesper::sim
