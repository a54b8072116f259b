#include "sim/check/clients/validity_model.h"

#include <algorithm>

#include "core/node/api/requests.h"

namespace vesper::sim {

namespace {

class ValidityModel {
  using Failure = kv::Failure;

 public:
  ValidityModel(const kv::Operation& operation, RequestLimits most) : most_(most) {
    check(operation);
  }
  const Flaws& flaws() const { return flaws_; }

 private:
  struct KeyWrite {
    kv::KeyRange keys;
    bool is_put = false;
  };

  void require(bool holds, Failure otherwise) {
    if (!holds) flaws_.insert(otherwise);
  }

  void check(const kv::Operation& operation) {
    std::visit([this](const auto& each) { this->check(each); }, operation.what);
  }
  void check(const kv::ChangeRules& change) {
    std::visit([this](const auto& each) { this->check(each); }, change.what);
  }
  void check(const auto& /*always valid*/) {}
  void check(const kv::KeyRange& keys) { require(!keys.key.empty(), Failure::kNoKey); }
  void check(const kv::Range& range) { check(range.keys); }
  void check(const kv::Delete& erase) {
    check(erase.keys);
    // As in etcd, a delete up to kNoEnd conflicts with no put.
    if (erase.keys.end != kv::kNoEnd) writes_.push_back({erase.keys, false});
  }
  void check(const kv::Put& put) {
    require(!put.key.empty(), Failure::kNoKey);
    require(put.least_version >= 0 && put.least_version <= std::int64_t{1} << 52,
            Failure::kMalformed);
    require(!put.keeps_value || put.value.empty(), Failure::kValueProvided);
    require(!put.keeps_lease || put.lease == 0, Failure::kLeaseProvided);
    require(put.ttl == 0 || (put.ttl > 0 && put.lease == 0 && !put.keeps_lease),
            Failure::kMalformed);
    require(put.ttl <= limits::kLeaseSeconds, Failure::kLeaseTooLong);
    writes_.push_back({{put.key, {}}, true});
  }
  void check(const kv::Grant& grant) {
    require(grant.lease != 0 && grant.seconds > 0, Failure::kMalformed);
    require(grant.seconds <= limits::kLeaseSeconds, Failure::kLeaseTooLong);
  }
  void check(const kv::Skip& skip) {
    require(skip.to <= kv::Revision{1} << 52, Failure::kMalformed);
  }
  void check(const kv::SetAlarm& set) {
    require(set.alarm.kind != kv::AlarmKind::kNone, Failure::kMalformed);
  }
  void check(const kv::SetUser& set) {
    require(!set.user.empty(), Failure::kNoUser);
    require(std::max(set.user.size(), set.verifier.size()) <= limits::kNameBytes,
            Failure::kTooLarge);
  }
  void check(const kv::AddRole& add) {
    require(!add.role.empty(), Failure::kNoRole);
    require(add.role.size() <= limits::kNameBytes, Failure::kTooLarge);
  }
  void check(const kv::Permit& permit) {
    const auto [key, end] = permit.keys;
    const bool has_key = end.empty() ? !key.empty() : end == kv::kNoEnd || key < end;
    require(has_key || permit.rights == kv::Rights::kNone, Failure::kInvalidChange);
    require(std::max(key.size(), end.size()) <= limits::kKeyBytes, Failure::kTooLarge);
  }

  void check(const kv::Transaction& all) {
    const std::size_t longest =
        std::max({all.compares.size(), all.success.size(), all.failure.size()});
    parts_ += all.compares.size() + all.success.size() + all.failure.size();
    path_length_ += longest;
    require(path_length_ <= most_.operations && parts_ <= most_.parts(),
            Failure::kTooManyOperations);
    for (const kv::Compare& each : all.compares) check(each.keys);
    check_branch(all.success);
    check_branch(all.failure);
    path_length_ -= longest;
  }

  void check_branch(const std::vector<kv::Operation>& branch) {
    for (const kv::Operation& each : branch) {
      if (node::is_any_of<kv::Delete, kv::Transaction, kv::Put>(each.what)) continue;
      require(node::is_any_of<kv::Range>(each.what), Failure::kMalformed);
      check(each);
    }
    // etcd looks for duplicate keys in this order.
    const std::size_t first = writes_.size();
    check_writers<kv::Delete>(branch, first);
    check_writers<kv::Transaction>(branch, first);
    check_writers<kv::Put>(branch, first);
  }

  // No put may hit a key that an earlier operation of the branch writes. The branch's writes begin
  // at writes_[first].
  template <class Kind>
  void check_writers(const std::vector<kv::Operation>& branch, std::size_t first) {
    for (const kv::Operation& each : branch) {
      if (!node::is_any_of<Kind>(each.what)) continue;
      const std::size_t own = writes_.size();
      check(each);
      for (std::size_t later = own; later < writes_.size(); ++later) {
        const std::string_view key = writes_[later].keys.key;
        for (std::size_t earlier = first; earlier < own && writes_[later].is_put; ++earlier) {
          const auto [from, end] = writes_[earlier].keys;
          require(end.empty() ? key != from : key < from || key >= end, Failure::kDuplicateKey);
        }
      }
    }
  }

  const RequestLimits most_;
  Flaws flaws_;
  std::vector<KeyWrite> writes_;
  std::size_t parts_ = 0;
  // Each enclosing transaction adds the length of its longest list: compares, success or failure.
  std::size_t path_length_ = 0;
};

}  // namespace

Flaws flaws_of(ByteView encoded, kv::Operation& decoded, RequestLimits most) {
  if (encoded.size() > most.operation_bytes()) return {kv::Failure::kTooLarge};
  // The decoder may stop early in a transaction that exceeds even the widest limits. `decoded` is
  // then incomplete, so the flaw kTooManyOperations is taken from the decoder's result.
  const bool is_huge = kv::decode_operation(encoded, decoded, RequestLimits::widest()) ==
                       kv::Failure::kTooManyOperations;
  Flaws flaws = ValidityModel(decoded, most).flaws();
  if (is_huge) flaws.insert(kv::Failure::kTooManyOperations);
  return flaws;
}

}  // namespace vesper::sim
