// The server reads only as many long bodies as it can answer in time. The others wait unread.
#include "net/http1/long_bodies.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <chrono>
#include <memory>
#include <mutex>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "tests/net/counts.h"
#include "tests/net/echo_server.h"
#include "tests/net/patience.h"
#include "tests/net/raw_client.h"

namespace vesper::net_test::long_bodies_test {

namespace {

using std::chrono::milliseconds;

constexpr std::size_t kMiB = 1024 * 1024;

// Simulates a node that answers puts one after another, in `time` each. As many are in progress as
// fit. Returns the response time of the last one.
milliseconds time_of_answers(net::LongBodies& bodies, milliseconds time) {
  net::LoopTime now{};
  Budget::Account client;
  std::vector<std::pair<net::LoopTime, net::LongBodies::Place>> places;
  milliseconds took{};
  for (int i = 0; i < 500; ++i) {
    while (bodies.has_room(client, kMiB)) {
      places.emplace_back(now, bodies.take(client, kMiB));
      places.back().second.asked(now);
    }
    now += time;
    took = std::chrono::duration_cast<milliseconds>(now - places.front().first);
    places.front().second.answered(now);
    std::vector<std::pair<net::LoopTime, net::LongBodies::Place>> left;
    std::move(places.begin() + 1, places.end(), std::back_inserter(left));
    places = std::move(left);
  }
  return took;
}

// Remembers the requests. The test answers them.
class Node : public net::HttpHandler {
 public:
  bool is_from_peer(std::string_view) const override { return false; }
  std::size_t body_bytes_max(std::string_view) const override { return kMiB; }
  std::optional<net::HttpReply> reply_without_body(std::string_view, std::string_view target,
                                                   std::size_t) override {
    if (target != "/elsewhere") return std::nullopt;
    return net::HttpReply{.body = "elsewhere"};
  }
  std::optional<net::HttpReply> handle(net::HttpTicket ticket, net::HttpRequest request) override {
    const std::lock_guard lock(mutex_);
    asked_.emplace_back(ticket, request.target);
    return std::nullopt;
  }
  std::vector<std::string> asked() const {
    const std::lock_guard lock(mutex_);
    std::vector<std::string> targets;
    for (const auto& [ticket, target] : asked_) targets.push_back(target);
    return targets;
  }
  void wait_for(std::size_t count) const {
    while (asked().size() < count) std::this_thread::yield();
  }
  net::HttpTicket first() const {
    const std::lock_guard lock(mutex_);
    return asked_.front().first;
  }

