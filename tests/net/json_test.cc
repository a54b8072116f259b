#include "net/json/json.h"

#include <doctest/doctest.h>

#include <vector>

namespace vesper::net_test::json_test {

TEST_SUITE("json") {
  TEST_CASE("numbers keep their digits, and finish ends what is open") {
    JsonObject json;
    json.add("most", UINT64_MAX).add("least", INT64_MIN).object("in").array("list");
    json.element(with_decimals(1.5, 3)).element(null_if_empty("")).element(std::vector<int>());
    CHECK(json.finish() == R"({"most":18446744073709551615,"least":-9223372036854775808,)"
                           R"("in":{"list":[1.500,null,[]]}})");
  }

  TEST_CASE("spaces follow separators, and never enter a string") {
    JsonObject json({.is_spaced = true});
    json.add(":a,", ",b:").add("c", std::vector{1, 2}).add("d", RawJson{"[3,4]"});
    CHECK(json.finish() == R"({":a,": ",b:", "c": [1, 2], "d": [3,4]})");
  }

  TEST_CASE("a reply is valid JSON whatever bytes its strings have") {
    const std::string reply = net::JsonBody("fail").add("error", "\xff\x1f\"\xc3\xa9").finish();
    CHECK(reply == "{\"code\":\"fail\",\"error\":\"\ufffd\\u001f\\\"\xc3\xa9\"}");
  }
}

}  // namespace vesper::net_test::json_test
