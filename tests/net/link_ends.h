// The two ends of a link between nodes, and frames to send over it. For peer_link_test.cc.
#pragma once

#include <doctest/doctest.h>

#include <atomic>

#include "core/node/api/wire.h"
#include "net/peers/link.h"
#include "net/peers/stream.h"

namespace vesper::net_test {

inline const std::string kSecretText = "the-nodes-of-a-test-share-this-secret";

inline net::OwnIdentity identity(std::uint32_t id, const std::string& secret = kSecretText) {
  return {.id = NodeId(id),
          .address = "http://127.0.0.1:1",
          .secret = net::Secret::parse(secret).value()};
}

// n1. Accepts calls, and counts their frames.
class FrameHandler : public net::HttpHandler {
 public:
  explicit FrameHandler(const std::string& secret = kSecretText) : own_(identity(1, secret)) {}
  bool is_from_peer(std::string_view) const override { return true; }
  std::size_t body_bytes_max(std::string_view) const override { return 0; }
  std::optional<net::HttpReply> handle(net::HttpTicket, net::HttpRequest request) override {
    if (request.upgrade != net::kPeerProtocol) return net::error_reply(426, "no upgrade");
    return net::answer_call(own_, request,
                            {.meet = [this](const net::PeerCall&) { connections.fetch_add(1); },
                             .deliver =
                                 [this](const SharedBytes& f) {
                                   bytes.fetch_add(f.size());
                                   last_size = f.size();
                                   frames.fetch_add(1);
                                 }});
  }
  std::atomic<int> connections{0};
  std::atomic<std::size_t> frames{0};
  std::atomic<std::size_t> bytes{0};
  std::atomic<std::size_t> last_size{0};

 private:
  const net::OwnIdentity own_;
};

inline std::vector<std::byte> short_frame() {
  std::vector<std::byte> bytes;
  node::encode_frame({.cluster = ClusterId(1),
                      .incarnation = Incarnation(1),
                      .from = NodeId(0),
                      .to = NodeId(1),
                      .body = node::Fingerprint{Index(1), 2}},
                     bytes);
  return bytes;
}

// A frame whose header gives this size. The rest of it is not valid.
inline std::vector<std::byte> long_frame(std::size_t size) {
  std::vector<std::byte> bytes = short_frame();
  bytes.resize(size);
  store_little(bytes.data() + 8, static_cast<std::uint32_t>(size - node::kFrameHeaderBytes));
  REQUIRE(node::frame_size(bytes).value() == size);
  return bytes;
}

// n0, with a link to n1 and its own event loop.
class Sender : private net::EventLoop::User {
 public:
  explicit Sender(std::uint16_t port, const std::string& host = "127.0.0.1",
                  const std::string& secret = kSecretText)
      : own_(identity(0, secret)), link_(own_, NodeId(1), {{"", host, port}}, loop_, logger_) {
    loop_.add(*this);
    REQUIRE(loop_.start().ok());
  }
  ~Sender() override { loop_.stop(); }
  net::EventLoop& loop() { return loop_; }
  void send(std::vector<std::byte> frame) {
    loop_.post([this, frame = std::move(frame)] { link_.send(frame); });
  }

 private:
  void end_round() override { link_.end_round(); }
  net::LoopTime next_deadline() const override { return link_.next_deadline(); }
  void on_stop() override { link_.close(); }

  const net::OwnIdentity own_;
  net::Logger logger_{NodeId(0), net::LogLevel::kOff};
  net::EventLoop loop_;
  net::PeerLink link_;
};

}  // namespace vesper::net_test
