// Seeded and cheap stand-ins for the cryptographic functions. They resist no attacker.
#pragma once

#include "core/base/random.h"
#include "core/service/passwords.h"
#include "core/store/verifier.h"

namespace vesper::sim {

inline service::Key keyed_hash(std::string_view key, std::string_view text) {
  std::uint64_t word = hash64(as_bytes(text), hash64(as_bytes(key)));
  service::Key sum;
  for (char& each : sum) each = static_cast<char>(word = mix64(word, 1));
  return sum;
}

class SimCrypto final : public service::Cryptography {
 public:
  explicit SimCrypto(RandomStream draws) : draws_(draws) {}

  std::string random_bytes(std::size_t count) override {
    std::string bytes(count, '\0');
    for (char& each : bytes) each = static_cast<char>(draws_.next());
    return bytes;
  }
  service::Key digest(std::string_view text) const override { return keyed_hash({}, text); }
  service::Key hmac(std::string_view key, std::string_view text) const override {
    return keyed_hash(key, text);
  }
  bool is_equal(std::string_view one, std::string_view other) const override {
    return one == other;
  }

 private:
  RandomStream draws_;
};

// The first byte of a salt is the cost parameter of the slow hash.
inline constexpr std::string_view kFixedSalt = "\x0fsixteen of bytes";

// A verifier is the stored form of a password: the salt, then the digest of the slow hash.
inline std::string verifier_for(std::string_view password, std::string_view salt = kFixedSalt) {
  const service::Key key = keyed_hash(salt, password);
  const service::Key sum = keyed_hash({}, {key.data(), key.size()});
  return std::string(salt).append(sum.data(), sum.size());
}

// If the salt is a bcrypt setting (version, cost and salt), this imitates bcrypt: the result is
// text, and only the first 72 bytes of the password count.
inline service::Key slow_hash(std::string_view password, std::string_view salt) {
  if (salt.size() != kv::kBcryptSettingBytes) return keyed_hash(salt, password);
  service::Key sum = keyed_hash(salt, password.substr(0, 72));
  for (char& each : sum) each = kv::kBcryptAlphabet[static_cast<unsigned char>(each) % 64];
  return sum;
}

inline std::string bcrypt_for(std::string_view password, std::string_view setting) {
  return std::string(setting).append(slow_hash(password, setting).data(),
                                     kv::kBcryptBytes - setting.size());
}

inline bool is_password_of(std::string_view password, std::string_view verifier) {
  if (const std::string_view hash = kv::bcrypt_part(verifier); !hash.empty())
    return hash == bcrypt_for(password, hash.substr(0, kv::kBcryptSettingBytes));
  if (verifier.size() < sizeof(service::Key)) return false;
  return verifier ==
         verifier_for(password, verifier.substr(0, verifier.size() - sizeof(service::Key)));
}

}  // namespace vesper::sim
