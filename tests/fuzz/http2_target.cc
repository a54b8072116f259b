// Fuzzes plain (non-gRPC) requests over HTTP/2. The input's first byte sets the size of the pieces
// in which data arrives. If the second byte is 'F', the rest is raw frames. Otherwise the rest
// describes one request: headers of the form `name value|`, another `|`, and the body.
#include "tests/fuzz/http2_echo.h"

namespace vesper::fuzz {

namespace {

// The limits are small, so that short inputs reach them.
const net::HttpLimits kHttp2Limits{
    .requests = 2, .body_bytes = 8192, .reply_bytes = 128, .message_bytes = 64, .head_bytes = 512};

void close_and_check(Http2Echo& echo) {
  const net::HttpBudgets& budgets = echo.server.budgets;
  echo.session.reset();
  require(budgets.requests.used() == echo.waiting.size(), "a request counts until it is answered");
  echo.answer_all();
  require(budgets.client_bodies.used() + budgets.replies.used() == 0,
          "a closed connection holds nothing");
  for (const net::HttpRequest& each : echo.requests)
    require(each.body.size() <= kHttp2Limits.message_bytes, "a body has a limit");
}

// Feeds `frames` to the server in pieces of `piece` bytes, one piece per simulated second.
bool check_http2_frames(std::string_view frames, std::size_t piece) {
  Http2Echo echo(kHttp2Limits);
  for (int step = 1; !frames.empty() && echo.exchange(take_bytes(frames, piece)); ++step) {
    if (step % 4 == 0) echo.answer_all();
    echo.clock += std::chrono::seconds(1);
    echo.session->shed(echo.clock - std::chrono::seconds(2));
    if (echo.session->next_deadline() <= echo.clock) echo.session->expire();
  }
  close_and_check(echo);
  return !data_in(echo.output).empty() && !echo.requests.empty();
}

bool check_http2_request(std::string_view bytes, std::size_t piece) {
  if (bytes.find("application/grpc") != std::string_view::npos) return false;
  Headers headers;
  std::map<std::string_view, std::string_view> last;
  bool has_line_end = false;
  for (auto line = take_until(bytes, "|"); !line.empty(); line = take_until(bytes, "|")) {
    has_line_end |= line.find('\n') != std::string_view::npos;
    const std::string_view name = take_until(line, " ");
    headers.emplace_back(name, last[name] = line);
  }
  Http2Echo echo(kHttp2Limits);
  require(echo.exchange(frames_of_call(1, headers, bytes, piece)),
          "a request does not end the connection");
  echo.answer_all();
  echo.exchange();
  require(!echo.session->has_calls(), "each request is answered to its end");
  close_and_check(echo);
  if (echo.requests.empty()) return false;

  const net::HttpRequest& got = echo.requests.front();
  require(echo.requests.size() == 1 && !has_line_end, "no header makes another header or request");
  require(got.method == last[":method"] && last[":path"].ends_with(got.target) && got.body == bytes,
          "the handler gets the request");
  const auto length = std::strtoull(std::string(last["content-length"]).c_str(), nullptr, 10);
  require(length == 0 || length == bytes.size(), "a body has the length that it says");
  require(data_in(echo.output) == (got.method == "HEAD" ? "" : bytes), "the client gets the reply");
  return true;
}

bool check_http2(std::string_view bytes) {
  const std::size_t piece = 1 + take_byte(bytes);
  if (take_byte(bytes) == 'F') return check_http2_frames(bytes, piece);
  return check_http2_request(bytes.substr(0, kCallBytesMax), piece);
}

}  // namespace

Target http2_target() {
  const std::string head = "\2R:authority h|:method ";
  const std::string body(50, 'b');
  return {check_http2,
          {head + "PUT|:path /a?b|content-length 3|authorization a||abc",
           head + "HEAD|:path /long|host h|origin o||abc", head + "GET|:path /value||" + body,
           head + "POST|:path /stream|grpc-timeout 5S||abc", head + "POST|:path /later||abc",
           "\20F" + frames_of_post(1, "/later", "a") + cancel_frame(1) +
               frames_of_post(3, "/long", body),
           "\37F" + window_setting(2) + frames_of_post(1, "/value", body) +
               frames_of_post(3, "/value", body) + frames_of_post(5, "/stream", "abcdef") +
               window_update(5, 3) + frames_of_post(7, "/later", "a")}};
}

}  // namespace vesper::fuzz
