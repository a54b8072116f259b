#include "core/store/users.h"

#include <algorithm>

#include "core/base/hash.h"
#include "core/base/limits.h"
#include "core/store/verifier.h"

namespace vesper::kv {

namespace {

constexpr std::size_t kRulesLengthBytes = 4;
// What is remembered about all users' permissions. Beyond it, that is worked out again.
constexpr std::size_t kAllowedBytes = 32 * limits::kRulesBytes;

// What one change takes in the encoding of all rules.
std::size_t size_in_rules(const ChangeRules& change) {
  std::vector<std::byte> bytes;
  encode_operation({change}, bytes);
  ByteWriter(bytes).varint(bytes.size());
  return bytes.size();
}

}  // namespace

std::uint64_t password_id(std::string_view verifier) {
  const std::string_view bcrypt = bcrypt_part(verifier);  // a completion keeps it
  return hash64(as_bytes(bcrypt.empty() ? verifier : bcrypt)) | 1;
}

OwnerId owner_of(std::string_view user) {
  return OwnerId(hash64(as_bytes(user), 1) | 1);
}

// --- Sets of keys ---

void KeySet::append(const KeyRange& keys) {
  std::string end = keys.end.empty() ? std::string(keys.key) + '\0' : std::string(keys.end);
  if (!runs_.empty() && runs_.back().second == kNoEnd) return;
  if (runs_.empty() || runs_.back().second < keys.key) {
    runs_.emplace_back(keys.key, std::move(end));
  } else if (end == kNoEnd || runs_.back().second < end) {
    runs_.back().second = std::move(end);
  }
}

std::string_view KeySet::reach(std::string_view key) const {
  const auto later = std::partition_point(runs_.begin(), runs_.end(),
                                          [key](const auto& run) { return run.first <= key; });
  if (later == runs_.begin()) return {};
  const std::string_view end = std::prev(later)->second;
  return end == kNoEnd || key < end ? end : std::string_view();
}

bool KeySet::covers(const KeyRange& keys) const {
  const std::string_view end = reach(keys.key);
  if (end.empty()) return false;
  return end == kNoEnd || (keys.end != kNoEnd && keys.end <= end);
}

// --- Callers ---

const Users::User* Users::user(std::string_view name) const {
  const auto found = users_.find(name);
  return found == users_.end() ? nullptr : &found->second;
}

std::optional<Failure> Users::refusal(Caller caller) const {
  if (!is_enabled_) return std::nullopt;
  if (caller.user.empty()) return Failure::kNoUser;
  const User* const known = user(caller.user);
  if (caller.password == 0) return known == nullptr ? Failure::kDenied : std::optional<Failure>();
  if (known != nullptr && password_id(known->verifier) == caller.password) return std::nullopt;
  return Failure::kOldPassword;
}

bool Users::may_do_all(Caller caller) const {
  return !is_enabled_ || user(caller.user)->roles.contains(kRoot);
}

const Users::Allowed& Users::allowed(Caller caller) const {
  if (const auto known = allowed_.find(caller.user); known != allowed_.end()) return known->second;
  if (allowed_bytes_ > kAllowedBytes) {
    allowed_.clear();
    allowed_bytes_ = 0;
  }
  std::vector<const Role::value_type*> all;
  for (const std::string& name : user(caller.user)->roles) {
    for (const auto& permission : roles_.at(name)) all.push_back(&permission);
  }
  std::sort(all.begin(), all.end(), [](auto* a, auto* b) { return *a < *b; });
  Allowed& made = allowed_[std::string(caller.user)];
  for (const auto* permission : all) {
    const KeyRange keys{permission->first.first, permission->first.second};
    if (permission->second != Rights::kWrite) made.read.append(keys);
    if (permission->second != Rights::kRead) made.write.append(keys);
    allowed_bytes_ += kRecordOverhead + keys.key.size() + keys.end.size();
  }
  return made;
}

// --- Changes ---

struct Users::Check {
  using Flaw = std::optional<Failure>;
  const Users& rules;

  Flaw if_full() const {
    return rules.encoded_size_ >= limits::kRulesBytes ? Failure::kTooManyRules : Flaw();
  }
  bool is_needed(std::string_view name) const { return rules.is_enabled_ && name == kRoot; }

