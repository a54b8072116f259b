// What becomes of replies that clients do not read, in simulated time.
#include <doctest/doctest.h>

#include "tests/fuzz/http2_echo.h"

namespace vesper::fuzz::unread_replies_test {

using namespace std::chrono_literals;
using Ids = std::vector<std::size_t>;

// Two replies with this body take less than half of the budget, and three take more.
const std::string kBody(20'000, 'b');
const net::HttpLimits kLimits{.reply_bytes = 100'000};

void ask_without_reading(Http2Echo& echo, std::string_view path, std::string_view streams) {
  REQUIRE(echo.exchange(window_setting(0)));
  for (const char stream : streams) REQUIRE(echo.exchange(frames_of_post(stream, path, kBody)));
}

// Returns the streams that the server has reset with INTERNAL_ERROR. The server must use this code,
// because no client repeats a request after it.
Ids failed_streams(Http2Echo& echo) {
  REQUIRE(echo.exchange());
  Ids streams;
  for (Frame frame : frames_in(echo.output)) {
    if (frame.type == kResetFrame && take_length(frame.payload, 4) == 2)
      streams.push_back(frame.stream);
  }
  return streams;
}

Ids shed_after(Http2Echo& echo, std::chrono::milliseconds time) {
  echo.clock += time;
  echo.session->shed(echo.clock - 1s);
  return failed_streams(echo);
}

struct LostReply final : TextReply {
  LostReply() : TextReply("lost", 1) {}
  bool is_lost() const override { return true; }
};

TEST_SUITE_BEGIN("unread_replies");

TEST_CASE("stalled replies over HTTP/2 are shed until the budget has room") {
  for (const std::string path : {"/short", "/value", "/long", "/stream"}) {
    CAPTURE(path);
    Http2Echo echo(kLimits);
    ask_without_reading(echo, path, "\1\3\5");

    CHECK(shed_after(echo, 999ms) == Ids{});
    CHECK(shed_after(echo, 1ms) == Ids{1});
    CHECK_FALSE(echo.server.budgets.has_many_replies());

    echo.exchange(window_setting(30'000));
    CHECK(data_in(echo.output).size() == 2 * kBody.size());
    CHECK(echo.server.budgets.replies.used() == 0);
  }
}

TEST_CASE("a reply over HTTP/2 is not shed while its client reads on") {
  for (const std::string path : {"/short", "/value", "/long", "/stream"}) {
    CAPTURE(path);
    Http2Echo echo(kLimits);
    ask_without_reading(echo, path, "\1\3\5");
    echo.exchange(window_update(1, 1000));

    echo.clock += 900ms;
    echo.exchange(window_update(1, 1000));

    CHECK(shed_after(echo, 900ms) == Ids{3});
  }
}

TEST_CASE("a short reply over HTTP/2 is not shed, but it ends at its timeout") {
  Http2Echo echo(kLimits);
  echo.exchange(window_setting(0) + frames_of_post(1, "/short", "written"));
  ask_without_reading(echo, "/value", "\3\5\7");

  CHECK(shed_after(echo, kLimits.write_time) == Ids{3});
  echo.session->expire();

  CHECK(failed_streams(echo) == Ids{3, 1, 5, 7});
}

TEST_CASE("a finished stream that loses a message does not end with success") {
  MemoryConnection link(kLimits, 0);
  ManualStream stream;
  stream.begin(ManualStream::Framing::kNone, link.server.budgets, link.transport.client(), [] {});
  stream.send("first\n");
  stream.send(std::make_unique<LostReply>());
  stream.finish();

  while (stream.has_output()) stream.write(100, link.output);

  CHECK(stream.error().has_value());
  CHECK(link.output == "first\netcdserver: too many replies are not read\n");
}

TEST_SUITE_END();

}  // namespace vesper::fuzz::unread_replies_test
