// Passwords and tokens, by the scheme of SCRAM (RFC 5802).
//
//   key       a slow hash of the password and a salt; stored nowhere
//   verifier  the salt, and a digest of the key. It is in the log, in snapshots and in recordings
//   token     the claims (the user and the time of expiry), and the key masked by an HMAC of the
//             claims. The HMAC's secret is the verifier plus the token epoch (core/store/users.h)
//
// So every node can check a token, and nodes share no secret for that. Somebody who has only the
// verifier cannot make a token. Somebody who has only a token cannot change its time, and learns
// nothing about the password. A bcrypt hash cannot support such tokens, so it is used only to check
// a user's first login, which adds the salt and the digest to the verifier (core/store/verifier.h).
#pragma once

#include <array>
#include <cstdint>
#include <string>
#include <string_view>
#include <variant>

namespace vesper::service {

using Key = std::array<char, 32>;

struct Token {
  std::string user;
  std::uint64_t expires = 0;  // in seconds since 1970
  Key proof{};

  // u64 `expires`, then the user.
  std::string claims() const;
  auto operator<=>(const Token&) const = default;
};
struct Password {
  std::string user;
  std::string password;
};
struct Garbled {};
using Authorization = std::variant<std::monostate, Garbled, Token, Password>;

// Who a client says it is.
struct Credentials {
  Authorization authorization;  // not checked yet
  std::string certificate;      // the user that its checked certificate names
  std::uint64_t client = 0;  // stands for its address or its user; each has a share of the limits
};

// The fast cryptographic functions. PasswordHasher computes the slow hash.
class Cryptography {
 public:
  virtual ~Cryptography() = default;
  virtual std::string random_bytes(std::size_t count) = 0;
  virtual Key digest(std::string_view text) const = 0;
  virtual Key hmac(std::string_view key, std::string_view text) const = 0;
  // In constant time.
  virtual bool is_equal(std::string_view one, std::string_view other) const = 0;
};

class PasswordScheme {
 public:
  explicit PasswordScheme(Cryptography& crypto) : crypto_(crypto), own_salt_(new_salt()) {}

  // A salt begins with the cost of the slow hash, so that later builds can raise it.
  std::string new_salt();
  // Any text that is not a verifier has a salt too, so that an unknown user takes as long.
  static std::string salt_of(std::string_view verifier);
  std::string verifier_of(const Key& key, std::string_view salt) const;
  bool is_verified(const Key& key, std::string_view verifier) const;
  std::string new_bcrypt_setting(int cost);
  // Empty: bcrypt has no digest of this password.
  static std::string bcrypt_of(const Key& digest, std::string_view setting);
  bool matches_bcrypt(const Key& digest, std::string_view hash) const;
  // Fast, and for this process only: tells whether a password is the same as before.
  Key fingerprint(std::string_view password, std::string_view salt) const;

  Token make_token(std::string user, std::uint64_t expires, const Key& key,
                   std::string_view verifier, std::uint64_t epoch = 0) const;
  // The key of the password, if the token is genuine.
  Key key_in(const Token& token, std::string_view verifier, std::uint64_t epoch = 0) const;
  bool is_genuine(const Token& token, std::string_view verifier, std::uint64_t epoch = 0) const {
    return !verifier.empty() && is_verified(key_in(token, verifier, epoch), verifier);
  }

 private:
  Cryptography& crypto_;
  const std::string own_salt_;
};

}  // namespace vesper::service
