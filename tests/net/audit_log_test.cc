#include "net/log/audit_log.h"

#include <doctest/doctest.h>
#include <sys/stat.h>

#include <utility>

#include "net/log/quoted.h"
#include "net/log/rate_limit.h"
#include "tests/net/temporary_directory.h"

namespace vesper::net_test::audit_log_test {

TEST_SUITE_BEGIN("audit_log");

TEST_CASE("only printable UTF-8 stays as it is") {
  const std::pair<const char*, const char*> rows[] = {
      {"a/\xc3\xa4\xf0\x9f\x98\x80", "a/\xc3\xa4\xf0\x9f\x98\x80"},
      {"\"\n\x1b\x7f", R"(\"\\x0a\\x1b\\x7f)"},
      {R"(\x0a)", R"(\\x5cx0a)"},
      {"\xc2\x9b", R"(\\xc2\\x9b)"},                    // a terminal control character (CSI)
      {"\xe2\x80\xa8", R"(\\xe2\\x80\\xa8)"},           // a line separator
      {"\xc0\xaf", R"(\\xc0\\xaf)"},                    // overlong
      {"\xed\xa0\x80", R"(\\xed\\xa0\\x80)"},           // a surrogate
      {"\xf4\x90\x80\x80", R"(\\xf4\\x90\\x80\\x80)"},  // beyond Unicode
      {"\xc3\"", R"(\\xc3\")"},
      {"1234567\xc3\xa4", R"(1234567\\xc3\\...)"}};
  for (const auto& row : rows)
    CHECK(net::quoted_for_log(row.first, 8) == '"' + std::string(row.second) + '"');
}

TEST_CASE("a rate limit admits a burst, then its rate, and counts the rest") {
  net::RateLimit limit(3, std::chrono::seconds(2));
  const auto admitted_at = [&](int second) {
    int count = 0;
    for (int i = 0; i < 10; ++i)
      count += limit.admit(net::RateLimit::Clock::time_point(std::chrono::seconds(second))) ? 1 : 0;
    return count;
  };
  CHECK(admitted_at(0) == 3);
  CHECK(admitted_at(1) == 0);
  CHECK(admitted_at(2) == 1);
  CHECK(admitted_at(1000) == 3);
  CHECK(limit.take_suppressed() == 33);
  CHECK(limit.take_note().empty());
}

TEST_CASE("lines for a pipe without a reader count as dropped, at the latest at the end") {
  const TemporaryDirectory folder;
  const std::string path = folder.path() + "/pipe";
  REQUIRE(::mkfifo(path.c_str(), 0600) == 0);
  net::AuditLog log(path, 30);
  REQUIRE(log.start().ok());
  for (int i = 0; i < 100; ++i) log.append("{}\n");
  CHECK(log.dropped() >= 80);  // the queue and the writer hold ten each
  log.close();
  CHECK(log.dropped() == 100);
}

TEST_SUITE_END();

}  // namespace vesper::net_test::audit_log_test
