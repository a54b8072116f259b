// Ways in which one client address once kept others from being served.
#include <doctest/doctest.h>
#include <sys/socket.h>

#include <algorithm>
#include <deque>
#include <future>
#include <thread>

#include "tests/net/echo_server.h"
#include "tests/net/patience.h"
#include "tests/net/raw_client.h"

namespace vesper::net_test::greedy_client_test {

namespace {

using namespace std::chrono_literals;

constexpr std::size_t kMiB = 1024 * 1024;
constexpr const char* kOther = "127.0.0.2";

std::string head_of(const std::string& target, std::size_t bytes = 0) {
  return "PUT " + target + " HTTP/1.1\r\nHost: h\r\nContent-Length: " + std::to_string(bytes) +
         "\r\n\r\n";
}

int status_of(RawClient& client, const std::string& request) {
  client.send(request);
  return client.reply().value_or(RawReply()).status;
}

// Lets requests to /wait wait, and answers each other one with its number.
// Only the loop's thread uses it.
struct Waiter : net::HttpHandler {
  bool is_from_peer(std::string_view) const override { return false; }
  std::size_t body_bytes_max(std::string_view) const override { return kMiB; }
  std::optional<net::HttpReply> handle(net::HttpTicket ticket, net::HttpRequest request) override {
    if (!server->may_wait(ticket)) return net::overloaded_reply("too many");
    if (request.target == "/slow") std::this_thread::sleep_for(5ms);
    if (request.target != "/wait") return net::HttpReply{.body = std::to_string(++answers)};
    waiting.set_value(ticket);
    return std::nullopt;
  }
  net::HttpServer* server = nullptr;
  int answers = 0;
  std::promise<net::HttpTicket> waiting;
};

struct WaiterServer : Waiter, LoopServer {
  using LoopServer::server;
  explicit WaiterServer(net::HttpLimits limits) : LoopServer(static_cast<Waiter&>(*this), limits) {
    on_loop(loop(), [this] { return Waiter::server = &server; });
  }
};

}  // namespace

TEST_SUITE_BEGIN("greedy_client");

TEST_CASE("a request does not wait behind the pipelined requests of other connections") {
  EchoServer test;
  std::deque<RawClient> greedy;
  for (int i = 0; i < 20; ++i) greedy.emplace_back(test.server.port());
  RawClient other(test.server.port(), kOther);
  while (test.connections() < 21) std::this_thread::yield();
  std::string many;
  for (int i = 0; i < 200; ++i) many += head_of("/greedy");

  // On the loop's thread, so that everything is there when the next round begins.
  on_loop(test.loop(), [&] {
    for (RawClient& client : greedy) client.send(many);
    return other.send(head_of("/other"));
  });

  REQUIRE(other.reply());
  for (RawClient& client : greedy) {
    for (int i = 0; i < 200; ++i) REQUIRE(client.reply());
  }
  const std::vector<std::string> order = test.handler.handled();
  CHECK(std::find(order.begin(), order.end(), "PUT /other ") - order.begin() < 1000);
}

TEST_CASE("a request does not wait behind many costly requests of another client") {
  WaiterServer test({});
  std::deque<RawClient> greedy;
  for (int i = 0; i < 40; ++i) greedy.emplace_back(test.server.port());
  RawClient other(test.server.port(), kOther);
  while (test.connections() < 41) std::this_thread::yield();

  on_loop(test.loop(), [&] {
    for (RawClient& client : greedy) client.send(head_of("/slow"));
    return other.send(head_of("/"));
  });

  CHECK(std::stoi(other.reply().value().body) < 20);
  for (RawClient& client : greedy) CHECK(client.reply());
}

TEST_CASE("long bodies that never come do not keep out the long body of another client") {
  WaiterServer test({.answer_time = kBeyondPatience, .body_time = kBeyondPatience});
  std::deque<RawClient> greedy;
  for (int i = 0; i < 20; ++i) greedy.emplace_back(test.server.port()).send(head_of("/", kMiB));
  settle(test.loop());
  REQUIRE(greedy.back().is_quiet());
  RawClient other(test.server.port(), kOther);

  CHECK(status_of(other, head_of("/", 5000) + std::string(5000, 'x')) == 200);
}

TEST_CASE("an abandoned request counts for its client until it is answered") {
  WaiterServer test({.requests = 1});
  auto waiting = test.waiting.get_future();
  {
    RawClient client(test.server.port());
    client.send(head_of("/wait"));
    waiting.wait();
    const linger reset{.l_onoff = 1, .l_linger = 0};
    ::setsockopt(client.socket(), SOL_SOCKET, SO_LINGER, &reset, sizeof reset);
  }
  RawClient again(test.server.port());
  settle(test.loop());

  CHECK(status_of(again, head_of("/")) == 503);
  test.loop().post([&] { test.server.answer(waiting.get(), {}); });
  CHECK(test.connections() == 1);
  CHECK(status_of(again, head_of("/")) == 200);
}

TEST_CASE("many idle connections make room for a new one, and a client with few keeps them") {
  EchoServer test({.connections = 200, .idle_time = kBeyondPatience});
  RawClient modest(test.server.port(), kOther);
  std::deque<RawClient> greedy;
  for (int i = 0; i < 200; ++i) greedy.emplace_back(test.server.port());
  while (test.connections() < 170) std::this_thread::yield();
  const auto is_served = [&] {
    if (status_of(greedy.emplace_back(test.server.port()), head_of("/")) == 200) return true;
    greedy.pop_back();  // the others do not count as idle yet
    return false;
  };

  for (int i = 0; i < 20; ++i) REQUIRE(becomes_true(is_served));
  CHECK(status_of(modest, head_of("/")) == 200);
}

TEST_CASE("a long value counts for the clients that have not read it, and for no other") {
  Budget budget(1000);
  net::HttpClients clients;
  const auto reader =
      std::make_shared<net::HttpClients::Client>(clients, net::HttpClients::Address{1});
  const auto deaf =
      std::make_shared<net::HttpClients::Client>(clients, net::HttpClients::Address{2});
  net::UnsentValues values(budget);
  const SharedBytes value = SharedBytes::copy_of(as_bytes(std::string(600, 'x')));

  auto read = values.hold(value, reader);
  auto unread = values.hold(value, deaf);
  read.reset();

  CHECK(reader->replies.used == 0);
  CHECK(deaf->replies.used == 600);
  CHECK_FALSE(budget.admits({}, 600));
  unread.reset();
  CHECK(budget.admits({}, 600));
}

TEST_SUITE_END();

}  // namespace vesper::net_test::greedy_client_test
