// Converts between the types of the public header <vesper/property.h> and the types of core and
// sim.
#pragma once

#include "core/base/time.h"
#include "sim/picture/client_words.h"
#include "sim/property/vesper/property.h"

namespace vesper::property {

// The upper limit for every time that a user passes in, and for every time in a plan.
constexpr Time kTimeMax = 1h;

inline Duration to_duration(Time time) {
  return Duration::milliseconds(time.count());
}
inline Time to_time(Instant at) {
  return Time((at - Instant()).nanoseconds() / 1'000'000);
}
KeyValue to_key_value(const kv::KeyValue& fields);

// Like kv::KeyRange, but owns its strings.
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
  // Returns one key range for each part (condition, read, write or otherwise()) of the transaction.
  static std::vector<Keys> keys(const Txn& txn);
  // `keys` must be the result of keys(txn). The returned transaction has views into both arguments.
  static kv::Transaction to_transaction(const Txn& txn, const std::vector<Keys>& keys);
  static std::string describe(const Txn& txn);
};

using sim::quote;
// Describes the operation in the words that pictures use, but does not shorten long values.
std::string words_for(const kv::Operation& operation);
std::string describe(const KeyValue& found);
std::string describe(const std::vector<KeyValue>& found);

// If the value is out of range, both functions throw a std::invalid_argument that mentions `name`.
void require_between(std::string_view name, std::int64_t value, std::int64_t least,
                     std::int64_t most);
void require_time(std::string_view name, Time time);

inline constexpr int kClientsMax = 64;

}  // namespace vesper::property
