// Long replies: how much memory they may use, and that they do not delay other clients.
#include <doctest/doctest.h>
#include <sys/ioctl.h>
#include <sys/socket.h>

#include <algorithm>
#include <atomic>
#include <chrono>
#include <memory>
#include <mutex>
#include <string>
#include <thread>
#include <vector>

#include "core/base/bytes.h"
#include "net/loop/event_loop.h"
#include "net/server/server.h"
#include "tests/net/counts.h"
#include "tests/net/echo_server.h"
#include "tests/net/patience.h"
#include "tests/net/raw_client.h"

namespace vesper::net_test::http_replies_test {

namespace {

constexpr std::size_t kValueBytes = 1024 * 1024;

// Answers when told to, with "<", a long value and ">". Each reply to /own has its own copy of the
// value; all others share one.
class LongReplies : public net::HttpHandler {
 public:
  bool is_from_peer(std::string_view) const override { return false; }
  std::size_t body_bytes_max(std::string_view) const override { return 0; }
  std::optional<net::HttpReply> handle(net::HttpTicket ticket, net::HttpRequest request) override {
    const std::lock_guard lock(mutex_);
    asked_.emplace_back(ticket, request.target == "/own");
    return std::nullopt;
  }
  void wait_for(std::size_t count) const {
    while (asked() < count) std::this_thread::yield();
  }
  // Call it on the loop's thread. All replies are made in one round.
  void answer_all(net::HttpServer& server) {
    const std::lock_guard lock(mutex_);
    for (const auto& [ticket, is_own] : asked_) {
      const SharedBytes value = is_own ? SharedBytes::copy_of(shared_.view()) : shared_;
      server.answer(ticket, {.body = "<", .value = value, .rest = ">"});
    }
    asked_.clear();
  }
  // Call it after the loop's thread has ended: SharedBytes belong to one thread at a time.
  std::string text() const { return "<" + std::string(shared_.text()) + ">"; }

 private:
  std::size_t asked() const {
    const std::lock_guard lock(mutex_);
    return asked_.size();
  }
  mutable std::mutex mutex_;
  std::vector<std::pair<net::HttpTicket, bool>> asked_;
  const SharedBytes shared_ = SharedBytes::make(kValueBytes, [](std::span<std::byte> bytes) {
    for (std::size_t i = 0; i < bytes.size(); ++i) bytes[i] = static_cast<std::byte>(i % 251);
  });
};

// Measures after each round how many more bytes have reached clients that read nothing. Only the
// loop's thread uses it, except `total`.
struct Arrivals : net::EventLoop::User {
  void end_round() override {
    std::size_t now = 0;
    for (const int socket : sockets) {
      int bytes = 0;
      ::ioctl(socket, FIONREAD, &bytes);
      now += static_cast<std::size_t>(bytes);
    }
    most_a_round = std::max(most_a_round, now - arrived);
    arrived = now;
    total.store(now);
  }
  net::LoopTime next_deadline() const override { return net::kNever; }
  void on_stop() override {}

  std::vector<int> sockets;  // of these clients
  std::size_t arrived = 0;
  std::size_t most_a_round = 0;
  std::atomic<std::size_t> total{0};
};

struct Test {
  explicit Test(net::HttpLimits limits = {}) : server(loop, limits, handler) {
    loop.add(arrivals);  // its rounds end after the server's
    REQUIRE(server.bind("127.0.0.1", 0).ok());
    REQUIRE(server.serve().ok());
    REQUIRE(loop.start().ok());
  }
  ~Test() { loop.stop(); }
  void answer_all() {
    loop.post([this] { handler.answer_all(server); });
  }

