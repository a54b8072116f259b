#include "core/service/passwords.h"

#include "core/base/bytes.h"

namespace vesper::service {

constexpr char kHashCost = 15;  // scrypt's N is 2 to this power
constexpr char kHashCostMax = 18;
constexpr std::size_t kSaltBytes = 1 + 16;

std::string Token::claims() const {
  FieldWriter<sizeof expires> time;
  time.u64(expires);
  return std::string(as_text(time.view())) + user;
}

std::string PasswordScheme::new_salt() {
  return kHashCost + crypto_.random_bytes(kSaltBytes - 1);
}

std::string PasswordScheme::salt_of(std::string_view verifier) {
  const bool is_one =
      verifier.size() == kSaltBytes + sizeof(Key) && verifier[0] > 0 && verifier[0] <= kHashCostMax;
  return is_one ? std::string(verifier.substr(0, kSaltBytes)) : std::string(kSaltBytes, kHashCost);
}

std::string PasswordScheme::verifier_of(const Key& key, std::string_view salt) const {
  const Key sum = crypto_.digest({key.data(), key.size()});
  return std::string(salt).append(sum.data(), sum.size());
}

bool PasswordScheme::is_verified(const Key& key, std::string_view verifier) const {
  return crypto_.is_equal(verifier_of(key, salt_of(verifier)), verifier);
}

Key PasswordScheme::fingerprint(std::string_view password, std::string_view salt) const {
  return crypto_.hmac(own_salt_ + std::string(salt), password);
}

Token PasswordScheme::make_token(std::string user, std::uint64_t expires, const Key& key,
                                 std::string_view verifier) const {
  Token token{std::move(user), expires, key};
  token.proof = key_in(token, verifier);  // masking and unmasking are the same
  return token;
}

Key PasswordScheme::key_in(const Token& token, std::string_view verifier) const {
  Key key = crypto_.hmac(verifier, token.claims());
  for (std::size_t i = 0; i < key.size(); ++i) key[i] = static_cast<char>(key[i] ^ token.proof[i]);
  return key;
}

}  // namespace vesper::service
