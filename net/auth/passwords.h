// Passwords and tokens, by the scheme of SCRAM (RFC 5802). Pure, except new_salt.
//
//   key       scrypt of the password and a salt. Deliberately slow; stored nowhere
//   verifier  the salt, and SHA-256 of the key. It is in the log, in snapshots and in recordings
//   token     the user, its time of expiry, and the key masked by an HMAC of both with the verifier
//
// So every node can check a token, and nodes share no secret for that. Who has only the verifier
// cannot make a token. Who has only a token cannot change its time, and learns nothing about the
// password.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <variant>

namespace vesper::net::auth {

using Key = std::array<char, 32>;

// The salt of a verifier begins with the cost of its function, so that later builds can raise it.
std::string new_salt();
// Any text that is not a verifier has a salt too, so that an unknown user takes as long.
std::string salt_of(std::string_view verifier);
// Takes about 32 MiB and a tenth of a second. Nullopt: there is no memory.
std::optional<Key> slow_key(std::string_view password, std::string_view salt);
std::string verifier_of(const Key& key, std::string_view salt);
bool is_verified(const Key& key, std::string_view verifier);
// Fast, and for this process only: tells whether a password is the same as before.
Key fingerprint(std::string_view password, std::string_view salt);

struct Token {
  std::string user;
  std::uint64_t expires = 0;  // in seconds since 1970
  Key proof{};

  static Token make(std::string user, std::uint64_t expires, const Key& key,
                    std::string_view verifier);
  bool is_proved_by(std::string_view verifier) const;
  // The same with another time. Requires: is_proved_by(verifier).
  Token until(std::uint64_t time, std::string_view verifier) const;
  std::string text() const;
};
struct Password {
  std::string user;
  std::string password;
};
struct Garbled {};
// The header Authorization: a token, "Bearer" and a token, or "Basic" and a password. Takes any
// bytes.
std::variant<Garbled, Token, Password> parse_authorization(std::string_view header);

}  // namespace vesper::net::auth
