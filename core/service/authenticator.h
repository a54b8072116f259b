// Finds out who sends a request: by a token, a password or a certificate. What that user may do
// with keys is decided by the store (core/store/rights.h), at the request's place in the log.
//
// This node's copy of the access rules may be out of date. So before the node refuses a client, it
// brings that copy up to date with a read barrier (a dummy linearizable read).
#pragma once

#include "core/service/answers.h"
#include "core/service/hash_queue.h"

namespace vesper::service {

// What a call needs while the access rules are enabled.
enum class Need : std::uint8_t { kNothing, kUser, kRoot };

template <class Value>
using Or = std::variant<Value, RpcError>;

class Authenticator {
 public:
  // A callback that is called exactly once: immediately, or after a password has been hashed.
  template <class Value>
  using Then = std::function<void(const Or<Value>&)>;

  Authenticator(const Environment& environment, const Config& config)
      : replica_(environment.replica),
        clock_(environment.wall_clock),
        token_seconds_(config.token_seconds),
        renews_tokens_(config.renews_tokens),
        accepts_passwords_(config.accepts_passwords),
        remembered_max_(config.remembered_max),
        bcrypt_cost_(config.bcrypt_cost),
        scheme_(environment.crypto),
        hashes_(environment.hasher) {}

  void stop() { hashes_.forget_waiters(); }
  void on_hashed(const std::optional<Key>& key) { hashes_.on_hashed(key); }

  // This node's copy of the access rules.
  const kv::Users& users() const;
  std::optional<kv::Failure> refusal(kv::Caller caller, Need need) const;

  // Returns the caller if it can be admitted without waiting. After nullopt, use `admit`.
  std::optional<kv::KeptCaller> admit_now(const Credentials& credentials, Need need);
  // Call `admit` and `make_token` right after a read barrier.
  void admit(const Credentials& credentials, Need need, const Then<kv::KeptCaller>& then);
  void make_token(const Password& given, std::uint64_t client, const Then<Token>& then);
  void make_verifier(const std::string& password, std::uint64_t client,
                     const Then<std::string>& then);
  // Returns the verifier that must be stored before the token is valid, if any. There is such a
  // verifier at the first login of a user who has only a bcrypt hash, as after an import from etcd.
  // Call this function right after make_token has delivered the token.
  std::optional<std::string> completion_for(const Token& token) const;

  // Records another use of an admitted call's token, which may renew the token. Returns false if
  // the token has expired.
  bool keep_alive(const Authorization& authorization);
  // Returns the authorization to send with a relayed request. A token is reissued with a new expiry
  // time, because the other member does not know that the token was renewed here.
  Authorization for_other_member(const Authorization& authorization) const;

  void verify() const;

 private:
  struct Login {
    Key fingerprint;
    Key key;
    std::string verifier;
  };
  struct KnownToken {
    kv::KeptCaller caller;
    std::uint64_t expires = 0;  // each use extends it, if renews_tokens_ is set
    std::uint64_t epoch = 0;
  };

  std::string_view verifier_of(std::string_view user) const;
  std::optional<kv::KeptCaller> identify(const Credentials& credentials);
  std::uint64_t new_expiry() const;
  const KnownToken* use(const Token& token);
  void forget_unused_tokens();
  const Login* known_login(const Password& given, std::uint64_t client);
  void log_in(const Password& given, std::uint64_t client, const Then<Login>& then);
  void log_in_by_bcrypt(const Password& given, std::uint64_t client, const Then<Login>& then);
  void log_in_by_key(const Password& given, std::uint64_t client, const std::string& proved,
                     const Then<Login>& then);
  bool is_current(const Login& login, std::string_view user) const;

  const Replica& replica_;
  const WallClock& clock_;
  const std::uint64_t token_seconds_;
  const bool renews_tokens_;
  const bool accepts_passwords_;
  const std::size_t remembered_max_;
  const int bcrypt_cost_;
  PasswordScheme scheme_;
  HashQueue hashes_;
  // The verified tokens. The map's key begins with a hash of Token::proof, so that the timing of a
  // lookup does not leak the proof's bytes.
  std::map<std::pair<std::uint64_t, Token>, KnownToken> tokens_;
  std::map<std::string, Login, std::less<>> logins_;  // each user's last successful login
  std::map<std::uint64_t, int> misses_;               // wrong passwords in one second, by client
  std::uint64_t missed_at_ = 0;                       // the second that misses_ covers
};

}  // namespace vesper::service
