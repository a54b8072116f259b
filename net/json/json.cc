#include "net/json/json.h"

#include <utf8cpp/utf8.h>

#include "core/base/text.h"

namespace vesper::net {

namespace {

// The short escapes.
constexpr std::string_view kLetters = "\"\\/bfnrt";
constexpr std::string_view kMeanings = "\"\\/\b\f\n\r\t";

// How many bytes at the start are ASCII that stands for itself in a string.
std::size_t plain_length(std::string_view text) {
  const auto is_special = [](unsigned char c) {
    return static_cast<unsigned char>((c < 0x20) | (c >= 0x80) | (c == '"') | (c == '\\'));
  };
  // A block has no early exit, so the compiler checks its bytes side by side.
  constexpr std::size_t kBlock = 32;
  std::size_t at = 0;
  for (; text.size() - at >= kBlock; at += kBlock) {
    unsigned char found = 0;
    for (std::size_t i = 0; i < kBlock; ++i)
      found |= is_special(static_cast<unsigned char>(text[at + i]));
    if (found != 0) break;
  }
  while (at < text.size() && !is_special(static_cast<unsigned char>(text[at]))) ++at;
  return at;
}

// The bytes at the start that are not ASCII. In UTF-8, they are whole characters.
std::string_view non_ascii_prefix(std::string_view text) {
  std::size_t at = 0;
  while (at < text.size() && static_cast<unsigned char>(text[at]) >= 0x80) ++at;
  return text.substr(0, at);
}

}  // namespace

std::string JsonReader::error() const {
  return why_ + " at byte " + std::to_string(at_);
}

void JsonReader::skip_blanks() {
  while (!at_end() &&
         (text_[at_] == ' ' || text_[at_] == '\t' || text_[at_] == '\n' || text_[at_] == '\r')) {
    ++at_;
  }
}

bool JsonReader::take(char c) {
  if (at_end() || text_[at_] != c) return false;
  ++at_;
  return true;
}

JsonReader::Kind JsonReader::peek() {
  skip_blanks();
  if (!ok()) return Kind::kError;
  const char c = here();
  if (c == '{') return Kind::kObject;
  if (c == '[') return Kind::kArray;
  if (c == '"') return Kind::kString;
  if (c == '-' || is_digit(c)) return Kind::kNumber;
  if (c == 't' || c == 'f') return Kind::kBool;
  if (c == 'n') return Kind::kNull;
  fail(at_end() ? "a value is missing" : "invalid value");
  return Kind::kError;
}

bool JsonReader::value(std::string_view& raw) {
  skip_blanks();
  const std::size_t begin = at_;
  if (!skip(0)) return false;
  raw = text_.substr(begin, at_ - begin);
  return true;
}

bool JsonReader::skip(int depth) {
  if (depth > kJsonDepthMax) return fail("nested too deeply");
  switch (peek()) {
    case Kind::kObject:
      begin_object();
      while (next_name(nullptr) && skip(depth + 1)) {
      }
      return ok();
    case Kind::kArray:
      begin_array();
      while (next_element() && skip(depth + 1)) {
      }
      return ok();
    case Kind::kString:
      return read_string(nullptr);
    case Kind::kNumber:
      return skip_number();
    case Kind::kBool:
      return skip_word(here() == 't' ? "true" : "false");
    case Kind::kNull:
      return skip_word("null");
    case Kind::kError:
      return false;
  }
  VESPER_UNREACHABLE();
}

bool JsonReader::skip_word(std::string_view word) {
  if (text_.substr(at_, word.size()) != word) return fail("invalid value");
  at_ += word.size();
  return true;
}

bool JsonReader::skip_digits() {
  if (!is_digit(here())) return fail("a digit is missing");
  while (is_digit(here())) ++at_;
  return true;
}

bool JsonReader::skip_number() {
  take('-');
  if (!take('0') && !skip_digits()) return false;
  if (is_digit(here())) return fail("a number begins with 0");
  if (take('.') && !skip_digits()) return false;
  if (here() == 'e' || here() == 'E') {
    ++at_;
    if (!take('+')) take('-');
    return skip_digits();
  }
  return true;
}

bool JsonReader::string(std::string& decoded) {
  decoded.clear();
  if (peek() != Kind::kString) return fail("a string is expected");
  return read_string(&decoded);
}

bool JsonReader::read_string(std::string* decoded) {
  ++at_;
  while (true) {
    if (at_end()) return fail("a closing quote is missing");
    const auto c = static_cast<unsigned char>(text_[at_]);
    if (c == '"') {
      ++at_;
      return true;
    }
    if (c < 0x20) return fail("an unescaped control character in a string");
    if (c == '\\') {
      if (!read_escape(decoded)) return false;
    } else if (c < 0x80) {
      const std::size_t length = plain_length(text_.substr(at_));
      if (decoded != nullptr) decoded->append(text_.substr(at_, length));
      at_ += length;
    } else {
      const std::string_view letters = non_ascii_prefix(text_.substr(at_));
      const std::string_view valid = letters.substr(0, utf8::find_invalid(letters));
      at_ += valid.size();
      if (valid.size() < letters.size()) return fail("not UTF-8");
      if (decoded != nullptr) decoded->append(valid);
    }
  }
}

bool JsonReader::read_hex4(unsigned& unit) {
  const std::string_view digits = text_.substr(at_, 4);
  const auto number = parse_integer<unsigned>(digits, 16);
  if (digits.size() < 4 || !number) return fail("\\u needs four hexadecimal digits");
  unit = *number;
  at_ += 4;
  return true;
}

bool JsonReader::read_escape(std::string* decoded) {
  const std::size_t begin = at_++;
  if (const std::size_t which = kLetters.find(here());
      !at_end() && which != std::string_view::npos) {
    if (decoded != nullptr) decoded->push_back(kMeanings[which]);
    ++at_;
    return true;
  }
  if (!take('u')) return fail("an unknown escape");
  unsigned code = 0;
  if (!read_hex4(code)) return false;
  if (code >= 0xd800 && code <= 0xdfff) {
    unsigned low = 0;
    const bool is_pair = code < 0xdc00 && take('\\') && take('u');
    if (is_pair && !read_hex4(low)) return false;
    if (!is_pair || low < 0xdc00 || low > 0xdfff) {
      at_ = begin;
      return fail("half a surrogate pair");
    }
    code = 0x10000 + ((code - 0xd800) << 10) + (low - 0xdc00);
  }
  if (decoded != nullptr) append_code_point(code, *decoded);
  return true;
}

bool JsonReader::begin_object() {
  if (peek() != Kind::kObject) return fail("an object is expected");
  ++at_;
  is_first_member_ = true;
  return true;
}

bool JsonReader::next_name(std::string* name) {
  if (!ok()) return false;
  skip_blanks();
  if (take('}')) {
    is_first_member_ = false;  // for the outer object, whose member has now been read
    return false;
  }
  if (!is_first_member_ && !take(',')) return fail("a comma or } is missing");
  is_first_member_ = false;
  skip_blanks();
  if (here() != '"') return fail("a member's name is missing");
  if (name != nullptr) name->clear();
  if (!read_string(name)) return false;
  skip_blanks();
  return take(':') || fail("a colon is missing");
}

bool JsonReader::begin_array() {
  if (peek() != Kind::kArray) return fail("an array is expected");
  ++at_;
  is_first_member_ = true;
  return true;
}

bool JsonReader::next_element() {
  if (!ok()) return false;
  skip_blanks();
  if (take(']')) {
    is_first_member_ = false;
    return false;
  }
  if (!is_first_member_ && !take(',')) return fail("a comma or ] is missing");
  is_first_member_ = false;
  return true;
}

bool JsonReader::end() {
  if (!ok()) return false;
  skip_blanks();
  return at_end() || fail("unexpected text after the value");
}

bool append_json_escaped(std::string_view text, std::string& out) {
  constexpr std::string_view kHex = "0123456789abcdef";
  bool is_valid = true;
  while (!text.empty()) {
    const auto byte = static_cast<unsigned char>(text.front());
    const std::string_view run =
        byte < 0x80 ? text.substr(0, plain_length(text)) : non_ascii_prefix(text);
    if (byte >= 0x80 && !is_utf8(run)) {
      out += replace_invalid_utf8(run);
      is_valid = false;
    } else if (!run.empty()) {
      out += run;
    } else if (const auto which = kMeanings.find(text.front()); which != std::string_view::npos) {
      out += {'\\', kLetters[which]};
    } else {
      out += {'\\', 'u', '0', '0', kHex[byte >> 4], kHex[byte & 15]};
    }
    text.remove_prefix(run.empty() ? 1 : run.size());
  }
  return is_valid;
}

bool is_plain_json(std::string_view text) {
  return plain_length(text) == text.size();
}

bool is_utf8(std::string_view text) {
  return utf8::is_valid(text);
}

void append_json_string(std::string_view text, std::string& out) {
  out.push_back('"');
  append_json_escaped(text, out);
  out.push_back('"');
}

}  // namespace vesper::net
