// HTTP servers for tests, each with its own event loop.
#pragma once

#include <doctest/doctest.h>

#include <mutex>
#include <optional>
#include <stdexcept>
#include <string>
#include <vector>

#include "net/loop/event_loop.h"
#include "net/server/server.h"
#include "tests/net/on_loop.h"

namespace vesper::net_test {

// Replies with the request, and remembers it.
class EchoHandler : public net::HttpHandler {
 public:
  bool is_from_peer(std::string_view path) const override { return path == "/peer"; }
  std::size_t body_bytes_max(std::string_view) const override { return 1000; }
  std::optional<net::HttpReply> handle(net::HttpTicket /*ticket*/,
                                       net::HttpRequest request) override {
    const std::lock_guard lock(mutex_);
    handled_.push_back(request.method + " " + request.target + " " + request.body);
    if (request.target == "/throw") throw std::runtime_error("half done");
    return net::HttpReply{.body = handled_.back()};
  }
  std::vector<std::string> handled() const {
    const std::lock_guard lock(mutex_);
    return handled_;
  }

 private:
  mutable std::mutex mutex_;
  std::vector<std::string> handled_;
};

// A server for any handler.
class LoopServer {
 public:
  LoopServer(net::HttpHandler& handler, net::HttpLimits limits) : server(loop_, limits, handler) {
    REQUIRE(server.bind("127.0.0.1", 0).ok());
    REQUIRE(server.serve().ok());
    REQUIRE(loop_.start().ok());
  }
  ~LoopServer() { stop(); }
  void stop() { loop_.stop(); }
  net::EventLoop& loop() { return loop_; }
  std::size_t connections() {
    return on_loop(loop_, [this] { return server.connections(); });
  }

 private:
  net::EventLoop loop_;

 public:
  net::HttpServer server;
};

// The handler is a member and not a base class, because the constructor of a derived class would
// write the handler's vtable pointer while the loop's thread already runs.
struct WithEchoHandler {
  EchoHandler handler;
};

struct EchoServer : WithEchoHandler, LoopServer {
  explicit EchoServer(net::HttpLimits limits = {}) : LoopServer(handler, limits) {}
};

}  // namespace vesper::net_test
