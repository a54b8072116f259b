// For core/service/passwords.h: SHA-256 and scrypt from OpenSSL, bcrypt from libcrypt.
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

// As service::PasswordHasher. Takes about 32 MiB and a tenth of a second.
// Nullopt: there is no memory.
std::optional<service::Key> slow_key(std::string_view password, std::string_view salt);

}  // namespace vesper::net::auth
