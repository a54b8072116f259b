#include "net/auth/passwords.h"

#include <openssl/crypto.h>
#include <openssl/evp.h>
#include <openssl/rand.h>
#include <strings.h>

#include "core/base/bytes.h"
#include "net/http/base64.h"

namespace vesper::net::auth {

namespace {

constexpr char kCost = 15;  // scrypt's N is 2 to this power
constexpr char kCostMax = 18;
constexpr std::uint64_t kBlockSize = 8;
constexpr std::size_t kSaltBytes = 1 + 16;
constexpr std::size_t kKeyBytes = std::tuple_size_v<Key>;
constexpr std::size_t kTimeBytes = 8;

unsigned char* unsigned_data(auto& text) {
  return reinterpret_cast<unsigned char*>(const_cast<char*>(text.data()));
}

Key hmac(std::string_view key, std::string_view text) {
  Key sum;
  VESPER_CHECK(::EVP_Q_mac(nullptr, "HMAC", nullptr, "SHA256", nullptr, key.data(), key.size(),
                           unsigned_data(text), text.size(), unsigned_data(sum), sum.size(),
                           nullptr) != nullptr);
  return sum;
}

std::string claims_of(const Token& token) {
  FieldWriter<kTimeBytes> time;
  time.u64(token.expires);
  return std::string(as_text(time.view())) + token.user;
}

Key masked(Key key, const Token& token, std::string_view verifier) {
  const Key mask = hmac(verifier, claims_of(token));
  for (std::size_t i = 0; i < key.size(); ++i) key[i] = static_cast<char>(key[i] ^ mask[i]);
  return key;
}

bool take_scheme(std::string_view& header, std::string_view scheme) {
  if (header.size() < scheme.size() || ::strncasecmp(header.data(), scheme.data(), scheme.size()))
    return false;
  header.remove_prefix(scheme.size());
  return true;
}

}  // namespace

std::string new_salt() {
  std::string salt(kSaltBytes, 0);
  VESPER_CHECK(::RAND_bytes(unsigned_data(salt), kSaltBytes) == 1);
  salt[0] = kCost;
  return salt;
}

std::string salt_of(std::string_view verifier) {
  const bool is_one =
      verifier.size() == kSaltBytes + kKeyBytes && verifier[0] > 0 && verifier[0] <= kCostMax;
  return is_one ? std::string(verifier.substr(0, kSaltBytes)) : std::string(kSaltBytes, kCost);
}

std::optional<Key> slow_key(std::string_view password, std::string_view salt) {
  Key key;
  const std::uint64_t blocks = std::uint64_t{1} << salt[0];
  const int done =
      ::EVP_PBE_scrypt(password.data(), password.size(), unsigned_data(salt), salt.size(), blocks,
                       kBlockSize, 1, 256 * kBlockSize * blocks, unsigned_data(key), key.size());
  return done == 1 ? std::optional(key) : std::nullopt;
}

std::string verifier_of(const Key& key, std::string_view salt) {
  Key sum;
  VESPER_CHECK(::EVP_Digest(key.data(), key.size(), unsigned_data(sum), nullptr, ::EVP_sha256(),
                            nullptr) == 1);
  return std::string(salt).append(sum.data(), sum.size());
}

bool is_verified(const Key& key, std::string_view verifier) {
  const std::string found = verifier_of(key, salt_of(verifier));
  return found.size() == verifier.size() &&
         ::CRYPTO_memcmp(found.data(), verifier.data(), found.size()) == 0;
}

Key fingerprint(std::string_view password, std::string_view salt) {
  static const std::string kOfProcess = new_salt();
  return hmac(kOfProcess + std::string(salt), password);
}

// --- Tokens ---

Token Token::make(std::string user, std::uint64_t expires, const Key& key,
                  std::string_view verifier) {
  Token token{std::move(user), expires};
  token.proof = masked(key, token, verifier);
  return token;
}

bool Token::is_proved_by(std::string_view verifier) const {
  return !verifier.empty() && is_verified(masked(proof, *this, verifier), verifier);
}

Token Token::until(std::uint64_t time, std::string_view verifier) const {
  return make(user, time, masked(proof, *this, verifier), verifier);
}

std::string Token::text() const {
  std::string text;
  append_base64(std::string(proof.data(), proof.size()) + claims_of(*this), text);
  return text;
}

std::variant<Garbled, Token, Password> parse_authorization(std::string_view header) {
  const bool is_password = take_scheme(header, "Basic ");
  if (!is_password) take_scheme(header, "Bearer ");
  const std::optional<std::string> bytes = from_base64(std::string(header));
  if (!bytes) return Garbled();
  if (is_password) {
    const std::size_t colon = bytes->find(':');
    if (colon == std::string::npos) return Garbled();
    return Password{bytes->substr(0, colon), bytes->substr(colon + 1)};
  }
  if (bytes->size() <= kKeyBytes + kTimeBytes) return Garbled();
  Token token{bytes->substr(kKeyBytes + kTimeBytes),
              load_little<std::uint64_t>(as_bytes(*bytes).data() + kKeyBytes)};
  bytes->copy(token.proof.data(), kKeyBytes);
  return token;
}

}  // namespace vesper::net::auth
