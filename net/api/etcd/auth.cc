// The methods of the service Auth that need a password's hash, and the lists. Those come from this
// node's copy of the rules, once that is current. auth_requests.h has the other methods.
#include "net/api/etcd/auth_messages.h"
#include "net/api/etcd/auth_requests.h"
#include "net/api/etcd/conversation.h"

namespace vesper::net::etcd {

namespace {

class Authenticate final : public Conversation {
 public:
  using Conversation::Conversation;

 private:
  void take(std::string_view protobuf) override {
    auth::Password given = read_login(protobuf);
    auto then = from_gate(protobuf.size(), [this](const std::string& token) {
      reply(revision(), [&](const FieldOutput& to) { to.text(kTokenField, token); });
    });
    if (is_finished()) return;
    gate().make_token(std::move(given), opening_.credentials.client, then);
  }
};

// UserAdd and UserChangePassword.
class SetPassword final : public Conversation {
 public:
  SetPassword(const Opening& opening, bool is_new) : Conversation(opening), is_new_(is_new) {}

 private:
  void take(std::string_view protobuf) override {
    auto read = read_account(protobuf, is_new_);
    auto* const account = std::get_if<Account>(&read);
    if (account == nullptr) return finish(std::get<GrpcError>(read));
    const auto set = [this, user = account->user](const std::string& verifier) {
      call({kv::ChangeRules{kv::SetUser{user, verifier, is_new_}}},
           [this](const Outcome& done) { reply(done->revision); });
    };
    if (!account->password) return set({});
    auto then = from_gate(protobuf.size(), set);
    if (!is_finished()) gate().make_verifier(*account->password, opening_.credentials.client, then);
  }

  const bool is_new_;
};

enum class Listed : std::uint8_t { kStatus, kUsers, kRoles, kUser, kRole };

class ListRules final : public Conversation {
 public:
  ListRules(const Opening& opening, Listed what) : Conversation(opening), what_(what) {}

 private:
  void take(std::string_view protobuf) override {
    name_ = read_login(protobuf).user;
    when_current([this] {
      if (const auto why = refusal()) return finish(error_of(*why));
      reply(revision(), [this](const FieldOutput& to) { write(gate().users(), to); });
    });
  }

  // Users may see themselves and their own roles.
  std::optional<kv::Failure> refusal() const {
    const kv::Users& all = gate().users();
    if (what_ != Listed::kUser && what_ != Listed::kRole) return std::nullopt;
    const bool is_user = what_ == Listed::kUser;
    if (!all.may_do_all(caller()) &&
        !(is_user ? name_ == caller().user : all.user(caller().user)->roles.contains(name_))) {
      return kv::Failure::kDenied;
    }
    if (is_user ? all.users().contains(name_) : all.roles().contains(name_)) return std::nullopt;
    return is_user ? kv::Failure::kUserNotFound : kv::Failure::kRoleNotFound;
  }

  void write(const kv::Users& all, const FieldOutput& to) const {
    const auto name = [&to](const Field& list, const auto& each) { to.text(list, each.first); };
    switch (what_) {
      case Listed::kStatus:
        to.number(kAuthStatus["enabled"], all.is_enabled());
        return to.number(kAuthStatus["authRevision"], all.revision() + 1);
      case Listed::kUsers:
        return write_list(kUsersField, all.users(), to, name);
      case Listed::kRoles:
        return write_list(kRolesField, all.roles(), to, name);
      case Listed::kUser:
        return write_list(kRolesField, all.user(name_)->roles, to,
                          [&to](const Field& list, const auto& role) { to.text(list, role); });
      case Listed::kRole:
        return write_role(all.roles().at(name_), to);
    }
  }
  void write_role(const kv::Users::Role& role, const FieldOutput& to) const {
    const kv::Users::Role everything{{{"", std::string(kv::kNoEnd)}, kv::Rights::kBoth}};
    write_list(kPermissionsField, name_ == kv::kRoot ? everything : role, to,
               [&to](const Field& list, const kv::Users::Role::value_type& each) {
                 to.message(list, [&] {
                   to.number(kPermission["permType"], static_cast<int>(each.second) - 1);
                   to.bytes(kPermission["key"], each.first.first);
                   to.bytes(kPermission["range_end"], each.first.second);
                 });
               });
  }
  static void write_list(const Field& list, const auto& all, const FieldOutput& to, auto element) {
    if (all.empty()) return;
    to.begin_list(list);
    for (const auto& each : all) element(list, each);
    to.json("]");
  }

  const Listed what_;
  std::string name_;
};

constexpr Method kAuthMethods[] = {
    {"/etcdserverpb.Auth/Authenticate", "auth/authenticate", &kLoginRequest,
     open_conversation<Authenticate>, auth::Need::kNothing},
    {"/etcdserverpb.Auth/AuthStatus", "auth/status", &kEmpty,
     open_conversation<ListRules, Listed::kStatus>, auth::Need::kUser},
    {"/etcdserverpb.Auth/UserAdd", "auth/user/add", &kUserAddRequest,
     open_conversation<SetPassword, true>, auth::Need::kRoot},
    {"/etcdserverpb.Auth/UserChangePassword", "auth/user/changepw", &kPasswordRequest,
     open_conversation<SetPassword, false>, auth::Need::kRoot},
    {"/etcdserverpb.Auth/UserGet", "auth/user/get", &kNameRequest,
     open_conversation<ListRules, Listed::kUser>, auth::Need::kUser},
    {"/etcdserverpb.Auth/UserList", "auth/user/list", &kEmpty,
     open_conversation<ListRules, Listed::kUsers>, auth::Need::kRoot},
    {"/etcdserverpb.Auth/RoleGet", "auth/role/get", &kRoleRequest,
     open_conversation<ListRules, Listed::kRole>, auth::Need::kUser},
    {"/etcdserverpb.Auth/RoleList", "auth/role/list", &kEmpty,
     open_conversation<ListRules, Listed::kRoles>, auth::Need::kRoot},
};

}  // namespace

std::span<const Method> auth_methods() {
  return kAuthMethods;
}

}  // namespace vesper::net::etcd
