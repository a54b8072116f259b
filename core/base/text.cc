#include "core/base/text.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <bit>
#include <cstdint>

namespace vesper {

namespace {

// The last four blanks are the no-break space, the narrow no-break space, the zero-width space, and
// the byte order mark, which appears in the middle of a file when files are concatenated.
constexpr std::array<std::string_view, 10> kTextBlanks{
    " ", "\t", "\n", "\r", "\f", "\v", "\xc2\xa0", "\xe2\x80\xaf", "\xe2\x80\x8b", kByteOrderMark};

// Requires: `bytes` begins with a byte order mark. The conversion stops at the first invalid
// character and appends a zero byte, which makes decode_text() report an error for that line.
std::string utf8_of_utf16(std::string_view bytes) {
  const std::size_t high = bytes.starts_with('\xfe') ? 0 : 1;
  const auto unit = [&](std::size_t at) -> std::uint32_t {
    if (at + 2 > bytes.size()) return 0;
    return static_cast<std::uint8_t>(bytes[at + high]) * 256U +
           static_cast<std::uint8_t>(bytes[at + 1 - high]);
  };
  std::string text;
  for (std::size_t at = 2; at < bytes.size(); at += 2) {
    std::uint32_t point = unit(at);
    if ((point & 0xf800U) == 0xd800) {  // a surrogate pair
      at += 2;
      if (point >= 0xdc00 || (unit(at) & 0xfc00U) != 0xdc00) return text + '\0';
      point = 0x10000 + ((point & 0x3ffU) << 10 | (unit(at) & 0x3ffU));
    }
    append_code_point(point, text);
  }
  return text;
}

constexpr std::size_t kSuggestedBytesMax = 100;

std::string bare_name(std::string_view word) {
  return ascii_lower_case(word.substr(std::min(word.find_first_not_of('-'), word.size())));
}

// Counts insertions, deletions, substitutions, and swaps of two neighbours.
std::size_t edit_distance(const std::string& a, const std::string& b) {
  std::vector cost(a.size() + 1, std::vector<std::size_t>(b.size() + 1));
  for (std::size_t i = 0; i <= a.size(); ++i) {
    for (std::size_t j = 0; j <= b.size(); ++j) {
      cost[i][j] = i + j;
      if (i == 0 || j == 0) continue;
      cost[i][j] = std::min({cost[i - 1][j] + 1, cost[i][j - 1] + 1,
                             cost[i - 1][j - 1] + (a[i - 1] == b[j - 1] ? 0U : 1U)});
      if (i > 1 && j > 1 && a[i - 1] == b[j - 2] && a[i - 2] == b[j - 1])
        cost[i][j] = std::min(cost[i][j], cost[i - 2][j - 2] + 1);
    }
  }
  return cost.back().back();
}

bool abbreviates(const std::string& part, const std::string& whole) {
  return part.size() >= 3 && whole.starts_with(part);
}

}  // namespace

Result<std::string> decode_text(std::string_view file, std::string_view bytes) {
  std::string converted;
  if (bytes.starts_with("\xff\xfe") || bytes.starts_with("\xfe\xff")) {
    converted = utf8_of_utf16(bytes);
    bytes = converted;
  }
  while (bytes.starts_with(kByteOrderMark)) bytes.remove_prefix(kByteOrderMark.size());
  if (bytes.ends_with('\x1a')) bytes.remove_suffix(1);  // Windows' `copy` appends Ctrl-Z
  std::string text;
  text.reserve(bytes.size());
  char previous = 0;
  for (const char letter : bytes) {
    if (letter == '\0') {
      const auto line = static_cast<std::size_t>(std::count(text.begin(), text.end(), '\n')) + 1;
      return error_in_line(file, line, "this is not text in a known encoding: save it as UTF-8");
    }
    if (letter != '\n' || previous != '\r') text += letter == '\r' ? '\n' : letter;
    previous = letter;
  }
  return text;
}

void append_code_point(std::uint32_t point, std::string& text) {
  constexpr std::array<std::uint32_t, 4> kFirstBits{0x00, 0xc0, 0xe0, 0xf0};
  std::size_t more = point < 0x80 ? 0 : point < 0x800 ? 1 : point < 0x10000 ? 2 : 3;
  text += static_cast<char>(kFirstBits[more] | point >> (6 * more));
  while (more-- > 0) text += static_cast<char>(0x80U | (point >> (6 * more) & 0x3fU));
}

std::string_view trim_blanks(std::string_view text) {
  for (std::size_t before = 0; before != text.size();) {
    before = text.size();
    for (const std::string_view blank : kTextBlanks) {
      if (text.starts_with(blank)) text.remove_prefix(blank.size());
      if (text.ends_with(blank)) text.remove_suffix(blank.size());
    }
  }
  return text;
}

std::vector<std::string> split_exactly(std::string_view text, char separator) {
  std::vector<std::string> elements(1);
  for (const char letter : text) {
    if (letter == separator) {
      elements.emplace_back();
    } else {
      elements.back() += letter;
    }
  }
  return elements;
}

std::vector<std::string> split(std::string_view text, char separator) {
  std::vector<std::string> elements;
  for (const std::string& element : split_exactly(text, separator)) {
    if (!trim_blanks(element).empty()) elements.emplace_back(trim_blanks(element));
  }
  return elements;
}

Utf8Sequence first_utf8_sequence(std::string_view bytes) {
  constexpr std::array<char32_t, 5> kLeastOfLength{0, 0, 0x80, 0x800, 0x10000};
  const auto first = static_cast<unsigned char>(bytes.front());
  const auto length = static_cast<std::size_t>(std::countl_one(first));
  if (length < 2 || length > 4 || length > bytes.size()) return {};
  char32_t point = first & (0x7fU >> length);
  for (const char each : bytes.substr(1, length - 1)) {
    const auto next = static_cast<unsigned char>(each);
    if ((next & 0xc0U) != 0x80) return {};
    point = point << 6U | (next & 0x3fU);
  }
  const bool is_surrogate = point >= 0xd800 && point <= 0xdfff;
  if (point < kLeastOfLength[length] || point > 0x10ffff || is_surrogate) return {};
  return {point, length};
}

std::string suggestion(std::string_view typed, const std::vector<std::string>& known) {
  const std::string word = bare_name(typed);
  if (word.size() < 2 || word.size() > kSuggestedBytesMax) return {};
  const std::size_t edits_max = std::clamp<std::size_t>(word.size() / 3, 1, 3);
  std::size_t least = kSuggestedBytesMax;
  std::string nearest;
  for (const std::string& each : known) {
    const std::string name = bare_name(each);
    const std::size_t edits = edit_distance(word, name);
    const bool is_near = edits <= edits_max || abbreviates(word, name) || abbreviates(name, word);
    if (!is_near || edits >= least) continue;
    least = edits;
    nearest = each;
  }
  return nearest.empty() ? "" : "; did you mean '" + nearest + "'?";
}

std::string ascii_lower_case(std::string_view text) {
  std::string lower(text);
  for (char& letter : lower) {
    if (letter >= 'A' && letter <= 'Z') letter = static_cast<char>(letter - 'A' + 'a');
  }
  return lower;
}

Result<std::vector<TextLine>> decode_lines(std::string_view file, std::string_view bytes) {
  const Result<std::string> text = decode_text(file, bytes);
  if (!text.ok()) return text.error();
  std::vector<TextLine> lines;
  std::string_view rest = text.value();
  for (std::size_t number = 1; !rest.empty(); ++number) {
    const std::size_t end = std::min(rest.find('\n'), rest.size() - 1) + 1;
    const std::string_view line = trim_blanks(rest.substr(0, end));
    if (!line.empty()) lines.push_back({number, std::string(line)});
    rest.remove_prefix(end);
  }
  return lines;
}

Error error_in_line(std::string_view file, std::size_t line, std::string_view cause) {
  return {ErrorCode::kInvalid, fmt::format("{}:{}: {}", file, line, cause)};
}

}  // namespace vesper