  Flaw operator()(const SetAuth& set) const {
    if (!set.is_enabled) return {};
    const User* const root = rules.user(kRoot);
    if (root == nullptr) return Failure::kNoRootUser;
    return root->roles.contains(kRoot) ? Flaw() : Failure::kNoRootRole;
  }
  Flaw operator()(const SetUser& set) const {
    const User* const known = rules.user(set.user);
    if (set.is_new) return known != nullptr ? Failure::kUserExists : if_full();
    if (known == nullptr) return Failure::kUserNotFound;
    if (completes(set.verifier, known->verifier)) return {};  // less than doubles a user's size
    return set.verifier.size() > known->verifier.size() ? if_full() : Flaw();
  }
  Flaw operator()(const DropUser& drop) const {
    if (is_needed(drop.user)) return Failure::kInvalidChange;
    return rules.user(drop.user) == nullptr ? Failure::kUserNotFound : Flaw();
  }
  Flaw operator()(const AddRole& add) const {
    return rules.roles_.contains(add.role) ? Failure::kRoleExists : if_full();
  }
  Flaw operator()(const DropRole& drop) const {
    if (is_needed(drop.role)) return Failure::kInvalidChange;
    return rules.roles_.contains(drop.role) ? Flaw() : Failure::kRoleNotFound;
  }
  Flaw operator()(const Assign& assign) const {
    const User* const known = rules.user(assign.user);
    if (known == nullptr) return Failure::kUserNotFound;
    if (assign.is_granted) {
      const bool exists = assign.role == kRoot || rules.roles_.contains(assign.role);
      return exists ? if_full() : Failure::kRoleNotFound;
    }
    if (is_needed(assign.user) && assign.role == kRoot) return Failure::kInvalidChange;
    return known->roles.contains(assign.role) ? Flaw() : Failure::kRoleNotGranted;
  }
  Flaw operator()(const Permit& permit) const {
    const auto role = rules.roles_.find(permit.role);
    if (role == rules.roles_.end()) return Failure::kRoleNotFound;
    if (role->second.contains(Role::key_type(permit.keys.key, permit.keys.end))) return {};
    return permit.rights == Rights::kNone ? Failure::kPermissionNotGranted : if_full();
  }
};

struct Users::Apply {
  Users& rules;

  void count(const ChangeRules& rule) const { rules.rule_bytes_ += size_in_rules(rule); }
  void discount(const ChangeRules& rule) const { rules.rule_bytes_ -= size_in_rules(rule); }

