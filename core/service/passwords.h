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

  // Encodes `expires` as a u64, followed by the user's name.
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
  std::string certificate;      // the user name in the client's verified certificate
  // Identifies the client by its address or its user. Each client has its own share of the limits.
  std::uint64_t client = 0;
};

// The fast cryptographic functions. PasswordHasher computes the slow hash.
class Cryptography {
 public:
  virtual ~Cryptography() = default;
  virtual std::string random_bytes(std::size_t count) = 0;
  virtual Key digest(std::string_view text) const = 0;
  virtual Key hmac(std::string_view key, std::string_view text) const = 0;
  // Compares in constant time.
  virtual bool is_equal(std::string_view one, std::string_view other) const = 0;
};

class PasswordScheme {
 public:
  explicit PasswordScheme(Cryptography& crypto) : crypto_(crypto), own_salt_(new_salt()) {}

  // A salt begins with the cost of the slow hash, so that later releases can raise the cost.
  std::string new_salt();
  // Returns a dummy salt if `verifier` is invalid, so that a login takes as long for an unknown
  // user as for a known user.
  static std::string salt_of(std::string_view verifier);
  std::string verifier_of(const Key& key, std::string_view salt) const;
  bool is_verified(const Key& key, std::string_view verifier) const;
  std::string new_bcrypt_setting(int cost);
  // Joins the setting and the digest to a bcrypt hash. Returns an empty string if `digest` is all
  // zeros, which means that bcrypt could not hash the password.
  static std::string bcrypt_of(const Key& digest, std::string_view setting);
  bool matches_bcrypt(const Key& digest, std::string_view hash) const;
  // A fast hash for recognising a password that was seen before. It is valid only within this
  // process.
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
