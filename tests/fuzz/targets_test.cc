// Runs each fuzz target on its examples, and on copies of the examples with a few random edits.
#include "tests/fuzz/targets.h"

#include <doctest/doctest.h>

#include "tests/core/properties.h"

namespace vesper::fuzz {

namespace {

std::size_t draw_below(std::size_t end) {
  return *rc::gen::resize(rc::kNominalSize, rc::gen::inRange<std::size_t>(0, end));
}

// Returns an example with one to three edits. Each edit replaces up to two bytes with a random
// byte, or with a piece of an example.
std::string draw_input(const std::vector<std::string>& examples) {
  std::string input = examples[draw_below(examples.size())];
  for (std::size_t edits = 1 + draw_below(3); edits > 0; --edits) {
    const std::string& other = examples[draw_below(examples.size())];
    std::string piece = other.substr(draw_below(other.size()));
    piece = piece.substr(0, draw_below(std::size_t{2} << draw_below(5)));
    if (draw_below(3) == 0) piece.assign(1, static_cast<char>(draw_below(256)));
    const std::size_t at = draw_below(input.size() + 1);
    input.replace(at, draw_below(3), piece);
  }
  return input;
}

void examine(const std::string& name, const Target& target) {
  for (const std::string& example : target.examples) {
    CAPTURE(example);
    CHECK(target.check(example));
  }

  int accepted = 0;
  int refused = 0;
  const auto property = [&] {
    const std::string input = draw_input(target.examples);
    RC_LOG(rc::toString(input));
    ++(target.check(input) ? accepted : refused);
  };
  REQUIRE(testing::holds(name, property, {.cases_factor = 50}));
  CHECK(accepted > 0);
  CHECK(refused > 0);
}

}  // namespace

TEST_CASE("requests of HTTP/1.1 are the same at any split, and for a proxy") {
  examine("http", http_target());
}

TEST_CASE("a tab before the size of a chunk is refused") {
  CHECK_FALSE(http_target().check(
      "\1PUT / HTTP/1.1\r\nHost: h\r\nTransfer-Encoding: chunked\r\n\r\n\t0\r\n\r\n"));
}

TEST_CASE("a handler gets exactly the plain requests of HTTP/2, and each is answered") {
  examine("http2", http2_target());
}

TEST_CASE("a body over HTTP/2 that is shorter than its Content-Length is refused") {
  CHECK_FALSE(http2_target().check("\2R:authority h|:method PUT|:path /|content-length 4||abc"));
}

TEST_CASE("the messages of a WebSocket are the same at any split, in both directions") {
  examine("websocket", websocket_target());
}

TEST_CASE("a gRPC handler gets exactly the messages of valid calls") {
  examine("grpc", grpc_target());
}

TEST_CASE("a request in protobuf or JSON means the same to every reader") {
  examine("messages", messages_target());
}

TEST_CASE("a list of several elements survives a round trip, and a repeated list is refused") {
  const auto accepts = messages_target().check;
  const std::string add = "#\2\n";  // MemberAddRequest
  const std::string txn = "/v3/kv/txn\n";
  const std::string get = R"({"request_range":{"key":"aw=="}})";

  CHECK(accepts(add + R"({"peerURLs":["a","b"]})"));
  CHECK(accepts(txn + R"({"success":[)" + get + ',' + get + R"(],"failure":[)" + get + "]}"));
  CHECK_FALSE(accepts(add + R"({"peerURLs":["a"],"peerURLs":["b"]})"));
}

TEST_CASE("a body of /txn is refused or valid, and its keys and values survive as items") {
  examine("rest", rest_target());
}

TEST_CASE("a configuration file and an ip list mean the same from any editor") {
  examine("configuration", configuration_target());
}

TEST_CASE("a database of etcd is refused, or survives a restore and an export") {
  examine("database", database_target());
}

}  // namespace vesper::fuzz
