// Implements the cryptography that core/service/passwords.h needs: SHA-256 and scrypt with OpenSSL,
// and bcrypt with libcrypt.
#pragma once

#include <optional>

#include "core/service/passwords.h"

namespace vesper::net::auth {

class OpenSslCryptography final : public service::Cryptography {
 public:
  std::string random_bytes(std::size_t count) override;
  service::Key digest(std::string_view text) const override;
  service::Key hmac(std::string_view key, std::string_view text) const override;
  bool is_equal(std::string_view one, std::string_view other) const override;
};

// Computes the slow password hash for service::PasswordHasher: bcrypt if `salt` is the start of a
// bcrypt hash, and otherwise scrypt. scrypt takes about 32 MiB and a tenth of a second. Nullopt:
// out of memory.
std::optional<service::Key> slow_key(std::string_view password, std::string_view salt);

}  // namespace vesper::net::auth
