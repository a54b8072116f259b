#include "core/store/operation.h"

#include <algorithm>
#include <set>
#include <span>

#include "core/base/hash.h"
#include "core/base/limits.h"

namespace vesper::kv {

namespace {

using Flaw = std::optional<Failure>;

// For a revision or a version that a client sets. JavaScript's numbers are exact up to 2^53.
constexpr std::int64_t kHighestNumber = std::int64_t{1} << 52;

// `room`: how long a list in a transaction may be. A transaction leaves to the nested ones what its
// longest list does not use, as in etcd.
struct FindFlaw {
  std::size_t room = 0;
  bool is_nested = false;

  Flaw operator()(const KeyRange& keys) const {
    return keys.key.empty() ? Failure::kNoKey : Flaw();
  }
  Flaw operator()(const Range& range) const { return (*this)(range.keys); }
  Flaw operator()(const Delete& erase) const { return (*this)(erase.keys); }
  Flaw operator()(const Put& put) const {
    if (put.key.empty()) return Failure::kNoKey;
    if (put.least_version < 0 || put.least_version > kHighestNumber) return Failure::kMalformed;
    if (put.keeps_value && !put.value.empty()) return Failure::kValueProvided;
    if (put.ttl < 0 || (put.ttl > 0 && (put.lease != 0 || put.keeps_lease)))
      return Failure::kMalformed;
    if (put.ttl > limits::kLeaseSeconds) return Failure::kLeaseTooLong;
    return put.keeps_lease && put.lease != 0 ? Failure::kLeaseProvided : Flaw();
  }
  Flaw operator()(const Transaction& all) const {
    const auto longest = std::max({all.compares.size(), all.success.size(), all.failure.size()});
    if (longest > room) return Failure::kTooManyOperations;
    for (const Compare& compare : all.compares) {
      if (const Flaw flaw = (*this)(compare.keys)) return flaw;
    }
    for (const auto* branch : {&all.success, &all.failure}) {
      for (const Operation& each : *branch) {
        if (const Flaw flaw = std::visit(FindFlaw{room - longest, true}, each.what)) return flaw;
      }
    }
    return {};
  }
  Flaw operator()(const Compact&) const { return if_nested(); }
  Flaw operator()(const Revoke&) const { return if_nested(); }
  Flaw operator()(const List&) const { return if_nested(); }
  Flaw operator()(const Skip& skip) const {
    return skip.to > kHighestNumber ? Failure::kMalformed : if_nested();
  }
  Flaw operator()(const SetAlarm& set) const {
    return set.alarm.kind == AlarmKind::kNone ? Failure::kMalformed : if_nested();
  }
  Flaw operator()(const Grant& grant) const {
    if (grant.lease == 0 || grant.seconds <= 0) return Failure::kMalformed;
    return grant.seconds > limits::kLeaseSeconds ? Failure::kLeaseTooLong : if_nested();
  }
  Flaw operator()(const ChangeRules& change) const {
    const Flaw flaw = std::visit(*this, change.what);
    return flaw ? flaw : if_nested();
  }
  Flaw operator()(const SetAuth&) const { return {}; }
  Flaw operator()(const SetUser& set) const {
    if (set.user.empty()) return Failure::kNoUser;
    return if_longer({set.user, set.verifier}, limits::kNameBytes);
  }
  Flaw operator()(const DropUser&) const { return {}; }
  Flaw operator()(const AddRole& add) const {
    return add.role.empty() ? Failure::kNoRole : if_longer({add.role}, limits::kNameBytes);
  }
  Flaw operator()(const DropRole&) const { return {}; }
  Flaw operator()(const Assign&) const { return {}; }
  Flaw operator()(const Permit& permit) const {
    const auto [key, end] = permit.keys;
    const bool has_key = end.empty() ? !key.empty() : permit.keys.reaches(key);
    if (!has_key && permit.rights != Rights::kNone) return Failure::kInvalidChange;
    return if_longer({key, end}, limits::kKeyBytes);
  }
  static Flaw if_longer(std::initializer_list<std::string_view> texts, std::size_t most) {
    const auto is_longer = [most](std::string_view text) { return text.size() > most; };
    return std::any_of(texts.begin(), texts.end(), is_longer) ? Failure::kTooLarge : Flaw();
  }
  Flaw if_nested() const { return is_nested ? Failure::kMalformed : Flaw(); }
};

struct Touched {
  KeyRange keys;
  bool is_put = false;
  const Operation* within = nullptr;  // of the branch that is being checked

