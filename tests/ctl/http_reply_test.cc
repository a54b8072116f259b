#include "apps/http_reply.h"

#include <doctest/doctest.h>

#include <string>

namespace vesper::ctl_test {

TEST_CASE("an HTTP reply is whole at its last byte, and not before") {
  for (const char* const rest :
       {"content-length: 5\r\n\r\na\r\nbc",
        "Transfer-Encoding: chunked\r\n\r\n3;x=y\r\na\r\n\r\n2\r\nbc\r\n0\r\nA: b\r\n\r\n"}) {
    const std::string bytes =
        std::string("HTTP/1.1 503 Busy\r\nvesper-outcome: rejected\r\nRetry-After: 1\r\n") + rest;
    for (std::size_t size = 0; size < bytes.size(); ++size) {
      CAPTURE(size);
      CHECK_FALSE(app::parse_http_reply(bytes.substr(0, size), false).value().has_value());
      CHECK_FALSE(app::parse_http_reply(bytes.substr(0, size), true).ok());
    }
    const app::ParsedReply whole = app::parse_http_reply(bytes, false).value().value();
    CHECK(whole.keep_alive);
    CHECK(whole.status == 503);
    CHECK(whole.outcome == "rejected");
    CHECK(whole.retry_after == "1");
    CHECK(whole.body == "a\r\nbc");
  }
}

TEST_CASE("an HTTP reply without a length ends with its connection") {
  const char* const bytes = "HTTP/1.1 200 OK\r\n\r\nabc";
  CHECK_FALSE(app::parse_http_reply(bytes, false).value().has_value());
  const app::ParsedReply whole = app::parse_http_reply(bytes, true).value().value();
  CHECK(whole.body == "abc");
  CHECK_FALSE(whole.keep_alive);
}

TEST_CASE("some HTTP replies are the last of their connection") {
  for (const std::string bytes :
       {"HTTP/1.0 200 OK\r\nContent-Length: 0\r\n\r\n",
        "HTTP/1.1 200 OK\r\nConnection: Close\r\nContent-Length: 0\r\n\r\n",
        "HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\nmore"}) {
    CAPTURE(bytes);
    CHECK_FALSE(app::parse_http_reply(bytes, false).value().value().keep_alive);
  }
}

TEST_CASE("a malformed HTTP reply is an error") {
  for (const std::string bytes :
       {"\r\n", "SSH-2.0-OpenSSH\r\n", "HTTP/1.1\r\n", "HTTP/1.1 2x0 OK\r\n",
        "HTTP/1.1 200 OK\r\nno colon\r\n", "HTTP/1.1 200 OK\r\nContent-Length: -1\r\n",
        "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\nzz\r\n"}) {
    CAPTURE(bytes);
    CHECK_FALSE(app::parse_http_reply(bytes, false).ok());
  }
}

}  // namespace vesper::ctl_test