  void operator()(const SetAuth& set) const { rules.is_enabled_ = set.is_enabled; }
  void operator()(const SetUser& set) const {
    if (const User* const old = rules.user(set.user)) discount({SetUser{set.user, old->verifier}});
    count({SetUser{set.user, set.verifier}});
    rules.users_[std::string(set.user)].verifier = set.verifier;
  }
  void operator()(const DropUser& drop) const {
    const User old = *rules.user(drop.user);
    for (const std::string& role : old.roles) (*this)(Assign{drop.user, role, false});
    discount({SetUser{drop.user, old.verifier}});
    rules.users_.erase(std::string(drop.user));
  }
  void operator()(const AddRole& add) const {
    count({add});
    rules.roles_.emplace(add.role, Role());
  }
  void operator()(const DropRole& drop) const {
    const std::string role(drop.role);
    auto holder = rules.holders_.lower_bound({role, ""});
    while (holder != rules.holders_.end() && holder->first == role) {
      const std::string name = (holder++)->second;
      (*this)(Assign{name, role, false});
    }
    for (const auto& [keys, rights] : rules.roles_.at(role))
      discount({Permit{role, {keys.first, keys.second}, rights}});
    discount({AddRole{role}});
    rules.roles_.erase(role);
  }
  void operator()(const Assign& assign) const {
    auto& [name, holder] = *rules.users_.find(assign.user);
    const std::string role(assign.role);
    if (!assign.is_granted) {
      discount({Assign{name, role}});
      holder.roles.erase(role);
      rules.holders_.erase({role, name});
    } else if (holder.roles.insert(role).second) {
      count({assign});
      rules.holders_.emplace(role, name);
    }
  }
  void operator()(const Permit& permit) const {
    Role& role = rules.roles_.find(permit.role)->second;
    const Role::key_type keys(permit.keys.key, permit.keys.end);
    if (const auto old = role.extract(keys))
      discount({Permit{permit.role, permit.keys, old.mapped()}});
    if (permit.rights == Rights::kNone) return;
    count({permit});
    role[keys] = permit.rights;
  }
};

std::optional<Failure> Users::check(const ChangeRules& change) const {
  return std::visit(Check{*this}, change.what);
}

std::size_t Users::apply(const ChangeRules& change) {
  const std::size_t before = rule_bytes_;
  const auto* set = std::get_if<SetUser>(&change.what);
  if (set == nullptr || !is_completion(change, set->user)) ++revision_;
  std::visit(Apply{*this}, change.what);
  on_changed();
  return std::max(before, rule_bytes_) - std::min(before, rule_bytes_);
}

void Users::end_tokens() {
  VESPER_CHECK(!is_enabled_ && revision_ > 0);
  ++token_epoch_;
  on_changed();
}

bool Users::is_completion(const ChangeRules& change, std::string_view name) const {
  const auto* set = std::get_if<SetUser>(&change.what);
  if (set == nullptr || set->is_new || set->user != name) return false;
  return user(name) != nullptr && completes(set->verifier, user(name)->verifier);
}

Result<Users> Users::make(const std::vector<ChangeRules>& changes, std::uint64_t revision,
                          std::uint64_t token_epoch) {
  VESPER_CHECK(revision > 0);
  Users rules;
  for (const ChangeRules& change : changes) {
    if (validate({change}) || rules.check(change))
      return Error{ErrorCode::kInvalid, "the users and roles contradict each other"};
    std::visit(Apply{rules}, change.what);
  }
  rules.revision_ = revision;
  rules.token_epoch_ = token_epoch;
  rules.on_changed();
  // They must still load when all verifiers are complete.
  std::size_t bytes = rules.encoded_size_;
  for (const auto& [name, each] : rules.users_) {
    if (each.verifier.size() == kBcryptBytes) bytes += kOwnVerifierBytes + 1;
  }
  if (bytes <= 2 * limits::kRulesBytes) return rules;
  return Error{ErrorCode::kLimit, "the users and roles exceed 1 MiB: remove some of them"};
}

void Users::on_changed() {
  allowed_.clear();
  allowed_bytes_ = 0;
  encoded_.clear();
  encoded_size_ = kRulesLengthBytes + sizeof revision_ + rule_bytes_ +
                  size_in_rules({SetAuth{is_enabled_}}) +
                  (token_epoch_ == 0 ? 0 : sizeof token_epoch_);
}

// --- Snapshots ---

const std::vector<std::byte>& Users::encoded() const {
  if (encoded_.empty() && encoded_size_ > 0) {
    encoded_ = encode();
    hash_ = hash64(encoded_);
  }
  return encoded_;
}

std::uint64_t Users::state_hash() const {
  return encoded().empty() ? 0 : hash_;
}

std::vector<std::byte> Users::encode() const {
  std::vector<std::byte> all;
  std::vector<std::byte> one;
  all.reserve(encoded_size_);
  ByteWriter out(all);
  const auto add = [&](const auto& change) {
    one.clear();
    encode_operation({ChangeRules{change}}, one);
    out.sized(one);
  };
  out.u32(0);
  out.u64(revision_);
  for (const auto& [name, role] : roles_) {
    add(AddRole{name});
    for (const auto& [keys, rights] : role) add(Permit{name, {keys.first, keys.second}, rights});
  }
  for (const auto& [name, user] : users_) {
    add(SetUser{name, user.verifier});
    for (const std::string& role : user.roles) add(Assign{name, role});
  }
  add(SetAuth{is_enabled_});
  if (token_epoch_ != 0) out.u64(token_epoch_);
  out.patch_u32(0, static_cast<std::uint32_t>(all.size() - kRulesLengthBytes));
  return all;
}

Status Users::load(ByteView& bytes) {
  const Error invalid{ErrorCode::kInvalid, "the users and roles are invalid"};
  if (bytes.size() < kRulesLengthBytes) return {};
  const std::size_t length = ByteReader(bytes).u32();
  if (revision_ != 0 || length > 2 * limits::kRulesBytes) return invalid;
  if (bytes.size() < kRulesLengthBytes + length) return {};
  ByteReader in(bytes.subspan(kRulesLengthBytes, length));
  revision_ = in.u64();
  while (in.ok() && in.remaining() > 0) {
    Operation operation;
    const bool is_valid = !decode_operation(in.sized(), operation);
    const auto* change = std::get_if<ChangeRules>(&operation.what);
    if (!is_valid || change == nullptr || check(*change)) return invalid;
    std::visit(Apply{*this}, change->what);
    if (std::holds_alternative<SetAuth>(change->what) && in.remaining() > 0)
      token_epoch_ = in.u64();
  }
  if (!in.ok() || revision_ == 0) return invalid;
  on_changed();
  bytes = bytes.subspan(kRulesLengthBytes + length);
  return {};
}

bool Users::is_sound() const {
  return revision_ == 0 ? !is_enabled_ : hash64(encode()) == state_hash();
}

}  // namespace vesper::kv
