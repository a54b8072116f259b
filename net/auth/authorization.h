// The header Authorization: a token, "Bearer" and a token, or "Basic" and a password. A token is
// its proof and its claims, in base64url without padding.
#pragma once

#include "core/service/passwords.h"
#include "net/http/message.h"

namespace vesper::net::auth {

// Takes any bytes.
service::Authorization parse_authorization(std::string_view header);
std::string format_authorization(const service::Authorization& authorization);

inline service::Credentials parse_credentials(const Credentials& said) {
  return {parse_authorization(said.authorization), said.certificate, said.client};
}

}  // namespace vesper::net::auth
