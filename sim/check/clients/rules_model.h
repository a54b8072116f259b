// What the access rules must say, in the simplest way: lists that are searched from end to end. It
// shares only the types of operations, and the ids of passwords, with core/store. A value.
#pragma once

#include <functional>
#include <map>
#include <set>

#include "core/store/users.h"

namespace vesper::sim {

class RulesModel {
 public:
  RulesModel() = default;
  // The rules of a restored or forced store.
  explicit RulesModel(const kv::Users& users);

  // Makes the change, or says why not.
  std::optional<kv::Failure> change(const kv::ChangeRules& change);
  // The user whose verifier this completes (core/store/verifier.h). That counts as no change.
  std::optional<std::string_view> completed_by(const kv::ChangeRules& change) const;

  using KeysOfLease = std::function<std::vector<std::string_view>(kv::LeaseId)>;
  std::optional<kv::Failure> refusal(const kv::Operation& operation, kv::Caller caller,
                                     const KeysOfLease& keys_of) const;
  bool is_enabled() const { return is_enabled_; }
  // How many changes have succeeded.
  std::uint64_t changes() const { return changes_; }
  // How often enabled rules were disabled.
  std::uint64_t disablings() const { return disablings_; }
  const auto& verifiers() const { return verifiers_; }
  const auto& roles() const { return roles_; }
  const auto& assigned() const { return assigned_; }
  const auto& permitted() const { return permitted_; }

 private:
  using Name = std::string;
  using Outcome = std::optional<kv::Failure>;
  Outcome make(const kv::SetAuth& set);
  Outcome make(const kv::SetUser& set);
  Outcome make(const kv::DropUser& drop);
  Outcome make(const kv::AddRole& add);
  Outcome make(const kv::DropRole& drop);
  Outcome make(const kv::Assign& assign);
  Outcome make(const kv::Permit& permit);
  bool may(const Name& user, kv::Rights right, std::string_view key) const;
  bool may(const Name& user, kv::Rights right, kv::KeyRange keys) const;
  bool may(const Name& user, const kv::Operation& operation, const KeysOfLease& keys_of) const;

  bool is_enabled_ = false;
  std::uint64_t changes_ = 0;
  std::uint64_t disablings_ = 0;
  std::map<Name, std::string> verifiers_;  // of all users
  std::set<Name> roles_;
  std::set<std::pair<Name, Name>> assigned_;                                    // user, role
  std::map<std::tuple<Name, std::string, std::string>, kv::Rights> permitted_;  // role, key, end
};

}  // namespace vesper::sim
