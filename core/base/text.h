// Text as people and their editors save it. Every reader of a text file begins here, so that all
// accept the same encodings, line ends and invisible characters. Pure.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include "core/base/result.h"

namespace vesper {

inline constexpr std::string_view kByteOrderMark = "\xef\xbb\xbf";

// Removes a byte order mark, converts UTF-16 that has one to UTF-8, and ends each line with \n
// instead of \r\n or \r. Errors: kInvalid (it is not text), naming `file` and the line.
Result<std::string> decode_text(std::string_view file, std::string_view bytes);

// Without white space at both ends, including no-break and zero-width spaces.
std::string_view trim_blanks(std::string_view text);
std::string ascii_lower_case(std::string_view text);

struct TextLine {
  std::size_t number = 0;  // from 1
  std::string text;
};
// The decoded lines that are not blank, trimmed. Errors: those of decode_text.
Result<std::vector<TextLine>> decode_lines(std::string_view file, std::string_view bytes);

// kInvalid: "FILE:LINE: CAUSE".
Error error_in_line(std::string_view file, std::size_t line, std::string_view cause);

}  // namespace vesper
