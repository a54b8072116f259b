// Handles logins, setting passwords, and reading users and roles. All other RBAC changes need no
// password hash, and are plain store operations (kv.cc).
#include "core/service/handlers.h"
#include "core/store/verifier.h"

namespace vesper::service {

namespace {

class AuthenticateHandler final : public HandlerOf<Authenticate> {
  using HandlerOf::HandlerOf;

  void run() override {
    after_read_index([this] {
      const auto then = [this](const Or<Token>& result) {
        const auto* token = std::get_if<Token>(&result);
        token != nullptr ? hand_out(*token) : finish(std::get<RpcError>(result));
      };
      authenticator().make_token(request_.login, options_.credentials.client, while_open(then));
    });
  }

  // Replies with the token. A user imported from etcd has only a bcrypt hash, which cannot verify
  // tokens. So at that user's first login, the completed verifier (core/store/verifier.h) is stored
  // before the reply. That write runs as the user, so it fails if the password has changed
  // meanwhile.
  void hand_out(const Token& token) {
    const std::optional<std::string> verifier = authenticator().completion_for(token);
    if (!verifier) return reply(revision(), token);
    act_as({token.user, kv::password_id(*verifier)});
    const kv::SetUser change{.user = token.user, .verifier = *verifier, .is_new = false};
    execute(Execute({kv::ChangeRules{change}}),
            [this, token](auto& done) { reply(done->revision, token); });
  }
};

class SetPasswordHandler final : public HandlerOf<SetPassword> {
  using HandlerOf::HandlerOf;

  void run() override {
    const auto set = [this](const Or<std::string>& verifier) {
      if (const auto* error = std::get_if<RpcError>(&verifier)) return finish(*error);
      const auto go_on = [this, verifier] { write(std::get<std::string>(verifier)); };
      request_.is_new || known_user() != nullptr ? go_on() : after_read_index(go_on);
    };
    if (request_.is_certificate_only) return write(kv::kCertificateOnly);
    if (!request_.password) return set(std::string());
    if (request_.is_hashed) return after_read_index([this, set] { set(checked_hash()); });
    authenticator().make_verifier(*request_.password, options_.credentials.client, while_open(set));
  }

  const kv::Users::User* known_user() { return authenticator().users().user(request_.user); }

  // As in etcd, a new password for a certificate-only user is ignored without an error.
  void write(std::string_view verifier) {
    const kv::Users::User* const known = request_.is_new ? nullptr : known_user();
    if (known != nullptr && known->verifier == kv::kCertificateOnly)
      verifier = kv::kCertificateOnly;
    const kv::SetUser change{request_.user, verifier, request_.is_new};
    execute(Execute({kv::ChangeRules{change}}), [this](auto& done) { reply(done->revision); });
  }

  Or<std::string> checked_hash() const {
    if (!kv::is_usable_bcrypt(*request_.password)) {
      return RpcError{
          Code::kInvalidArgument,
          "etcdserver: hashedPassword must be a bcrypt hash in base64, with a cost of at most " +
              std::to_string(kv::kBcryptCostMax)};
    }
    return *request_.password;
  }
};

class GetRulesHandler final : public HandlerOf<GetRules> {
  using HandlerOf::HandlerOf;
  using What = GetRules::What;

  void run() override {
    after_rights_check([this] {
      const kv::Users& all = authenticator().users();
      const auto why = refusal(all);
      why ? finish(error_of(*why)) : reply(revision(), part_of(all));
    });
  }

  // Users may see themselves and their own roles.
  std::optional<kv::Failure> refusal(const kv::Users& all) const {
    const auto& [what, name] = request_;
    if (what != What::kUser && what != What::kRole) return std::nullopt;
    const bool is_user = what == What::kUser;
    if (!all.may_do_all(caller()) &&
        !(is_user ? name == caller().user : all.user(caller().user)->roles.contains(name))) {
      return kv::Failure::kDenied;
    }
    if (is_user ? all.users().contains(name) : all.roles().contains(name)) return std::nullopt;
    return is_user ? kv::Failure::kUserNotFound : kv::Failure::kRoleNotFound;
  }

  static std::vector<std::string> names_of(const auto& all) {
    std::vector<std::string> names;
    for (const auto& each : all) names.push_back(each.first);
    return names;
  }

  ReplyBody part_of(const kv::Users& all) const {
    const auto& [what, name] = request_;
    if (what == What::kStatus) return AuthStatus{all.is_enabled(), all.revision() + 1};
    if (what == What::kUsers) return UserNames{names_of(all.users())};
    if (what == What::kRoles) return RoleNames{names_of(all.roles())};
    if (what == What::kUser)
      return RoleNames{{all.user(name)->roles.begin(), all.user(name)->roles.end()}};
    const kv::Users::Role everything{{{"", std::string(kv::kNoEnd)}, kv::Rights::kBoth}};
    return Permissions{name == kv::kRoot ? everything : all.roles().at(name)};
  }
};

}  // namespace

SharedHandler handler_for(Opening&& opening, Authenticate request) {
  return std::make_shared<AuthenticateHandler>(std::move(opening), std::move(request),
                                               Need::kNothing);
}

SharedHandler handler_for(Opening&& opening, SetPassword request) {
  return std::make_shared<SetPasswordHandler>(std::move(opening), std::move(request), Need::kRoot);
}

SharedHandler handler_for(Opening&& opening, GetRules request) {
  const bool lists =
      request.what == GetRules::What::kUsers || request.what == GetRules::What::kRoles;
  Need need = lists ? Need::kRoot : Need::kUser;
  if (request.what == GetRules::What::kStatus) need = Need::kNothing;
  return std::make_shared<GetRulesHandler>(std::move(opening), std::move(request), need);
}

}  // namespace vesper::service
