#include "net/log/quoted.h"

#include <utf8cpp/utf8.h>

#include <algorithm>
#include <array>
#include <utility>

namespace vesper::net {

namespace {

// The ranges of code points to escape: control characters, line separators, invisible characters,
// and marks of text direction.
constexpr std::array<std::pair<char32_t, char32_t>, 9> kUnprintable{{{0, 0x9f},
                                                                     {0xad, 0xad},
                                                                     {0x61c, 0x61c},
                                                                     {0x200b, 0x200f},
                                                                     {0x2028, 0x202e},
                                                                     {0x2060, 0x206f},
                                                                     {0xfeff, 0xfeff},
                                                                     {0xfff9, 0xffff},
                                                                     {0xe0000, 0x1fffff}}};

// Returns the length of the printable multi-byte character at the start of `bytes`, or 0 if none.
std::size_t printable_sequence(std::string_view bytes) {
  if (utf8::find_invalid(bytes.substr(0, 4)) == 0) return 0;
  const char* end = bytes.data();
  const char32_t point = utf8::unchecked::next(end);
  for (const auto& [from, to] : kUnprintable)
    if (point >= from && point <= to) return 0;
  return static_cast<std::size_t>(end - bytes.data());
}

}  // namespace

void append_quoted(std::string_view bytes, std::size_t most, std::string& out) {
  constexpr std::string_view kHex = "0123456789abcdef";
  const auto is_plain = [](char c) { return c >= ' ' && c <= '~' && c != '"' && c != '\\'; };
  out += '"';
  for (std::string_view rest = bytes.substr(0, most); !rest.empty();) {
    auto length = static_cast<std::size_t>(std::find_if_not(rest.begin(), rest.end(), is_plain) -
                                           rest.begin());
    if (length == 0) length = printable_sequence(rest);
    const auto first = static_cast<unsigned char>(rest.front());
    if (length > 0) {
      out += rest.substr(0, length);
    } else if (first == '"') {
      out += R"(\")";
    } else {
      out += {'\\', '\\', 'x', kHex[first / 16U], kHex[first % 16U]};
    }
    rest.remove_prefix(std::max<std::size_t>(length, 1));
  }
  if (bytes.size() > most) out += R"(\\...)";
  out += '"';
}

}  // namespace vesper::net
