// Base64, by OpenSSL: the form of bytes in the JSON of etcd's API.
#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace vesper::net {

constexpr std::size_t base64_size(std::size_t bytes) {
  return (bytes + 2) / 3 * 4;
}
void append_base64(std::string_view bytes, std::string& out);
std::string to_base64(std::string_view bytes);
// Also takes the alphabet for URLs, line breaks, and text without padding. Nullopt: invalid.
std::optional<std::string> from_base64(std::string text);

}  // namespace vesper::net
