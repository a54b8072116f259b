#include "net/auth/gate.h"

#include <algorithm>

#include "net/api/etcd/errors.h"
#include "net/runtime.h"

namespace vesper::net::auth {

namespace {

// Of tokens, and of logins. Those that are forgotten are proved again when they come.
constexpr std::size_t kRemembered = 16 * 1024;
// About as many as scrypt allows. One wrong request counts up to four times.
constexpr int kMissesASecond = 16;

std::uint64_t seconds_since_1970() {
  return static_cast<std::uint64_t>(std::time(nullptr));
}

}  // namespace

Gate::Gate(Runtime& runtime, std::chrono::seconds token_time)
    : runtime_(runtime), token_time_(token_time), hasher_(runtime.loop()) {}

const kv::Users& Gate::users() const {
  static const kv::Users kNone;
  return runtime_.store() == nullptr ? kNone : runtime_.store()->users();
}

std::string_view Gate::verifier_of(std::string_view user) const {
  const kv::Users::User* const known = users().user(user);
  return known == nullptr ? std::string_view() : known->verifier;
}

std::optional<kv::Failure> Gate::refusal(kv::Caller caller, Need need) const {
  if (need == Need::kNothing) return std::nullopt;
  if (const auto why = users().refusal(caller)) return why;
  if (need == Need::kUser || users().may_do_all(caller)) return std::nullopt;
  return kv::Failure::kDenied;
}

// --- Tokens ---

// In steps, so that many logins give few different tokens.
std::uint64_t Gate::new_expiry() const {
  const auto time = static_cast<std::uint64_t>(token_time_.count());
  const std::uint64_t step = time / 100 + 1;
  return (seconds_since_1970() + time) / step * step + step;
}

// Nullptr: it has expired.
const Gate::KnownToken* Gate::use(KnownToken& token) const {
  if (token.expires <= seconds_since_1970()) return nullptr;
  token.expires = std::max(token.expires, new_expiry());
  return &token;
}

// Nullptr: it has expired, or is not genuine.
const Gate::KnownToken* Gate::use(const Token& token) {
  std::string text = token.text();
  if (const auto known = tokens_.find(text); known != tokens_.end()) return use(known->second);
  const std::string_view verifier = verifier_of(token.user);
  if (token.expires <= seconds_since_1970() || !token.is_proved_by(verifier)) return nullptr;
  if (tokens_.size() >= kRemembered) forget_unused_tokens();
  return use(tokens_[std::move(text)] = {{token.user, kv::password_id(verifier)}, token.expires});
}

// The quarter that was unused for the longest time. They fall back to the time of their login.
void Gate::forget_unused_tokens() {
  std::vector<decltype(tokens_)::iterator> all;
  all.reserve(tokens_.size());
  for (auto each = tokens_.begin(); each != tokens_.end(); ++each) all.push_back(each);
  const auto kept = all.begin() + std::ssize(all) / 4;
  std::nth_element(all.begin(), kept, all.end(),
                   [](auto a, auto b) { return a->second.expires < b->second.expires; });
  std::for_each(all.begin(), kept, [this](auto each) { tokens_.erase(each); });
}

bool Gate::keep_alive(const std::string& authorization) {
  if (authorization.empty()) return true;
  const auto said = parse_authorization(authorization);
  const auto* token = std::get_if<Token>(&said);
  return token == nullptr || use(*token) != nullptr;
}

std::string Gate::for_other_member(const std::string& authorization) const {
  const auto said = parse_authorization(authorization);
  const auto* token = std::get_if<Token>(&said);
  if (token == nullptr || !token->is_proved_by(verifier_of(token->user))) return authorization;
  return token->until(new_expiry(), verifier_of(token->user)).text();
}

// --- Without waiting ---

std::optional<kv::KeptCaller> Gate::identify(const Credentials& credentials) {
  const std::string& header = credentials.authorization;
  if (header.empty()) return kv::KeptCaller{credentials.certificate};
  const auto caller_of = [](const KnownToken* token) {
    return token == nullptr ? std::nullopt : std::optional(token->caller);
  };
  if (const auto known = tokens_.find(header); known != tokens_.end())
    return caller_of(use(known->second));
  const auto said = parse_authorization(header);
  if (const auto* given = std::get_if<Password>(&said)) {
    const Login* const login = known_login(*given, credentials.client);
    if (login != nullptr) return kv::KeptCaller{given->user, kv::password_id(login->verifier)};
  }
  const auto* token = std::get_if<Token>(&said);
  return token == nullptr ? std::nullopt : caller_of(use(*token));
}

// After a few wrong passwords, a client learns nothing here for the rest of the second. Or it could
// guess at the speed of the network, and only look for a quick success.
const Gate::Login* Gate::known_login(const Password& given, std::uint64_t client) {
  const auto known = logins_.find(given.user);
  if (known == logins_.end() || known->second.verifier != verifier_of(given.user)) return nullptr;
  if (std::exchange(missed_at_, seconds_since_1970()) != seconds_since_1970()) misses_.clear();
  const auto missed = misses_.find(client);
  if (missed != misses_.end() && missed->second >= kMissesASecond) return nullptr;
  const Login& login = known->second;
  if (login.fingerprint == fingerprint(given.password, salt_of(login.verifier))) return &login;
  ++misses_[client];
  return nullptr;
}

std::optional<kv::KeptCaller> Gate::admit_now(const Credentials& credentials, Need need) {
  if (need == Need::kNothing) return kv::KeptCaller();
  // After a restart, the node is not back yet at rules that it has enforced before.
  if (!was_current_ && runtime_.may_lack_rules()) return std::nullopt;
  // The node does not check an operator's rights again, and entries that wait may change them.
  if (need == Need::kRoot && runtime_.view().applied < runtime_.view().commit) return std::nullopt;
  std::optional<kv::KeptCaller> caller = identify(credentials);
  if (caller && refusal(caller->view(), need)) caller.reset();
  return caller;
}

// --- With waiting ---

void Gate::admit(Credentials credentials, Need need, Patience patience, Then<kv::KeptCaller> then) {
  when_current(patience, [=, this](std::optional<GrpcError> error) {
    error ? then(std::move(*error)) : decide(credentials, need, then);
  });
}

void Gate::decide(const Credentials& credentials, Need need, Then<kv::KeptCaller> then) {
  const auto judge = [this, need, then](kv::KeptCaller caller) {
    const auto why = refusal(caller.view(), need);
    why ? then(etcd::error_of(*why)) : then(std::move(caller));
  };
  if (auto caller = identify(credentials)) return judge(std::move(*caller));
  if (!users().is_enabled()) return then(kv::KeptCaller());
  const auto said = parse_authorization(credentials.authorization);
  const auto* given = std::get_if<Password>(&said);
  if (given == nullptr) return then(etcd::error_of(kv::Failure::kOldPassword));
  log_in(*given, credentials.client, [judge, then, user = given->user](Or<Login> result) {
    const auto* login = std::get_if<Login>(&result);
    login ? judge({user, kv::password_id(login->verifier)}) : then(std::get<GrpcError>(result));
  });
}

void Gate::log_in(const Password& given, std::uint64_t client, Then<Login> then) {
  if (const Login* const login = known_login(given, client)) return then(*login);
  if (!hasher_.has_room(client)) return then(too_many_requests());
  const std::string salt = salt_of(verifier_of(given.user));
  const auto check = [=, this](const std::optional<Key>& key) {
    if (!key) return then(too_many_requests());
    const std::string verifier(verifier_of(given.user));
    if (!is_verified(*key, verifier)) return then(etcd::wrong_password());
    if (logins_.size() >= kRemembered) logins_.clear();
    then(logins_[given.user] = {fingerprint(given.password, salt), *key, verifier});
  };
  hasher_.hash(given.password, salt, client, check);
}

void Gate::make_token(Password given, std::uint64_t client, Then<std::string> then) {
  const auto issue = [this, user = given.user, then](Or<Login> result) {
    const auto* login = std::get_if<Login>(&result);
    if (login == nullptr) return then(std::get<GrpcError>(result));
    then(Token::make(user, new_expiry(), login->key, login->verifier).text());
  };
  when_current(Patience::kLong, [=, this](std::optional<GrpcError> error) {
    if (!error && !users().is_enabled()) error = etcd::not_enabled();
    error ? then(std::move(*error)) : log_in(given, client, issue);
  });
}

void Gate::make_verifier(std::string password, std::uint64_t client, Then<std::string> then) {
  if (!hasher_.has_room(client)) return then(too_many_requests());
  const std::string salt = new_salt();
  hasher_.hash(std::move(password), salt, client, [salt, then](const std::optional<Key>& key) {
    key ? then(auth::verifier_of(*key, salt)) : then(too_many_requests());
  });
}

// --- The node ---

// Any linearizable read will do, even one that the rules deny.
void Gate::when_current(Patience patience, WhenCurrent then) {
  std::vector<std::byte> nothing;
  kv::encode_operation({kv::Transaction()}, nothing);
  const node::Request read = patience == Patience::kLong
                                 ? node::Request(node::Call{as_text(nothing)})
                                 : node::Get{.key = "health", .at_follower = true};
  const RequestId id = runtime_.new_request();
  runtime_.ask(id, read) ? void(waiting_.emplace(id, std::move(then))) : then(server_stopped());
}

bool Gate::answered(RequestId id, const node::Answer& answer) {
  auto waiting = waiting_.extract(id);
  if (!waiting) return false;
  std::optional<GrpcError> error;
  if (!etcd::is_read(answer)) error = etcd::no_leader();
  if (std::holds_alternative<node::Overloaded>(answer)) error = too_many_requests();
  was_current_ = was_current_ || !error;
  due_.emplace_back(std::move(waiting.mapped()), std::move(error));
  return true;
}

void Gate::after_turn() {
  if (due_.empty()) return;
  for (auto& [then, error] : std::exchange(due_, {})) then(std::move(error));
}

void Gate::ended() {
  after_turn();
  hasher_.stop();
  for (auto& [id, then] : std::exchange(waiting_, {})) then(server_stopped());
}

}  // namespace vesper::net::auth
