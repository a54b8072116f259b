// Converts between the values of the public header and those of core and sim.
#pragma once

#include "core/base/time.h"
#include "sim/picture/client_words.h"
#include "sim/property/vesper/property.h"

namespace vesper::property {

// No time that a user gives, and no time in a plan, is longer.
constexpr Time kTimeMax = 1h;

inline Duration to_duration(Time time) {
  return Duration::milliseconds(time.count());
}
inline Time to_time(Instant at) {
  return Time((at - Instant()).nanoseconds() / 1'000'000);
}
KeyValue to_key_value(const kv::KeyValue& fields);

// A kv::KeyRange with its own bytes.
struct Keys {
  std::string key;
  std::string end;

  static Keys only(std::string_view one) { return {std::string(one), {}}; }
  static Keys with_prefix(std::string_view prefix);
  bool operator==(const Keys&) const = default;
  kv::KeyRange view() const { return {key, end}; }
  bool overlaps(const Keys& other) const {
    return key <= other.key ? view().reaches(other.key) : other.view().reaches(key);
  }
};

struct TxnParts {
  // One for each part.
  static std::vector<Keys> keys(const Txn& txn);
  // The result has views into `txn` and its keys.
  static kv::Transaction to_transaction(const Txn& txn, const std::vector<Keys>& keys);
  static std::string describe(const Txn& txn);
};

using sim::quote;
// As in pictures, but with whole values.
std::string words_for(const kv::Operation& operation);
std::string describe(const KeyValue& found);
std::string describe(const std::vector<KeyValue>& found);

// Both throw std::invalid_argument, and name the value.
void require_between(std::string_view name, std::int64_t value, std::int64_t least,
                     std::int64_t most);
void require_time(std::string_view name, Time time);

inline constexpr int kClientsMax = 64;

}  // namespace vesper::property
