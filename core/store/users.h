// The access rules: users, their roles, and the permissions of the roles, as in etcd. They are part
// of the replicated state, so a write is judged by the rules at its place in the log, on every node
// alike. Store owns them. Passwords and tokens are in core/service/passwords.h.
#pragma once

#include <map>
#include <set>

#include "core/base/types.h"
#include "core/store/operation.h"

namespace vesper::kv {

// The role that may do everything. While the rules are enabled, the user of this name has it.
inline constexpr std::string_view kRoot = "root";

// Tells a user's passwords apart, so that a new one ends the tokens of the old. Not 0.
std::uint64_t password_id(std::string_view verifier);
// The owner of this user's sessions (sessions.h).
OwnerId owner_of(std::string_view user);

// A set of keys.
class KeySet {
 public:
  // Requires: the ranges come in the order of their first keys.
  void append(const KeyRange& keys);
  // Where the run of keys ends that contains this one: kNoEnd, or the first key that is not in the
  // set. Empty: this key is not.
  std::string_view reach(std::string_view key) const;
  // An empty range counts as its first key.
  bool covers(const KeyRange& keys) const;

  bool operator==(const KeySet&) const = default;
  void verify() const;

 private:
  std::vector<std::pair<std::string, std::string>> runs_;  // first key and end; they do not touch
};

class Users {
 public:
  struct User {
    std::string verifier;
    std::set<std::string, std::less<>> roles;
  };
  using Role = std::map<std::pair<std::string, std::string>, Rights>;  // by key and end
  // What a user who is not root may do.
  struct Allowed {
    KeySet read;
    KeySet write;
  };

  bool is_enabled() const { return is_enabled_; }
  // Counts the changes. 0: this cluster has never had a rule.
  std::uint64_t revision() const { return revision_; }
  // A token is valid only in the epoch of its login.
  std::uint64_t token_epoch() const { return token_epoch_; }
  const std::map<std::string, User, std::less<>>& users() const { return users_; }
  const std::map<std::string, Role, std::less<>>& roles() const { return roles_; }
  // Nullptr: there is none.
  const User* user(std::string_view name) const;

  // Why this caller may do nothing at all.
  std::optional<Failure> refusal(Caller caller) const;
  // These require that there is no such refusal. The reference is valid until the next call.
  bool may_do_all(Caller caller) const;
  const Allowed& allowed(Caller caller) const;
  // Builds from before there were users cannot read a name in an entry. So entries have none until
  // there is a rule.
  Caller for_log(Caller caller) const { return revision_ == 0 ? Caller() : caller; }

  // Both require a valid operation, and the second that the first finds nothing.
  std::optional<Failure> check(const ChangeRules& change) const;
  // Returns its effort, as the bytes of rules that it has changed.
  std::size_t apply(const ChangeRules& change);
  // Begins the next epoch. Requires: a change has just disabled the rules.
  void end_tokens();
  // Whether it only completes this user's verifier (verifier.h). Users may do that themselves, and
  // it does not count as a change.
  bool is_completion(const ChangeRules& change, std::string_view name) const;
  // The rules that these changes make from none, in linear time. Requires: revision > 0.
  // Errors: kInvalid, kLimit.
  static Result<Users> make(const std::vector<ChangeRules>& changes, std::uint64_t revision,
                            std::uint64_t token_epoch = 0);

  // For a snapshot: nothing at revision 0. Otherwise u32 length, u64 revision, and the changes that
  // make these rules from none, each as an operation after its length. The last is a SetAuth;
  // the u64 token epoch follows it, unless that is 0. The first call after a change is linear.
  const std::vector<std::byte>& encoded() const;
  // In constant time.
  std::size_t encoded_size() const { return encoded_size_; }
  // If an encoding is complete at the start of `bytes`, loads and removes it. Errors: kInvalid.
  Status load(ByteView& bytes);
  // Of encoded(), and as costly. 0 at revision 0.
  std::uint64_t state_hash() const;
  // Whether the rules in memory still match the hash. Linear.
  bool is_sound() const;

  void verify() const;

 private:
  struct Check;
  struct Apply;
  std::vector<std::byte> encode() const;
  void on_changed();

  bool is_enabled_ = false;
  std::uint64_t revision_ = 0;
  std::uint64_t token_epoch_ = 0;
  std::map<std::string, User, std::less<>> users_;
  std::map<std::string, Role, std::less<>> roles_;
  std::set<std::pair<std::string, std::string>> holders_;  // each role with each of its users
  std::size_t rule_bytes_ = 0;                             // of the users and roles in the encoding
  std::size_t encoded_size_ = 0;  // 0 during load() and make(), which have their own limit
  mutable std::vector<std::byte> encoded_;  // empty: nobody has asked since the last change
  mutable std::uint64_t hash_ = 0;          // of encoded_
  // Of the users that have asked since the last change, and about how much memory that takes.
  mutable std::map<std::string, Allowed, std::less<>> allowed_;
  mutable std::size_t allowed_bytes_ = 0;
};

}  // namespace vesper::kv
