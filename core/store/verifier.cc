#include "core/store/verifier.h"

#include <charconv>

namespace vesper::kv {

int bcrypt_cost(std::string_view text) {
  const std::string_view scheme = text.substr(0, 4);
  if (text.size() != kBcryptBytes || text[6] != '$') return 0;
  if (scheme != "$2a$" && scheme != "$2b$" && scheme != "$2y$") return 0;
  if (text.find_first_not_of(kBcryptAlphabet, 7) != std::string_view::npos) return 0;
  int cost = 0;
  const bool is_number = std::from_chars(&text[4], &text[6], cost).ptr == &text[6];
  return is_number && cost >= 4 && cost <= 31 ? cost : 0;
}

std::string_view bcrypt_part(std::string_view verifier) {
  if (verifier.size() == kOwnVerifierBytes + kBcryptBytes)
    verifier.remove_prefix(kOwnVerifierBytes);
  const bool has_one = verifier.size() == kBcryptBytes && verifier.starts_with("$2");
  return has_one ? verifier : std::string_view();
}

bool completes(std::string_view next, std::string_view known) {
  if (own_part(next).empty() || bcrypt_part(next).empty()) return false;
  return known == next || known == bcrypt_part(next);
}

}  // namespace vesper::kv
