// Parses and formats the HTTP header Authorization. The header holds a bare token, "Bearer" and a
// token, or "Basic" and a user's name and password. A token consists of a 32-byte cryptographic
// proof, the expiry time and the user's name, in base64url without padding.
#pragma once

#include "core/service/passwords.h"
#include "net/http/message.h"

namespace vesper::net::auth {

// Accepts any bytes. A malformed header gives service::Garbled.
service::Authorization parse_authorization(std::string_view header);
std::string format_authorization(const service::Authorization& authorization);

inline service::Credentials parse_credentials(const Credentials& said) {
  return {parse_authorization(said.authorization), said.certificate, said.client};
}

}  // namespace vesper::net::auth
