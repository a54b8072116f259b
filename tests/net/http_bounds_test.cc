// How much time, memory, connections and descriptors clients can use on a server.
#include <doctest/doctest.h>
#include <sys/eventfd.h>
#include <sys/resource.h>

#include <algorithm>
#include <atomic>
#include <cerrno>
#include <memory>
#include <optional>
#include <string>
#include <thread>
#include <vector>

#include "net/loop/file_descriptor.h"
#include "tests/net/counts.h"
#include "tests/net/echo_server.h"
#include "tests/net/patience.h"
#include "tests/net/raw_client.h"

namespace vesper::net_test::http_bounds_test {

namespace {

using std::chrono::milliseconds;
using Clock = std::chrono::steady_clock;

milliseconds cpu_time() {
  rusage usage{};
  ::getrusage(RUSAGE_SELF, &usage);
  const auto of = [](const timeval& t) { return t.tv_sec * 1000 + t.tv_usec / 1000; };
  return milliseconds(of(usage.ru_utime) + of(usage.ru_stime));
}

// Changes this process's limit for descriptors, and restores it at the end.
class DescriptorLimit {
 public:
  DescriptorLimit() { REQUIRE(::getrlimit(RLIMIT_NOFILE, &before_) == 0); }
  ~DescriptorLimit() { ::setrlimit(RLIMIT_NOFILE, &before_); }
  DescriptorLimit(const DescriptorLimit&) = delete;
  DescriptorLimit& operator=(const DescriptorLimit&) = delete;

  bool set(rlim_t limit) {
    const rlimit now{std::min(limit, before_.rlim_max), before_.rlim_max};
    return ::setrlimit(RLIMIT_NOFILE, &now) == 0;
  }
  void restore() { ::setrlimit(RLIMIT_NOFILE, &before_); }
  rlim_t before() const { return before_.rlim_cur; }
  rlim_t most() const { return before_.rlim_max; }