  // etcd overlooks a put in a deleted range without an end, and its clients may rely on that.
  bool covers(const Touched& put) const {
    return put.is_put && keys.end != kNoEnd && keys.key <= put.keys.key &&
           keys.reaches(put.keys.key);
  }
};

// Whether a write covers a put of a later operation. As in etcd, deletes count as first and puts as
// last, so a nested transaction may delete what an earlier nested one puts.
bool has_overlap(std::span<Touched> writes) {
  std::ranges::stable_sort(writes, {}, [](const Touched& each) {
    if (std::holds_alternative<Transaction>(each.within->what)) return 1;
    return each.is_put ? 2 : 0;
  });
  std::set<std::string_view> later_puts;
  for (std::size_t end = writes.size(), at = end; end > 0;) {
    for (; at > 0 && writes[at - 1].within == writes[end - 1].within; --at) {
      const auto put = later_puts.lower_bound(writes[at - 1].keys.key);
      if (put != later_puts.end() && writes[at - 1].covers({{*put, {}}, true})) return true;
    }
    for (; end > at; --end) {
      if (writes[end - 1].is_put) later_puts.insert(writes[end - 1].keys.key);
    }
  }
  return false;
}

// Appends what the operation may write. False: two writes of one key may both be carried out.
bool collect_writes(const Operation& operation, std::vector<Touched>& all) {
  if (const auto* put = std::get_if<Put>(&operation.what)) all.push_back({{put->key, {}}, true});
  if (const auto* erase = std::get_if<Delete>(&operation.what)) all.push_back({erase->keys, false});
  const auto* transaction = std::get_if<Transaction>(&operation.what);
  if (transaction == nullptr) return true;
  for (const auto* branch : {&transaction->success, &transaction->failure}) {
    const std::size_t first = all.size();
    for (const Operation& each : *branch) {
      const std::size_t own = all.size();
      if (!collect_writes(each, all)) return false;
      for (std::size_t i = own; i < all.size(); ++i) all[i].within = &each;
    }
    const bool has_two_writers = first < all.size() && all[first].within != all.back().within;
    if (has_two_writers && has_overlap({all.data() + first, all.size() - first})) return false;
  }
  return true;
}

struct HashParts {
  std::uint64_t hash = 0;

  void add(auto... numbers) { ((hash = mix64(hash, static_cast<std::uint64_t>(numbers))), ...); }
  void add_all(const std::vector<Record>& records) {
    for (const Record& record : records) add(record.hash());
  }
  void operator()(const Ranged& part) {
    add(part.revision, part.count, part.has_more, part.keys_only);
    add_all(part.records);
  }
  void operator()(const Deleted& part) {
    add(part.revision, part.count);
    add_all(part.previous);
  }
  void operator()(const Written& part) {
    add(part.revision, part.previous ? part.previous.hash() : 0, part.is_new);
  }
  void operator()(const Decided& part) { add(part.succeeded, part.operations); }
  void operator()(const Granted& part) { add(part.lease, part.seconds); }
  void operator()(const Done&) {}
};

}  // namespace

std::uint64_t hash_of(const Outcome& outcome) {
  HashParts parts;
  parts.add(outcome.revision);
  for (const Part& part : outcome.parts) {
    parts.add(part.index());
    std::visit(parts, part);
  }
  return parts.hash;
}

std::optional<Failure> validate(const Operation& operation, RequestLimits most) {
  return std::visit(FindFlaw{most.operations}, operation.what);
}

bool has_duplicate_key(const Operation& operation) {
  std::vector<Touched> writes;
  return std::holds_alternative<Transaction>(operation.what) && !collect_writes(operation, writes);
}

bool has_put(const Operation& operation) {
  const auto* transaction = std::get_if<Transaction>(&operation.what);
  if (transaction == nullptr) return std::holds_alternative<Put>(operation.what);
  return std::ranges::any_of(transaction->success, has_put) ||
         std::ranges::any_of(transaction->failure, has_put);
}

bool has_least_version(const Operation& operation) {
  if (const auto* put = std::get_if<Put>(&operation.what)) return put->least_version != 0;
  const auto* transaction = std::get_if<Transaction>(&operation.what);
  return transaction != nullptr && (std::ranges::any_of(transaction->success, has_least_version) ||
                                    std::ranges::any_of(transaction->failure, has_least_version));
}

std::int64_t least_ttl(const Operation& operation) {
  if (const auto* put = std::get_if<Put>(&operation.what)) return put->ttl;
  const auto* transaction = std::get_if<Transaction>(&operation.what);
  if (transaction == nullptr) return 0;
  std::int64_t least = 0;
  for (const auto* branch : {&transaction->success, &transaction->failure}) {
    for (const Operation& each : *branch) {
      const std::int64_t ttl = least_ttl(each);
      if (ttl != 0 && (least == 0 || ttl < least)) least = ttl;
    }
  }
  return least;
}

Access access_of(const Operation& operation) {
  if (std::holds_alternative<List>(operation.what)) return Access::kRead;
  if (const auto* range = std::get_if<Range>(&operation.what)) {
    return range->serializable ? Access::kLocalRead : Access::kRead;
  }
  const auto* transaction = std::get_if<Transaction>(&operation.what);
  if (transaction == nullptr) return Access::kWrite;
  if (transaction->success.empty() && transaction->failure.empty()) return Access::kRead;
  Access most = Access::kLocalRead;
  for (const auto* branch : {&transaction->success, &transaction->failure}) {
    for (const Operation& each : *branch) {
      const bool is_range = std::holds_alternative<Range>(each.what);
      most = std::max({most, access_of(each), is_range ? Access::kLocalRead : Access::kRead});
    }
  }
  return most;
}

}  // namespace vesper::kv