 private:
  mutable std::mutex mutex_;
  std::vector<std::pair<net::HttpTicket, std::string>> asked_;
};

std::string head_of(const std::string& target, std::size_t bytes = kMiB) {
  return "PUT " + target + " HTTP/1.1\r\nHost: h\r\nContent-Length: " + std::to_string(bytes) +
         "\r\n\r\n";
}

const std::string kBody(kMiB, 'x');

// Sends four long bodies. At first, no more fit.
std::vector<std::unique_ptr<RawClient>> fill(LoopServer& test, const Node& node) {
  std::vector<std::unique_ptr<RawClient>> clients;
  for (std::size_t i = 0; i < 4; ++i) {
    clients.push_back(std::make_unique<RawClient>(test.server.port()));
    clients.back()->send(head_of("/" + std::to_string(i)) + kBody);
    node.wait_for(i + 1);
  }
  return clients;
}

}  // namespace

TEST_SUITE_BEGIN("long_bodies");

TEST_CASE("as many bytes are read as can be answered in time, up to a maximum") {
  const milliseconds goal(400);
  for (const milliseconds each : {milliseconds(30), milliseconds(40), milliseconds(100)}) {
    CAPTURE(each.count());
    net::LongBodies bodies(goal);
    const milliseconds took = time_of_answers(bodies, each);
    CHECK(took <= goal + 2 * each);
    CHECK(took >= goal * 3 / 4);
  }
  net::LongBodies of_fast(goal);
  CHECK(time_of_answers(of_fast, milliseconds(10)) == milliseconds(160));
  // One body always fits.
  net::LongBodies of_slow(goal);
  CHECK(time_of_answers(of_slow, 3 * goal) == 3 * goal);
}

TEST_CASE("a long body waits unread for its turn, and the newest one is read first") {
  Node node;
  LoopServer test(node, {.answer_time = kBeyondPatience});
  const auto clients = fill(test, node);
  RawClient fifth(test.server.port());
  fifth.send(head_of("/5"));
  settle(test.loop());
  CHECK(fifth.is_quiet());
  RawClient sixth(test.server.port());
  sixth.send(head_of("/6"));
  settle(test.loop());
  CHECK(sixth.is_quiet());
  // Short bodies do not wait.
  RawClient small(test.server.port());
  small.send(head_of("/small", 1) + "x");
  node.wait_for(5);

  test.loop().post([&] { test.server.answer(node.first(), {.body = "done"}); });
  REQUIRE(clients.front()->reply());
  std::thread sends([&] { fifth.send(kBody); });
  sixth.send(kBody);
  node.wait_for(6);
  CHECK(node.asked().back() == "/6");

  test.stop();  // this ends the fifth client's send
  sends.join();
  ++counts().probes;
}

TEST_CASE("a long body that gets no turn in time is refused, even if the client has sent it all") {
  Node node;
  LoopServer test(node, {.answer_time = milliseconds(1000)});
  const auto clients = fill(test, node);
  RawClient late(test.server.port());

  CHECK(late.send(head_of("/late") + kBody));
  const auto refused = late.reply();

  REQUIRE(refused);
  CHECK(refused->status == 503);
  CHECK(refused->head.find("Retry-After: 1") != std::string::npos);
  CHECK(refused->head.find("Vesper-Outcome: rejected") != std::string::npos);
  CHECK(late.is_closed());
  CHECK(node.asked().size() == 4);
  ++counts().probes;
}

TEST_CASE("a client that sends a long body slowly may continue unless others wait") {
  for (const bool others_wait : {false, true}) {
    CAPTURE(others_wait);
    Node node;
    LoopServer test(node, {.answer_time = milliseconds(1000), .idle_time = milliseconds(1000)});
    std::vector<std::unique_ptr<RawClient>> slow;
    for (int i = 0; i < 4; ++i) {
      slow.push_back(std::make_unique<RawClient>(test.server.port()));
      slow.back()->send(head_of("/slow"));
      if (i == 0) settle(test.loop());  // its time ends first
    }
    settle(test.loop());
    // When the server closes a later connection, answer_time is over: slow bodies no longer count.
    if (!others_wait) REQUIRE(RawClient(test.server.port()).is_closed());
    std::unique_ptr<RawClient> other;
    while (node.asked().empty()) {
      // If the machine stalls for a moment, this client is refused too. Then it tries again.
      if (other != nullptr && other->is_quiet_for(milliseconds(5))) continue;
      other = std::make_unique<RawClient>(test.server.port());
      other->send(head_of("/other") + kBody);
    }
    CHECK(node.asked().front() == "/other");
    if (others_wait) {
      const auto refused = slow.front()->reply();
      REQUIRE(refused);
      CHECK(refused->status == 503);
    } else {
      slow.front()->send(kBody);
      node.wait_for(2);
    }
    ++counts().probes;
  }
}

TEST_CASE("a reply that does not need the body is sent before it, and closes the connection") {
  Node node;
  LoopServer test(node, {});
  RawClient client(test.server.port());

  client.send(head_of("/elsewhere"));
  const auto reply = client.reply();

  REQUIRE(reply);
  CHECK(reply->body == "elsewhere");
  CHECK(reply->head.find("Connection: close") != std::string::npos);
  CHECK(client.is_closed());
  CHECK(node.asked().empty());
  ++counts().probes;
}

TEST_SUITE_END();

}  // namespace vesper::net_test::long_bodies_test