 private:
  rlimit before_{};
};

}  // namespace

TEST_SUITE_BEGIN("http_bounds");

TEST_CASE("slow clients are disconnected after a time limit") {
  // Each row has one short time limit. The others are long, so that they do not expire first on a
  // slow machine.
  struct Row {
    const char* why;
    std::string bytes;
    net::HttpLimits limits;
    std::optional<int> status;
  };
  const auto only = [](milliseconds net::HttpLimits::*limit) {
    net::HttpLimits limits;
    limits.head_time = limits.body_time = limits.idle_time = kBeyondPatience;
    limits.*limit = milliseconds(50);
    return limits;
  };
  const net::HttpLimits short_head = only(&net::HttpLimits::head_time);
  const net::HttpLimits short_body = only(&net::HttpLimits::body_time);
  const std::vector<Row> rows = {
      {"a head that does not end", "GET /a HTTP/1.1\r\nHost: h\r\n", short_head, 408},
      {"a body that does not end", "PUT /a HTTP/1.1\r\nHost: h\r\nContent-Length: 3\r\n\r\na",
       short_body, 408},
      {"chunks that do not end",
       "PUT /a HTTP/1.1\r\nHost: h\r\nTransfer-Encoding: chunked\r\n\r\n1\r\n", short_body, 408},
      {"nothing at all", "", only(&net::HttpLimits::idle_time), std::nullopt},
  };
  for (const Row& row : rows) {
    INFO(std::string(row.why));
    EchoServer test(row.limits);
    RawClient client(test.server.port());
    client.send(row.bytes);
    if (row.status) {
      const auto reply = client.reply();
      REQUIRE(reply);
      CHECK(reply->status == *row.status);
    }
    CHECK(client.is_closed());
    CHECK(test.handler.handled().empty());
    ++counts().probes;
  }
}

TEST_CASE("a client that reads no replies is disconnected, even in the middle of a body") {
  class LongAnswers : public net::HttpHandler {
   public:
    bool is_from_peer(std::string_view) const override { return false; }
    std::size_t body_bytes_max(std::string_view) const override { return 1; }
    std::optional<net::HttpReply> handle(net::HttpTicket, net::HttpRequest) override {
      ++asked;
      return net::HttpReply{.body = std::string(30'000, 'x')};
    }
    std::atomic<int> asked = 0;
  };
  LongAnswers handler;
  LoopServer test(handler, {.body_time = kBeyondPatience, .write_time = milliseconds(50)});
  RawClient deaf(test.server.port());
  const std::string head = "PUT /a HTTP/1.1\r\nHost: h\r\nContent-Length: 1\r\n\r\n";

  deaf.send(head);
  REQUIRE(becomes_true([&test] { return test.connections() == 1; }));
  int sent = 0;
  const bool is_closed = becomes_true([&] {
    // Ends one request and begins the next, until the replies have filled all buffers.
    if (handler.asked == sent && deaf.send("x" + head)) ++sent;
    return test.connections() == 0;
  });

  CHECK(is_closed);
  ++counts().probes;
}

TEST_CASE("a client cannot extend a deadline by sending more bytes") {
  struct Row {
    std::size_t bytes;
    milliseconds pause;
  };
  for (const Row& row : {Row{1, milliseconds(5)}, Row{64 * 1024, milliseconds(0)}}) {
    EchoServer test({.head_bytes = std::size_t{1} << 30, .head_time = milliseconds(100)});
    RawClient client(test.server.port());
    const auto began = Clock::now();
    const auto lasted = [began] { return Clock::now() - began; };

    client.send("GET /a HTTP/1.1\r\nHost: h\r\nX: ");
    while (client.is_quiet_for(row.pause) && lasted() < kPatience) {
      client.send(std::string(row.bytes, 'x'));
    }
    // True if a reply ended the loop, not kPatience.
    const bool is_in_time = lasted() < kPatience;
    const auto reply = client.reply();

    CHECK(is_in_time);
    REQUIRE(reply);
    CHECK(reply->status == 408);
    ++counts().probes;
  }
}

TEST_CASE("connections beyond the limit get 503 at once, until another one is closed") {
  EchoServer test({.connections = 3, .peer_connections = 0});
  std::vector<std::unique_ptr<RawClient>> clients;
  for (int i = 0; i < 3; ++i) {
    clients.push_back(std::make_unique<RawClient>(test.server.port()));
    clients.back()->send("GET /a HTTP/1.1\r\nHost: h\r\n\r\n");
    REQUIRE(clients.back()->reply());
  }

  RawClient fourth(test.server.port());
  const auto refused = fourth.reply();
  REQUIRE(refused);
  CHECK(refused->status == 503);
  CHECK(refused->head.find("Retry-After:") != std::string::npos);
  CHECK(refused->head.find("Vesper-Outcome: rejected") != std::string::npos);

  clients[0]->send("GET /a HTTP/1.1\r\nHost: h\r\nConnection: close\r\n\r\n");
  REQUIRE(clients[0]->reply());
  REQUIRE(clients[0]->is_closed());
  REQUIRE(becomes_true([&test] { return test.connections() < 3; }));
  RawClient fifth(test.server.port());
  fifth.send("GET /a HTTP/1.1\r\nHost: h\r\n\r\n");
  const auto served = fifth.reply();
  REQUIRE(served);
  CHECK(served->status == 200);
  ++counts().probes;
}

TEST_CASE("a client that opens all connections that it can leaves some for others") {
  EchoServer test({.connections = 900, .peer_connections = 0});
  std::vector<std::unique_ptr<RawClient>> greedy;
  const auto open_up_to = [&](std::size_t count) {
    while (greedy.size() < count) greedy.push_back(std::make_unique<RawClient>(test.server.port()));
  };
  open_up_to(800);
  REQUIRE(becomes_true([&test] { return test.connections() == 800; }));
  open_up_to(1000);  // they are refused, or replace idle ones
  settle(test.loop());
  CHECK(test.connections() <= 800);

  for (int i = 0; i < 80; ++i) {
    RawClient other(test.server.port(), "127.0.0.2");
    other.send("GET /a HTTP/1.1\r\nHost: h\r\n\r\n");
    const auto reply = other.reply();
    REQUIRE(reply);
    CHECK(reply->status == 200);
  }
  ++counts().probes;
}

TEST_CASE("some connections are reserved for other nodes when clients use all of theirs") {
  // `peer_time` is short only in the rows that wait for it, so that it does not expire too early on
  // a slow machine.
  struct Row {
    const char* bytes;
    std::optional<int> status;
    milliseconds peer_time;
  };
  for (const Row& row :
       {Row{"GET /a HTTP/1.1\r\nHost: h\r\n\r\n", 503, kBeyondPatience},
        Row{"POST /peer HTTP/1.1\r\nHost: h\r\n\r\n", 200, kBeyondPatience},
        Row{"GET /a", 408, milliseconds(2000)}, Row{"", std::nullopt, milliseconds(50)}}) {
    INFO(std::string(row.bytes));
    EchoServer test({.connections = 1, .peer_connections = 1, .peer_time = row.peer_time});
    RawClient client(test.server.port());
    client.send("GET /a HTTP/1.1\r\nHost: h\r\n\r\n");
    REQUIRE(client.reply());

    RawClient other(test.server.port());
    other.send(row.bytes);
    if (row.status) {
      const auto reply = other.reply();
      REQUIRE(reply);
      CHECK(reply->status == *row.status);
    }
    if (row.status != 200) {
      CHECK(other.is_closed());
      REQUIRE(becomes_true([&test] { return test.connections() == 1; }));
    }
    ++counts().probes;
  }
}

TEST_CASE("a reserved connection is closed after any reply but an upgrade") {
  EchoServer test({.connections = 1, .peer_connections = 1, .peer_time = kBeyondPatience});
  RawClient client(test.server.port());
  client.send("GET /a HTTP/1.1\r\nHost: h\r\n\r\n");
  REQUIRE(client.reply());
  for (const char* path : {"/peer", "/a"}) {
    CAPTURE(path);
    RawClient peer(test.server.port());
    peer.send(std::string("POST ") + path + " HTTP/1.1\r\nHost: h\r\nContent-Length: 0\r\n\r\n");
    const auto reply = peer.reply();
    REQUIRE(reply);
    CHECK(reply->status == (path == std::string("/peer") ? 200 : 503));
    CHECK(peer.is_closed());
    ++counts().probes;
  }
}

TEST_CASE("a newcomer takes the reserved place of the oldest that has not proved itself") {
  EchoServer test({.connections = 1, .peer_connections = 2, .peer_time = kBeyondPatience});
  RawClient client(test.server.port());
  client.send("GET /a HTTP/1.1\r\nHost: h\r\n\r\n");
  REQUIRE(client.reply());
  std::vector<std::unique_ptr<RawClient>> silent;
  for (int i = 0; i < 5; ++i) silent.push_back(std::make_unique<RawClient>(test.server.port()));
  RawClient peer(test.server.port());
  peer.send("POST /peer HTTP/1.1\r\nHost: h\r\nContent-Length: 0\r\n\r\n");
  const auto reply = peer.reply();
  REQUIRE(reply);
  CHECK(reply->status == 200);
  CHECK(silent[0]->is_closed());
  ++counts().probes;
}

TEST_CASE("all request bodies in progress share one limit") {
  EchoServer test({.body_bytes = 1000});
  const auto put_600 = [&test](const char* framing) {
    RawClient client(test.server.port());
    client.send(std::string("PUT /b HTTP/1.1\r\nHost: h\r\n") + framing + std::string(600, 'y') +
                "\r\n0\r\n\r\n");
    const auto reply = client.reply();
    REQUIRE(reply);
    if (reply->status == 503) CHECK(client.is_closed());
    return reply->status;
  };
  // When the server has read the first client's bytes, there is no room for another body.
  const auto first = std::make_unique<RawClient>(test.server.port());
  first->send("PUT /a HTTP/1.1\r\nHost: h\r\nContent-Length: 601\r\n\r\n" + std::string(600, 'x'));
  settle(test.loop());
  for (const char* framing :
       {"Content-Length: 600\r\n\r\n", "Transfer-Encoding: chunked\r\n\r\n258\r\n"}) {
    INFO(std::string(framing));
    CHECK(put_600(framing) == 503);
    ++counts().probes;
  }
  RawClient peer(test.server.port());
  peer.send("POST /peer HTTP/1.1\r\nHost: h\r\nContent-Length: 600\r\n\r\n" +
            std::string(600, 'p'));
  const auto from_peer = peer.reply();
  REQUIRE(from_peer);
  CHECK(from_peer->status == 200);

  RawClient small(test.server.port());
  small.send("PUT /c HTTP/1.1\r\nHost: h\r\nTransfer-Encoding: chunked\r\n\r\n1\r\nz\r\n0\r\n\r\n");
  const auto from_small = small.reply();
  REQUIRE(from_small);
  CHECK(from_small->status == 200);

  first->send("x");
  const auto served = first->reply();
  REQUIRE(served);
  CHECK(served->status == 200);
  first->send("PUT /a HTTP/1.1\r\nHost: h\r\nContent-Length: 880\r\n\r\n" + std::string(880, 'x'));
  const auto next = first->reply();
  REQUIRE(next);
  CHECK(next->status == 200);
  ++counts().probes;
}

TEST_CASE("a connection that arrives when no descriptor is free is served as soon as one is") {
  EchoServer test;
  DescriptorLimit limit;
  REQUIRE(limit.set(std::min<rlim_t>(256, limit.before())));
  std::vector<net::FileDescriptor> all;
  while (true) {
    net::FileDescriptor next(::eventfd(0, EFD_CLOEXEC));
    if (!next.is_open()) break;
    all.push_back(std::move(next));
  }
  REQUIRE(errno == EMFILE);
  all.pop_back();
  RawClient client(test.server.port());
  REQUIRE(client.is_connected());

  const milliseconds used = cpu_time();
  client.send("GET /a HTTP/1.1\r\nHost: h\r\n\r\n");
  CHECK(client.is_quiet_for(milliseconds(300)));
  CHECK(cpu_time() - used < milliseconds(150));  // it does not spin
  all.clear();
  limit.restore();
  const auto reply = client.reply();

  REQUIRE(reply);
  CHECK(reply->status == 200);
  ++counts().probes;
}

TEST_CASE("a thousand idle connections cost no CPU, and stop ends them at once") {
  DescriptorLimit limit;
  limit.set(limit.most());
  EchoServer test({.idle_time = kBeyondPatience});
  std::vector<std::unique_ptr<RawClient>> clients;
  for (int i = 0; i < 1000; ++i) {
    clients.push_back(std::make_unique<RawClient>(test.server.port()));
    REQUIRE(clients.back()->is_connected());
    clients.back()->send("GET /a HTTP/1.1\r\nHost: h\r\n\r\n");
    REQUIRE(clients.back()->reply());
    ++counts().idle;
  }

  const milliseconds before = cpu_time();
  CHECK(clients.front()->is_quiet_for(milliseconds(1000)));
  const milliseconds idle_cpu = cpu_time() - before;
  // Polling every 11 ms would cost a whole core here.
  CHECK(idle_cpu.count() < 300);

  test.stop();  // hangs if it waits for idle connections
  CHECK(clients.front()->is_closed());
  MESSAGE("idle CPU of 1000 connections in a second: " << idle_cpu.count() << " ms");
}

TEST_SUITE_END();

}  // namespace vesper::net_test::http_bounds_test
