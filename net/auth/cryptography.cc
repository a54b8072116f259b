#include "net/auth/cryptography.h"

#include <openssl/crypto.h>
#include <openssl/evp.h>
#include <openssl/rand.h>

#include "core/base/check.h"

namespace vesper::net::auth {

namespace {

unsigned char* unsigned_data(auto& text) {
  return reinterpret_cast<unsigned char*>(const_cast<char*>(text.data()));
}

}  // namespace

std::string OpenSslCryptography::random_bytes(std::size_t count) {
  std::string bytes(count, 0);
  VESPER_CHECK(::RAND_bytes(unsigned_data(bytes), static_cast<int>(count)) == 1);
  return bytes;
}

service::Key OpenSslCryptography::digest(std::string_view text) const {
  service::Key sum;
  VESPER_CHECK(::EVP_Digest(text.data(), text.size(), unsigned_data(sum), nullptr, ::EVP_sha256(),
                            nullptr) == 1);
  return sum;
}

service::Key OpenSslCryptography::hmac(std::string_view key, std::string_view text) const {
  service::Key sum;
  VESPER_CHECK(::EVP_Q_mac(nullptr, "HMAC", nullptr, "SHA256", nullptr, key.data(), key.size(),
                           unsigned_data(text), text.size(), unsigned_data(sum), sum.size(),
                           nullptr) != nullptr);
  return sum;
}

bool OpenSslCryptography::is_equal(std::string_view one, std::string_view other) const {
  return one.size() == other.size() && ::CRYPTO_memcmp(one.data(), other.data(), one.size()) == 0;
}

std::optional<service::Key> slow_key(std::string_view password, std::string_view salt) {
  constexpr std::uint64_t kBlockSize = 8;
  service::Key key;
  const std::uint64_t blocks = std::uint64_t{1} << salt[0];
  const int done =
      ::EVP_PBE_scrypt(password.data(), password.size(), unsigned_data(salt), salt.size(), blocks,
                       kBlockSize, 1, 256 * kBlockSize * blocks, unsigned_data(key), key.size());
  return done == 1 ? std::optional(key) : std::nullopt;
}

}  // namespace vesper::net::auth
