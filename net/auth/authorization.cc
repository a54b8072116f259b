#include "net/auth/authorization.h"

#include <strings.h>

#include <algorithm>

#include "core/base/bytes.h"
#include "net/json/base64.h"

namespace vesper::net::auth {

namespace {

constexpr std::size_t kKeyBytes = sizeof(service::Key);
constexpr std::size_t kTimeBytes = 8;

bool take_scheme(std::string_view& header, std::string_view scheme) {
  if (header.size() < scheme.size() || ::strncasecmp(header.data(), scheme.data(), scheme.size()))
    return false;
  header.remove_prefix(scheme.size());
  return true;
}

}  // namespace

service::Authorization parse_authorization(std::string_view header) {
  if (header.empty()) return {};
  const bool is_password = take_scheme(header, "Basic ");
  if (!is_password) take_scheme(header, "Bearer ");
  const std::optional<std::string> bytes = from_base64(std::string(header));
  if (!bytes) return service::Garbled();
  if (is_password) {
    const std::size_t colon = bytes->find(':');
    if (colon == std::string::npos) return service::Garbled();
    return service::Password{bytes->substr(0, colon), bytes->substr(colon + 1)};
  }
  if (bytes->size() <= kKeyBytes + kTimeBytes) return service::Garbled();
  service::Token token{bytes->substr(kKeyBytes + kTimeBytes),
                       load_little<std::uint64_t>(as_bytes(*bytes).data() + kKeyBytes)};
  bytes->copy(token.proof.data(), kKeyBytes);
  return token;
}

std::string format_authorization(const service::Authorization& authorization) {
  // A malformed header must stay malformed. With an empty header, the receiver would take the user
  // from the sender's certificate.
  if (std::holds_alternative<service::Garbled>(authorization)) return "?";
  std::string text;
  if (const auto* token = std::get_if<service::Token>(&authorization)) {
    append_base64(std::string(token->proof.data(), kKeyBytes) + token->claims(), text);
    // base64url, because a WebSocket's subprotocol may not contain '/' or '='.
    std::ranges::replace(text, '+', '-');
    std::ranges::replace(text, '/', '_');
    std::erase(text, '=');
  }
  if (const auto* given = std::get_if<service::Password>(&authorization))
    append_base64(given->user + ':' + given->password, text = "Basic ");
  return text;
}

}  // namespace vesper::net::auth
