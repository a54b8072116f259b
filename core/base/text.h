// Decodes and splits text files that people have edited. All parsers of text files use these
// functions, so they all accept the same encodings, line ends and invisible characters. No I/O.
#pragma once

#include <charconv>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "core/base/result.h"

namespace vesper {

inline constexpr std::string_view kByteOrderMark = "\xef\xbb\xbf";

// Returns the text as UTF-8, without a byte order mark, and with \n in place of \r\n or \r. UTF-16
// is recognised by its byte order mark.
// Errors: kInvalid if `bytes` is not text; the message names `file` and the line.
Result<std::string> decode_text(std::string_view file, std::string_view bytes);

// These three accept only ASCII characters, whatever the locale is.
constexpr bool is_digit(char c) {
  return c >= '0' && c <= '9';
}
constexpr bool is_letter(char c) {
  return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z');
}
constexpr bool is_letter_or_digit(char c) {
  return is_letter(c) || is_digit(c);
}

// The text without white space at both ends, including no-break and zero-width spaces.
std::string_view trim_blanks(std::string_view text);
std::string ascii_lower_case(std::string_view text);
// Splits `text` at each separator. Keeps empty elements, and trims no element.
std::vector<std::string> split_exactly(std::string_view text, char separator = ',');
// Splits `text` at each separator, trims each element, and drops the empty elements.
std::vector<std::string> split(std::string_view text, char separator = ',');
// Appends the code point in UTF-8.
void append_code_point(std::uint32_t point, std::string& text);
struct Utf8Sequence {
  char32_t point = 0;
  std::size_t length = 0;  // 0: ASCII, or not well-formed
};
// Decodes the multi-byte character at the start of `bytes`. Requires: `bytes` is not empty.
Utf8Sequence first_utf8_sequence(std::string_view bytes);

// Returns "; did you mean 'NAME'?", where NAME is the name in `known` that is most similar to
// `typed`. Returns "" if no name is similar enough.
std::string suggestion(std::string_view typed, const std::vector<std::string>& known);

// Nullopt: the text is not exactly one number of this type.
template <class Integer>
std::optional<Integer> parse_integer(std::string_view text, int base = 10) {
  Integer number = 0;
  const char* const end = text.data() + text.size();
  const auto read = std::from_chars(text.data(), end, number, base);
  return read.ec == std::errc() && read.ptr == end ? std::optional(number) : std::nullopt;
}

struct TextLine {
  std::size_t number = 0;  // from 1
  std::string text;
};
// The decoded lines that are not blank, trimmed. Errors: those of decode_text.
Result<std::vector<TextLine>> decode_lines(std::string_view file, std::string_view bytes);

// Returns a kInvalid error with the message "FILE:LINE: CAUSE".
Error error_in_line(std::string_view file, std::size_t line, std::string_view cause);

}  // namespace vesper
