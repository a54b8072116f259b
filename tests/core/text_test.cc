// Tests which bytes are accepted as a text file, and how other bytes are shown.
#include "core/base/text.h"

#include <doctest/doctest.h>

namespace vesper::text_test {

using namespace std::string_view_literals;

TEST_CASE("UTF-8 is read with or without a byte order mark, and with any line ends") {
  for (const std::string_view bytes :
       {"é\n\n😀\n", "\ufeffé\r\n\r\n😀\r\n", "é\r\r😀\r", "é\r\r\n😀\n"})
    CHECK(decode_text("file", bytes).value() == "é\n\n😀\n");
  CHECK(decode_text("file", {}).value().empty());
}

TEST_CASE("anything else is refused with its line and the cure") {
  const auto refusal = [](std::string_view bytes) {
    return decode_text("file", bytes).error().message;
  };
  for (const std::string_view utf16 : {"\xff\xfei\0"sv, "\xfe\xff\0i"sv, "i\0\n\0"sv})
    CHECK(refusal(utf16) == "file:1: this is not UTF-8 text: save it as UTF-8");
  // Latin-1, a cut character, an overlong one, a surrogate, and one beyond Unicode.
  for (const char* const bad :
       {"\xe4 ", "\xe2\x82", "\xc0\xaf", "\xed\xa0\x80", "\xf4\x90\x80\x80"})
    CHECK(refusal(std::string("é\r\n\r") + bad) ==
          "file:3: this is not UTF-8 text: save it as UTF-8");
  CHECK(refusal("a\nb\x1a") == "file:2: this line has the character Ctrl-Z: remove it");
}

TEST_CASE("a message shows invalid bytes and invisible characters, and keeps all other text") {
  const std::string shown = escape_unprintable("\"größe\\ 锁\n\x1b\xff\u202e\xe2\x82x\xf0\x9f");
  CHECK(shown == R"("größe\ 锁\n\x1b\xff\u202e\xe2\x82x\xf0\x9f)");
  CHECK(escape_unprintable(shown) == shown);
}

TEST_CASE("a document loses only invalid bytes and control characters") {
  CHECK(escape_controls("é\u00a0\u200d\t\n\x1b\xe4 \xe2\x82", "\n") ==
        "é\u00a0\u200d\\t\n\\x1b\ufffd \ufffd");
}

TEST_CASE("a cut splits no character, and stays near its place in other bytes") {
  const std::string_view text = "a\xf0\x9f\x98\x80z";
  for (const std::size_t at : {1U, 2U, 4U}) CHECK(start_of_character(text, at) == 1);
  CHECK(start_of_character(text, 5) == 5);
  CHECK(start_of_character(text, 99) == text.size());
  CHECK(start_of_character(std::string(20, '\x80'), 10) == 7);
}

}  // namespace vesper::text_test
