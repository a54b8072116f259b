// JSON for the API: a strict reader (RFC 8259, UTF-8) and a writer. The reader returns
// values as parts of the input, byte for byte, and never converts them. So numbers keep all their
// digits and strings their spelling. (A library that checks the range of numbers rejects 1e400.)
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

#include "core/base/json_object.h"
#include "core/base/result.h"

namespace vesper::net {

// The maximum nesting depth. It limits the reader's recursion.
inline constexpr int kJsonDepthMax = 128;

// Reads untrusted input. After the first error, every later call fails.
class JsonReader {
 public:
  explicit JsonReader(std::string_view text) : text_(text) {}

  enum class Kind : std::uint8_t { kObject, kArray, kString, kNumber, kBool, kNull, kError };
  // The kind of the next value, from its first byte.
  Kind peek();

  // Reads one complete value. Ensures: `raw` is its text without blanks around it.
  bool value(std::string_view& raw);
  bool skip_value() { return skip(0); }
  // Reads a string and decodes its escapes. Half a surrogate pair is an error: not valid Unicode.
  bool string(std::string& decoded);
  // To read an object, call begin_object, then next_member in a loop, and read the value after each
  // `true`. False: the end of the object, or an error.
  bool begin_object();
  bool next_member(std::string& name) { return next_name(&name); }
  // The same for the values of an array.
  bool begin_array();
  bool next_element();
  // Fails if anything except blanks follows.
  bool end();

  bool ok() const { return why_.empty(); }
  std::size_t offset() const { return at_; }
  // Requires: !ok(). "... at byte N".
  std::string error() const;

 private:
  bool fail(const char* why) {
    if (why_.empty()) why_ = why;
    return false;
  }
  bool at_end() const { return at_ >= text_.size(); }
  char here() const { return at_end() ? '\0' : text_[at_]; }
  bool take(char c);
  void skip_blanks();
  bool skip(int depth);
  bool next_name(std::string* name);
  bool skip_number();
  bool skip_word(std::string_view word);
  bool skip_digits();
  bool read_string(std::string* decoded);
  bool read_escape(std::string* decoded);
  bool read_hex4(unsigned& unit);

  std::string_view text_;
  std::size_t at_ = 0;
  bool is_first_member_ = false;
  std::string why_;
};

// Appends the text as a JSON string, with U+FFFD in place of what is not UTF-8.
void append_json_string(std::string_view text, std::string& out);
// The same without the quotes. False: the text is not UTF-8.
bool append_json_escaped(std::string_view text, std::string& out);
// Whether it is ASCII that needs no escapes.
bool is_plain_json(std::string_view text);
bool is_utf8(std::string_view text);
// Windows tools begin a JSON file with this mark (RFC 8259 section 8.1).
inline std::string_view without_byte_order_mark(std::string_view text) {
  constexpr std::string_view kMark = "\xef\xbb\xbf";
  return text.starts_with(kMark) ? text.substr(kMark.size()) : text;
}

// For the API. It is valid JSON even if a string has bytes that are not UTF-8.
struct JsonBody : JsonObject {
  JsonBody() : JsonObject({.append_string = append_json_string}) {}
  // vesper's own replies begin with their code.
  explicit JsonBody(std::string_view code) : JsonBody() { add("code", code); }
};

}  // namespace vesper::net
