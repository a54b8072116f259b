#include <doctest/doctest.h>

#include <atomic>
#include <latch>
#include <set>

#include "net/peers/client.h"
#include "tests/net/echo_server.h"
#include "tests/net/patience.h"

namespace vesper::net_test::peer_client_test {
namespace {

net::PeerRequest request_to(const LoopServer& peer) {
  return {.url = "http://127.0.0.1:" + std::to_string(peer.server.port()),
          .target = "/path?query",
          .connect_timeout = kPatience,
          .timeout = kBeyondPatience};
}

struct SilentHandler : EchoHandler {
  std::optional<net::HttpReply> handle(net::HttpTicket ticket, net::HttpRequest request) override {
    EchoHandler::handle(ticket, std::move(request));
    return std::nullopt;
  }
};

TEST_SUITE("peer_client") {
  TEST_CASE("a peer's reply counts only within its size limit") {
    const EchoServer peer;
    net::PeerRequest request = request_to(peer);
    CHECK(net::ask_peer(request, nullptr).body == "GET /path?query ");
    request.body = "{}";
    CHECK(net::ask_peer(request, nullptr).body == "POST /path?query {}");

    request.reply_bytes_max = 5;
    const net::PeerReply cut = net::ask_peer(request, nullptr);
    CHECK(cut.status == 0);
    CHECK(!cut.is_rejected);
  }

  TEST_CASE("a silent peer delays no request to another one") {
    net::EventLoop loop;
    net::PeerClient client(loop, nullptr);
    SilentHandler handler;
    const LoopServer silent(handler, {});
    const EchoServer other;
    std::atomic<int> status = 0;
    REQUIRE(loop.start().ok());

    loop.post([&] {
      client.ask(request_to(silent), [](const net::PeerReply&) {});
      client.ask(request_to(other), [&](const net::PeerReply& reply) { status = reply.status; });
    });

    CHECK(becomes_true([&] { return status == 200 && !handler.handled().empty(); }));
    loop.stop();
  }

  TEST_CASE("a pool runs all its tasks, on no more threads than its limit") {
    std::vector<std::thread::id> threads(20);
    std::latch all_posted(1);
    {
      net::ThreadPool pool(3);
      for (std::thread::id& each : threads) {
        pool.post([&] {
          all_posted.wait();
          each = std::this_thread::get_id();
        });
      }
      all_posted.count_down();
    }

    const std::set<std::thread::id> used(threads.begin(), threads.end());
    CHECK(!used.contains({}));
    CHECK(used.size() <= 3);
  }
}

}  // namespace
}  // namespace vesper::net_test::peer_client_test
