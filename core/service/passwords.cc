#include "core/service/passwords.h"

#include <fmt/format.h>

#include "core/base/bytes.h"
#include "core/store/verifier.h"

namespace vesper::service {

constexpr char kHashCost = 15;  // scrypt's N is 2 to this power
constexpr char kHashCostMax = 18;
constexpr std::size_t kSaltBytes = 1 + 16;
static_assert(kSaltBytes + sizeof(Key) == kv::kOwnVerifierBytes);

std::string Token::claims() const {
  FieldWriter<sizeof expires> time;
  time.u64(expires);
  return std::string(as_text(time.view())) + user;
}

std::string PasswordScheme::new_salt() {
  return kHashCost + crypto_.random_bytes(kSaltBytes - 1);
}

std::string PasswordScheme::salt_of(std::string_view verifier) {
  // For a bare bcrypt hash, the salt is derived from bcrypt's salt, so that all members compute the
  // same verifier at the user's first login.
  if (kv::is_usable_bcrypt(verifier))
    return kHashCost +
           std::string(verifier.substr(kv::kBcryptSettingBytes - kSaltBytes, kSaltBytes - 1));
  verifier = kv::own_part(verifier);
  const bool is_one =
      verifier.size() == kSaltBytes + sizeof(Key) && verifier[0] > 0 && verifier[0] <= kHashCostMax;
  return is_one ? std::string(verifier.substr(0, kSaltBytes)) : std::string(kSaltBytes, kHashCost);
}

std::string PasswordScheme::verifier_of(const Key& key, std::string_view salt) const {
  const Key sum = crypto_.digest({key.data(), key.size()});
  return std::string(salt).append(sum.data(), sum.size());
}

bool PasswordScheme::is_verified(const Key& key, std::string_view verifier) const {
  return crypto_.is_equal(verifier_of(key, salt_of(verifier)), kv::own_part(verifier));
}

std::string PasswordScheme::new_bcrypt_setting(int cost) {
  std::string setting = fmt::format("$2a${:02}$", cost);
  for (const char each : crypto_.random_bytes(kv::kBcryptSettingBytes - setting.size())) {
    // The last character of bcrypt's salt encodes only two bits.
    const bool is_last = setting.size() + 1 == kv::kBcryptSettingBytes;
    setting += kv::kBcryptAlphabet[static_cast<unsigned char>(each) & (is_last ? 0x30U : 0x3fU)];
  }
  return setting;
}

std::string PasswordScheme::bcrypt_of(const Key& digest, std::string_view setting) {
  if (digest == Key()) return {};
  return std::string(setting).append(digest.data(), kv::kBcryptBytes - kv::kBcryptSettingBytes);
}

bool PasswordScheme::matches_bcrypt(const Key& digest, std::string_view hash) const {
  return crypto_.is_equal(bcrypt_of(digest, hash.substr(0, kv::kBcryptSettingBytes)), hash);
}

Key PasswordScheme::fingerprint(std::string_view password, std::string_view salt) const {
  return crypto_.hmac(own_salt_ + std::string(salt), password);
}

Token PasswordScheme::make_token(std::string user, std::uint64_t expires, const Key& key,
                                 std::string_view verifier, std::uint64_t epoch) const {
  Token token{std::move(user), expires, key};
  token.proof = key_in(token, verifier, epoch);  // masking and unmasking are the same
  return token;
}

Key PasswordScheme::key_in(const Token& token, std::string_view verifier,
                           std::uint64_t epoch) const {
  const std::string secret = std::string(verifier) + (epoch == 0 ? "" : std::to_string(epoch));
  Key key = crypto_.hmac(secret, token.claims());
  for (std::size_t i = 0; i < key.size(); ++i) key[i] = static_cast<char>(key[i] ^ token.proof[i]);
  return key;
}

}  // namespace vesper::service
