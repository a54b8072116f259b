// Defines the format of a verifier: what the store keeps in order to check a password
// (core/service/passwords.h). A verifier has one or both of these parts, in this order:
//
//   own     the cost and salt of vesper's slow hash, and a digest of its result; needed for tokens
//   bcrypt  the hash that etcd would keep, as text
//
// A verifier imported from etcd has only the bcrypt part. The user's first login adds the own part,
// which **completes** the verifier.
#pragma once

#include <cstddef>
#include <string_view>

namespace vesper::kv {

inline constexpr std::size_t kOwnVerifierBytes = 1 + 16 + 32;
// A bcrypt hash is a "setting" ("$2a$", two digits of cost, "$" and the salt) and then a digest.
inline constexpr std::size_t kBcryptSettingBytes = 7 + 22;
inline constexpr std::size_t kBcryptBytes = kBcryptSettingBytes + 31;
inline constexpr std::string_view kBcryptAlphabet =
    "./ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789";
// The highest bcrypt cost that a node accepts. Checking a password at this cost takes some seconds,
// and all other logins wait meanwhile.
inline constexpr int kBcryptCostMax = 16;

// The verifier of a user added with etcd's option no_password. No password matches it. Setting a
// password replaces an empty verifier, but leaves this verifier unchanged.
inline constexpr std::string_view kCertificateOnly = "-";

// Returns the cost in a bcrypt hash, or 0 if `text` is not a bcrypt hash.
int bcrypt_cost(std::string_view text);
inline bool is_usable_bcrypt(std::string_view text) {
  return bcrypt_cost(text) > 0 && bcrypt_cost(text) <= kBcryptCostMax;
}

// bcrypt_part() and own_part() return an empty view if the verifier lacks that part.
std::string_view bcrypt_part(std::string_view verifier);
inline std::string_view own_part(std::string_view verifier) {
  return verifier.substr(0, verifier.size() - bcrypt_part(verifier).size());
}

// Whether `next` has both parts, and `known` equals either `next` or the bcrypt part of `next`.
bool completes(std::string_view next, std::string_view known);

}  // namespace vesper::kv
