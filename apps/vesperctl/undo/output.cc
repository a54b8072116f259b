#include "apps/vesperctl/undo/output.h"

#include <fmt/format.h>
#include <utf8cpp/utf8.h>

#include <algorithm>
#include <array>
#include <bit>
#include <iostream>
#include <protozero/exception.hpp>

#include "apps/vesperctl/commands.h"
#include "apps/vesperctl/keys/request.h"
#include "core/base/text.h"
#include "net/json/base64.h"

namespace vesper::ctl::undoing {

namespace {

// The length of the UTF-8 character that `bytes` begins with. 0: it is ASCII, or is invalid.
std::size_t multibyte_length(std::string_view bytes) {
  const auto length =
      static_cast<std::size_t>(std::countl_one(static_cast<unsigned char>(bytes[0])));
  if (length < 2 || length > bytes.size()) return 0;
  return utf8::is_valid(bytes.begin(), bytes.begin() + length) ? length : 0;
}

}  // namespace

// Escapes as fmt's {:?} does, but several times as fast, because fmt gets only the characters that
// need Unicode's tables.
std::string printable(std::string_view bytes) {
  constexpr std::string_view kSpecial = "\n\r\t\"\\";
  constexpr std::string_view kLetters = "nrt\"\\";
  constexpr std::string_view kDigits = "0123456789abcdef";
  constexpr std::size_t kEscapeBytesMax = 4;  // for each byte
  std::string text(2 + kEscapeBytesMax * bytes.size(), '"');
  char* out = text.data() + 1;
  for (const char* in = bytes.begin(); in != bytes.end();) {
    const char* const first = in++;
    const auto byte = static_cast<unsigned char>(*first);
    if (byte >= ' ' && byte <= '~' && byte != '"' && byte != '\\') {
      *out++ = *first;
    } else if (const std::size_t length = multibyte_length({first, bytes.end()}); length > 0) {
      out = std::ranges::copy(escape_unprintable({first, length}), out).out;
      in = first + length;
    } else if (const auto special = std::ranges::find(kSpecial, *first);
               special != kSpecial.end()) {
      *out++ = '\\';
      *out++ = kLetters.begin()[special - kSpecial.begin()];
    } else {
      out =
          std::ranges::copy(std::array{'\\', 'x', kDigits[byte / 16], kDigits[byte % 16]}, out).out;
    }
  }
  *out++ = '"';
  text.erase(static_cast<std::size_t>(out - text.data()));
  return text;
}

std::string excerpt(std::string_view value, std::string_view other) {
  constexpr std::size_t kShown = 48;
  if (value.size() <= kShown) return printable(value);
  const auto same =
      static_cast<std::size_t>(std::ranges::mismatch(value, other).in1 - value.begin());
  const std::size_t first = same < kShown / 2 ? 0 : start_of_character(value, same - kShown / 4);
  const std::size_t end = start_of_character(value, first + kShown);
  return fmt::format("{}{}{} ({} bytes)", first > 0 ? "..." : "",
                     printable(value.substr(first, end - first)), end < value.size() ? "..." : "",
                     value.size());
}

RawJson base64_json(std::string_view bytes) {
  RawJson json{"\""};
  json.text.reserve(net::base64_size(bytes.size()) + 2);
  net::append_base64(bytes, json.text);
  json.text += '"';
  return json;
}

Status flush_output() {
  if (std::cout.flush()) return {};
  return Error{ErrorCode::kIo, "cannot write to the standard output"};
}

int exit_status_of(const std::function<Result<int>()>& command) {
  try {
    const Result<int> status = command();
    std::cout.flush();
    if (status.ok()) return status.value();
    std::string why = status.error().message;
    if (why.ends_with("permission denied"))
      why += ". Name only keys that this user has rights for (--prefix), or another --user";
    if (why.ends_with("user name is empty")) why += ". Log in with --user";
    fail(why);
    return status.error().code == ErrorCode::kUnavailable ? kUnreachable : kFail;
  } catch (const protozero::exception& error) {
    return fail(std::string("a reply is not that of etcd's API: ") + error.what());
  }
}

}  // namespace vesper::ctl::undoing
