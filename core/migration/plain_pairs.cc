#include "core/migration/plain_pairs.h"

#include <charconv>

#include "core/base/limits.h"
#include "core/base/text.h"

namespace vesper::migration {

namespace {

// Parses JSON's escape for a UTF-16 unit (backslash, `u`, four hex digits), and advances `rest`.
std::optional<std::uint32_t> take_utf16_unit(std::string_view& rest) {
  constexpr std::size_t kLength = 6;
  if (rest.size() < kLength || !rest.starts_with("\\u")) return std::nullopt;
  std::uint32_t unit = 0;
  const char* const end = rest.data() + kLength;
  if (std::from_chars(rest.data() + 2, end, unit, 16).ptr != end) return std::nullopt;
  rest.remove_prefix(kLength);
  return unit;
}

std::optional<std::uint32_t> take_escape(std::string_view& rest) {
  constexpr std::string_view kLetters = "\"\\/bfnrt";
  constexpr std::string_view kMeanings = "\"\\/\b\f\n\r\t";
  if (rest.size() < 2) return std::nullopt;
  if (const std::size_t which = kLetters.find(rest[1]); which != std::string_view::npos) {
    rest.remove_prefix(2);
    return static_cast<std::uint32_t>(kMeanings[which]);
  }
  const auto high = take_utf16_unit(rest);
  if (!high || *high < 0xd800 || *high > 0xdfff) return high;
  const auto low = take_utf16_unit(rest);
  if (*high >= 0xdc00 || !low || *low < 0xdc00 || *low > 0xdfff) return std::nullopt;
  return 0x10000 + ((*high - 0xd800) << 10) + (*low - 0xdc00);
}

}  // namespace

std::optional<std::string> text_of_json_string(std::string_view json) {
  if (json.size() < 2 || json.front() != '"' || json.back() != '"') return std::nullopt;
  std::string_view rest = json.substr(1, json.size() - 2);
  std::string text;
  while (true) {
    const std::string_view plain = rest.substr(0, rest.find('\\'));
    text += plain;
    rest.remove_prefix(plain.size());
    if (rest.empty()) return text;
    const auto code = take_escape(rest);
    if (!code) return std::nullopt;
    append_code_point(*code, text);
  }
}

Result<std::optional<PlainPair>> take_plain_pair(ByteView& bytes) {
  ByteReader in(bytes);
  const std::uint32_t key_bytes = in.u32();
  const std::uint32_t value_bytes = in.u32();
  if (in.ok() &&
      (key_bytes == 0 || key_bytes > limits::kKeyBytes || value_bytes > limits::kValueBytes)) {
    return Error{ErrorCode::kInvalid, "a key or value with an invalid length"};
  }
  const PlainPair pair{.key = in.bytes(key_bytes), .json = in.bytes(value_bytes)};
  if (!in.ok()) return std::optional<PlainPair>();
  bytes = bytes.subspan(in.offset());
  return std::optional(pair);
}

}  // namespace vesper::migration