  net::EventLoop loop;
  LongReplies handler;
  net::HttpServer server;
  Arrivals arrivals;
};

const std::string kShared = "GET /shared HTTP/1.1\r\nHost: h\r\n\r\n";
const std::string kOwn = "GET /own HTTP/1.1\r\nHost: h\r\n\r\n";

}  // namespace

TEST_SUITE_BEGIN("http_replies");

TEST_CASE("a value that many replies share counts once, and a second value is refused") {
  Test test({.reply_bytes = kValueBytes + kValueBytes / 2});
  std::vector<std::unique_ptr<RawClient>> readers;
  for (int i = 0; i < 8; ++i) {
    readers.push_back(std::make_unique<RawClient>(test.server.port()));
    readers.back()->send(kShared + kShared);  // the second reply follows the first
  }
  test.handler.wait_for(readers.size());
  RawClient other(test.server.port());
  other.send(kOwn);
  test.handler.wait_for(readers.size() + 1);

  test.answer_all();
  const auto refused = other.reply();
  REQUIRE(refused);
  CHECK(refused->status == 503);
  CHECK(refused->head.find("Retry-After: 1") != std::string::npos);
  std::vector<std::string> bodies;
  for (int round = 0; round < 2; ++round) {
    for (const auto& reader : readers) {
      const auto reply = reader->reply();
      REQUIRE(reply);
      CHECK(reply->status == 200);
      bodies.push_back(reply->body);
    }
    if (round > 0) break;
    test.handler.wait_for(readers.size());
    test.answer_all();
  }
  // All replies are sent, so there is room again.
  other.send(kOwn);
  test.handler.wait_for(1);
  test.answer_all();
  const auto served = other.reply();
  REQUIRE(served);
  CHECK(served->status == 200);
  bodies.push_back(served->body);

  test.loop.stop();
  for (const std::string& body : bodies) CHECK((body == test.handler.text()));
  counts().probes += static_cast<int>(bodies.size()) + 1;
}

TEST_CASE("the last reply is sent completely, even if the client has sent unread bytes") {
  Test test;
  RawClient client(test.server.port());
  const int room = 16 * 1024;  // the rest of the reply waits at the server
  ::setsockopt(client.socket(), SOL_SOCKET, SO_RCVBUF, &room, sizeof room);
  client.send("GET /shared HTTP/1.1\r\nHost: h\r\nConnection: close\r\n\r\n");
  test.handler.wait_for(1);
  client.send("\r\n");  // as old clients do

  test.answer_all();
  const auto reply = client.reply();

  REQUIRE(reply);
  CHECK(reply->body.size() == kValueBytes + 2);
  CHECK(client.is_closed());
  ++counts().probes;
}

TEST_CASE("a round sends a limited part of long replies, so that other clients do not wait") {
  Test test;
  const int room = 1 << 20;
  std::vector<std::unique_ptr<RawClient>> clients;
  std::vector<int> sockets;
  for (int i = 0; i < 64; ++i) {
    clients.push_back(std::make_unique<RawClient>(test.server.port()));
    sockets.push_back(clients.back()->socket());
    ::setsockopt(sockets.back(), SOL_SOCKET, SO_RCVBUF, &room, sizeof room);
  }
  for (const auto& client : clients) client->send(kShared);
  test.handler.wait_for(clients.size());

  test.loop.post([&test, sockets] { test.arrivals.sockets = sockets; });
  test.answer_all();
  constexpr std::size_t kAtLeast = 4 * kValueBytes;  // arrives although no client reads
  while (test.arrivals.total.load() < kAtLeast) std::this_thread::yield();
  test.loop.stop();

  // The limit of a round, plus the value that reached it.
  CHECK(test.arrivals.most_a_round <= 2 * kValueBytes);
}

TEST_CASE("a client that sends requests but reads no replies is closed at the limit for replies") {
  EchoServer test({.reply_bytes = 10, .write_time = kBeyondPatience});
  RawClient deaf(test.server.port());
  std::string many;
  for (int i = 0; i < 100; ++i) many += "GET /a HTTP/1.1\r\nHost: h\r\n\r\n";

  while (deaf.send(many)) {
  }
  CHECK(becomes_true([&test] { return test.connections() == 0; }));
  ++counts().probes;
}

TEST_SUITE_END();

}  // namespace vesper::net_test::http_replies_test
