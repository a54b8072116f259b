// Quotes arbitrary bytes as a JSON string that is safe to show in a log, even after a tool has
// decoded the JSON. Printable UTF-8 is kept. In the decoded string, a backslash or an unprintable
// byte appears as \xNN, and a truncated text ends with "\...". Programs read this form
// (apps/manual/operate/logs.md), and can restore the bytes. fmt's {:?} would not allow that,
// because it writes both the byte 0x85 and the character U+0085 as \x85.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

namespace vesper::net {

// Truncates the input after `most` bytes.
void append_quoted(std::string_view bytes, std::size_t most, std::string& out);

inline std::string quoted_for_log(std::string_view bytes, std::size_t most = 200) {
  std::string text;
  append_quoted(bytes, most, text);
  return text;
}

}  // namespace vesper::net
