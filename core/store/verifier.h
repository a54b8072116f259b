// What the store keeps of a password (core/service/passwords.h). It has one or both of these parts:
//
//   own     the cost and the salt of the slow hash, and a digest of its result. Tokens need it
//   bcrypt  the hash that etcd would keep, as text. From cluster version 3 on
//
// A password from etcd has only the second part, until its first login **completes** the verifier.
#pragma once

#include <cstddef>
#include <string_view>

namespace vesper::kv {

inline constexpr std::size_t kOwnVerifierBytes = 1 + 16 + 32;
// "$2a$", two digits of cost, "$" and the salt are the setting. The digest follows it.
inline constexpr std::size_t kBcryptSettingBytes = 7 + 22;
inline constexpr std::size_t kBcryptBytes = kBcryptSettingBytes + 31;
inline constexpr std::string_view kBcryptAlphabet =
    "./ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789";
// The highest cost that a node checks. Such a check takes some seconds, and all other logins wait
// meanwhile.
inline constexpr int kBcryptCostMax = 16;

// The verifier of a user added with etcd's option no_password. No password matches it. Unlike
// an empty one, it stays when root sets a password.
inline constexpr std::string_view kCertificateOnly = "-";

// 0: the text is not a bcrypt hash.
int bcrypt_cost(std::string_view text);
inline bool is_usable_bcrypt(std::string_view text) {
  return bcrypt_cost(text) > 0 && bcrypt_cost(text) <= kBcryptCostMax;
}

// Both are empty if the verifier has no such part.
std::string_view bcrypt_part(std::string_view verifier);
inline std::string_view own_part(std::string_view verifier) {
  return verifier.substr(0, verifier.size() - bcrypt_part(verifier).size());
}

// Whether `next` has both parts, and `known` is the same or lacks only the first.
bool completes(std::string_view next, std::string_view known);

}  // namespace vesper::kv
