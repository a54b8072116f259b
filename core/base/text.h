// Decodes and splits text files that people have edited, and turns any bytes into text. All parsers
// of text files use these functions, so they all accept the same line ends and blanks. No I/O.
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

// Returns the text without a byte order mark, and with \n in place of \r\n or \r.
// Errors: kInvalid if `bytes` is not UTF-8 text; the message names `file` and the line.
Result<std::string> decode_text(std::string_view file, std::string_view bytes);

// For a document: returns `bytes` with U+FFFD in place of each sequence that is not UTF-8.
std::string replace_invalid_utf8(std::string_view bytes);
// Like replace_invalid_utf8(), but also escapes ASCII's control characters, except those in `kept`.
std::string escape_controls(std::string_view bytes, std::string_view kept);
// Where to cut `text` at or just before `at`, so that no UTF-8 character is split.
std::size_t start_of_character(std::string_view text, std::size_t at);
// For a message of one line: escapes invalid bytes and invisible characters as fmt's {:?} does.
// Adds no quotes, and keeps quotes and backslashes, so a second call changes nothing.
std::string escape_unprintable(std::string_view bytes);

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
// Appends the code point in UTF-8. Requires: it is at most U+10FFFF, and not a surrogate.
void append_code_point(std::uint32_t point, std::string& text);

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
