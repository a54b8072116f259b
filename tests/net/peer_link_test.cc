// The links between nodes: frames through real sockets, and peers that do not read.
#include "net/peers/link.h"

#include <arpa/inet.h>
#include <doctest/doctest.h>
#include <netinet/in.h>

#include <atomic>
#include <functional>

#include "core/base/limits.h"
#include "core/node/api/wire.h"
#include "net/peers/links.h"
#include "net/peers/stream.h"
#include "tests/net/counts.h"
#include "tests/net/echo_server.h"
#include "tests/net/link_ends.h"
#include "tests/net/patience.h"
#include "tests/net/raw_client.h"

namespace vesper::net_test::peer_link_test {

namespace {

using std::chrono::milliseconds;

// Listens, but never accepts or reads: connections stay in the backlog, bytes in the system.
struct DeafPeer {
  DeafPeer() : socket(::socket(AF_INET, SOCK_STREAM, 0)) {
    sockaddr_in address{};
    address.sin_family = AF_INET;
    address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    REQUIRE(::bind(socket.get(), reinterpret_cast<sockaddr*>(&address), sizeof address) == 0);
    REQUIRE(::listen(socket.get(), 8) == 0);
    socklen_t length = sizeof address;
    ::getsockname(socket.get(), reinterpret_cast<sockaddr*>(&address), &length);
    port = ntohs(address.sin_port);
  }
  net::FileDescriptor socket;
  std::uint16_t port = 0;
};

}  // namespace

TEST_SUITE_BEGIN("peer_link");

TEST_CASE("frames of all sizes arrive over one connection, to a host name or an IP address") {
  for (const char* host : {"127.0.0.1", "localhost"}) {
    CAPTURE(host);
    FrameHandler handler;
    LoopServer test(handler, {});
    Sender sender(test.server.port(), host);
    std::size_t bytes = 0;
    std::size_t frames = 0;
    for (const std::size_t size : {std::size_t{0}, std::size_t{100}, std::size_t{70'000},
                                   std::size_t{0}, limits::kFrameBytes}) {
      const auto frame = size == 0 ? short_frame() : long_frame(size);
      bytes += frame.size();
      sender.send(frame);
      ++frames;
      REQUIRE(becomes_true([&] { return handler.frames.load() == frames; }));
    }
    CHECK(handler.bytes.load() == bytes);
    CHECK(handler.connections.load() == 1);
  }
}

TEST_CASE("a link dials again when only its peer's system acknowledges, as a proxy does") {
  struct Proxy : FrameHandler {
    // The server gives no receipts for a stream that is not trusted.
    struct Sink : net::ByteStream {
      Result<std::size_t> take(std::string_view bytes) override { return bytes.size(); }
      bool is_trusted() const override { return false; }
    };
    std::optional<net::HttpReply> handle(net::HttpTicket ticket,
                                         net::HttpRequest request) override {
      auto reply = FrameHandler::handle(ticket, std::move(request));
      if (reply && std::exchange(is_first, false)) reply->stream = std::make_shared<Sink>();
      return reply;
    }
    bool is_first = true;
  } handler;
  LoopServer test(handler, {.peer_time = kBeyondPatience});
  Sender sender(test.server.port());

  CHECK(becomes_true([&] {
    sender.send(short_frame());
    return handler.frames.load() > 0;
  }));
}

TEST_CASE("a link connects again when its peer is back") {
  FrameHandler handler;
  auto test = std::make_unique<LoopServer>(handler, net::HttpLimits{});
  const std::uint16_t port = test->server.port();
  Sender sender(port);
  sender.send(short_frame());
  REQUIRE(becomes_true([&] { return handler.frames.load() == 1; }));
  test.reset();
  sender.send(short_frame());  // lost, as on a network

  net::EventLoop loop;
  net::HttpServer again(loop, {}, handler);
  REQUIRE(again.bind("127.0.0.1", port).ok());
  REQUIRE(again.serve().ok());
  REQUIRE(loop.start().ok());
  CHECK(becomes_true([&] {
    sender.send(short_frame());
    return handler.frames.load() > 1;
  }));
  loop.stop();
  ++counts().probes;
}

TEST_CASE("if a member's id gets another address, frames go to the new address") {
  FrameHandler before;
  FrameHandler after;
  LoopServer at_first(before, {});
  LoopServer later(after, {});
  const raft::Configuration founder = raft::Configuration::of_founders({Incarnation(1)});
  const auto with_member_at = [&](const LoopServer& test) {
    return founder.with_learner("http://127.0.0.1:" + std::to_string(test.server.port())).value();
  };
  net::EventLoop loop;
  net::AddressBook book({});
  net::Logger logger(NodeId(0), net::LogLevel::kOff);
  net::PeerLinks links(identity(0), book, loop, logger);
  loop.add(links);
  REQUIRE(loop.start().ok());
  const auto send_to = [&](const LoopServer& test) {
    loop.post([&, members = with_member_at(test)] {
      links.meet({members});
      links.send(NodeId(1), short_frame());
    });
  };

  send_to(at_first);
  CHECK(becomes_true([&] { return before.frames.load() == 1; }));
  // Another leader rolled this addition back, and added another node.
  send_to(later);
  CHECK(becomes_true([&] { return after.frames.load() == 1; }));
  CHECK(before.frames.load() == 1);
  loop.stop();
  ++counts().probes;
}

TEST_CASE("if an unknown node sends a new address, frames go to the new address") {
  FrameHandler before;
  FrameHandler after;
  LoopServer at_first(before, {});
  LoopServer later(after, {});
  net::EventLoop loop;
  net::AddressBook book({});
  net::Logger logger(NodeId(0), net::LogLevel::kOff);
  net::PeerLinks links(identity(0), book, loop, logger);
  loop.add(links);
  REQUIRE(loop.start().ok());
  const auto send_to = [&](const LoopServer& test) {
    const std::string line = "http://127.0.0.1:" + std::to_string(test.server.port());
    loop.post([&, line] {
      links.on_call({NodeId(1), {}, line});
      links.send(NodeId(1), short_frame());
    });
  };

  send_to(at_first);
  CHECK(becomes_true([&] { return before.frames.load() == 1; }));
  send_to(later);
  CHECK(becomes_true([&] { return after.frames.load() == 1; }));
  CHECK(before.frames.load() == 1);
  loop.stop();
  ++counts().probes;
}

TEST_CASE("a control frame overtakes the bulk data that the system has already taken") {
  FrameHandler handler;
  LoopServer test(handler, {});
  net::EventLoop loop;
  net::AddressBook book({});
  book.roster().on_call({NodeId(1), {}, "http://127.0.0.1:" + std::to_string(test.server.port())});
  net::Logger logger(NodeId(0), net::LogLevel::kOff);
  net::PeerLinks links(identity(0), book, loop, logger);
  loop.add(links);
  REQUIRE(loop.start().ok());
  // The first frame opens both connections.
  loop.post([&] { links.send(NodeId(1), short_frame()); });
  CHECK(becomes_true([&] { return handler.connections == 2 && handler.frames == 1; }));

  std::vector<std::byte> bulk;
  const auto command = SharedBytes::copy_of(std::vector<std::byte>(limits::kRequestBytesMax));
  node::encode_frame({.from = NodeId(0), .to = NodeId(1), .body = node::Forward{command}}, bulk);
  // The peer reads nothing meanwhile.
  on_loop(test.loop(), [&] {
    for (const auto& frame : {bulk, short_frame()}) {
      loop.post([&] { links.send(NodeId(1), frame); });
      settle(loop);
    }
    return true;
  });

  CHECK(becomes_true([&] { return handler.frames == 3; }));
  CHECK(handler.last_size == bulk.size());

  // Short frames of both lanes may share a write.
  bulk.clear();
  const node::Forward little{command.slice(0, 100)};
  node::encode_frame({.from = NodeId(0), .to = NodeId(1), .body = little}, bulk);
  for (std::size_t round = 1; round <= 20; ++round) {
    loop.post([&] {
      links.send(NodeId(1), bulk);
      links.send(NodeId(1), short_frame());
    });
    CHECK(becomes_true([&] { return handler.frames == 3 + 2 * round; }));
  }
  loop.stop();
}

TEST_CASE("a peer that does not read delays neither the sender nor other peers") {
  const DeafPeer deaf;
  FrameHandler handler;
  LoopServer good(handler, {});
  Sender to_deaf(deaf.port);
  Sender to_good(good.server.port());
  const auto frame = long_frame(1024 * 1024);
  constexpr std::size_t kFrames = 32;
  for (std::size_t i = 0; i < kFrames; ++i) {
    to_deaf.send(frame);
    to_good.send(short_frame());
  }
  settle(to_deaf.loop());  // hangs if the sender waits for the deaf peer
  // A link may lose frames, as a network does. Raft sends again, and so does this test.
  CHECK(becomes_true([&] {
    to_good.send(short_frame());
    return handler.frames.load() >= kFrames;
  }));
}

// What n0 needs to know to send frames to n1, one step after the other.
struct RawCaller {
  explicit RawCaller(std::uint16_t port) : client(port) {}
  // Sends the request, and remembers the answerer's nonce.
  std::optional<RawReply> call(const net::PeerCall& by) {
    client.send("GET " + net::peer_target(by) + " HTTP/1.1\r\nHost: h\r\nConnection: Upgrade\r\n" +
                "Upgrade: " + net::kPeerProtocol + "\r\n\r\n");
    auto reply = client.reply();
    if (reply && reply->status == 101) nonce = header(*reply, net::kNonceHeader);
    return reply;
  }
  static std::string header(const RawReply& reply, const std::string& name) {
    const std::size_t at = reply.head.find(name + ": ");
    REQUIRE(at != std::string::npos);
    return reply.head.substr(at + name.size() + 2, net::kProofBytes);
  }
  RawClient client;
  std::string nonce;
};

net::PeerCall call_of_n0() {
  return {.from = NodeId(0),
          .to = NodeId(1),
          .nonce = net::new_nonce(node::ProcessId(1)),
          .at = "http://127.0.0.1:1"};
}

std::string text_of(const std::vector<std::byte>& bytes) {
  return {reinterpret_cast<const char*>(bytes.data()), bytes.size()};
}

// A sealed piece with this frame, or an empty one.
std::string sealed(net::FrameSeal& seal, const std::vector<std::byte>& frame = {}) {
  std::vector<std::byte> piece(net::FrameSeal::kBytes);
  piece.insert(piece.end(), frame.begin(), frame.end());
  net::FrameSeal::set_size(piece);
  seal.seal(piece);
  return text_of(piece);
}

net::FrameSeal seal_of(const net::PeerCall& by, const std::string& nonce,
                       const std::string& secret = kSecretText) {
  return std::move(identity(0, secret).secret.seals(by, nonce).front());
}

TEST_CASE("frames count only after a proof that the caller knows the secret") {
  FrameHandler handler;
  LoopServer test(handler, {});
  const std::string old_nonce = net::new_nonce();
  using Change = std::function<void(net::PeerCall&, std::string&)>;
  struct Row {
    const char* what;
    std::string secret;
    Change change;  // what the seal is made for, instead of this connection
    std::size_t frames;
  };
  const Change none = [](net::PeerCall&, std::string&) {};
  const std::vector<Row> rows = {
      {"another secret", "a-secret-that-this-cluster-does-not-have", none, 0},
      {"an earlier connection", kSecretText, [&](auto&, auto& nonce) { nonce = old_nonce; }, 0},
      {"another caller", kSecretText, [](auto& by, auto&) { by.from = NodeId(2); }, 0},
      {"another address", kSecretText, [](auto& by, auto&) { by.at = "http://127.0.0.1:2"; }, 0},
      {"the right one", kSecretText, none, 1}};
  for (const Row& row : rows) {
    CAPTURE(row.what);
    RawCaller caller(test.server.port());
    net::PeerCall by = call_of_n0();
    const auto welcome = caller.call(by);
    REQUIRE(welcome);
    REQUIRE(welcome->status == 101);
    CHECK(identity(0).secret.is_proof(RawCaller::header(*welcome, net::kProofHeader), by,
                                      caller.nonce));
    row.change(by, caller.nonce);
    net::FrameSeal seal = seal_of(by, caller.nonce, row.secret);
    const std::string proof = sealed(seal);
    caller.client.send(proof + sealed(seal, short_frame()));
    if (row.frames == 0) CHECK(caller.client.is_closed());
    CHECK(becomes_true([&] { return handler.frames.load() == row.frames; }));
    ++counts().probes;
  }
}

TEST_CASE("nobody can add, change, repeat or leave out frames on the way") {
  const net::PeerCall by = call_of_n0();
  const std::string nonce = net::new_nonce();
  net::FrameSeal seal = seal_of(by, nonce);
  const std::string proof = sealed(seal);
  const std::string first = sealed(seal, short_frame());
  const std::string second = sealed(seal, short_frame());
  std::string changed = first;
  changed.back() = static_cast<char>(changed.back() ^ 1);
  std::string longer = first + text_of(short_frame());
  net::FrameSeal::set_size({reinterpret_cast<std::byte*>(longer.data()), longer.size()});
  struct Row {
    const char* what;
    std::string bytes;
    std::size_t frames;
    bool is_taken;
  };
  for (const Row& row : std::vector<Row>{{"as sent", proof + first + second, 2, true},
                                         {"no proof", first + second, 0, false},
                                         {"repeated", proof + first + first, 1, false},
                                         {"left out", proof + second, 0, false},
                                         {"changed", proof + changed, 0, false},
                                         {"added", proof + longer, 0, false},
                                         {"cut short", proof + first.substr(1), 0, false}}) {
    CAPTURE(row.what);
    std::size_t frames = 0;
    net::PeerStream stream(by, identity(1).secret.seals(by, nonce),
                           {.meet = [](const net::PeerCall&) {},
                            .deliver = [&frames](const SharedBytes&) { ++frames; }});
    CHECK(stream.take(row.bytes).ok() == row.is_taken);
    CHECK(frames == row.frames);
  }
}

TEST_CASE("a caller can send frames only in its own name, and only to the node that it called") {
  FrameHandler handler;
  LoopServer test(handler, {});
  const auto frame = [](std::uint32_t from, std::uint32_t to) {
    std::vector<std::byte> bytes;
    node::encode_frame({.cluster = ClusterId(1),
                        .incarnation = Incarnation(1),
                        .from = NodeId(from),
                        .to = NodeId(to),
                        .body = node::Fingerprint{Index(1), 2}},
                       bytes);
    return bytes;
  };
  for (const auto& wrong : {frame(2, 1), frame(0, 2)}) {
    RawCaller caller(test.server.port());
    const net::PeerCall by = call_of_n0();
    REQUIRE(caller.call(by)->status == 101);
    net::FrameSeal seal = seal_of(by, caller.nonce);
    const std::string proof = sealed(seal);
    caller.client.send(proof + sealed(seal, wrong));
    CHECK(caller.client.is_closed());
    ++counts().probes;
  }
  CHECK(handler.frames.load() == 0);

  RawCaller caller(test.server.port());
  net::PeerCall wrong = call_of_n0();
  wrong.to = NodeId(2);
  const auto refusal = caller.call(wrong);
  REQUIRE(refusal);
  CHECK(refusal->status == 421);
  CHECK(refusal->body.find("this is n1, not n2") != std::string::npos);
}

TEST_CASE("a caller without a proof is disconnected after a second") {
  FrameHandler handler;
  LoopServer test(handler, {.peer_time = milliseconds(100)});
  RawCaller caller(test.server.port());
  REQUIRE(caller.call(call_of_n0())->status == 101);
  CHECK(caller.client.is_closed());

  // A proven one may be silent for longer. On a busy machine, its proof may need another try.
  std::optional<RawCaller> proven;
  REQUIRE(becomes_true([&] {
    const net::PeerCall by = call_of_n0();
    REQUIRE(proven.emplace(test.server.port()).call(by)->status == 101);
    net::FrameSeal seal = seal_of(by, proven->nonce);
    proven->client.send(sealed(seal));
    RawCaller later(test.server.port());
    REQUIRE(later.call(call_of_n0())->status == 101);
    return later.client.is_closed() && proven->client.is_quiet();
  }));
  ++counts().probes;
}

TEST_CASE("a line that anybody could guess is refused as a secret") {
  for (const char letter : {'#', '\0'}) {
    CHECK_FALSE(net::Secret::parse(kSecretText + "\n" + std::string(40, letter)).ok());
  }
  // A line of spaces is an empty line.
  const auto padded = net::Secret::parse(kSecretText + "\n" + std::string(40, ' '));
  REQUIRE(padded.ok());
  CHECK(padded.value().keys_for("any purpose").size() == 1);
}

TEST_CASE("a secret's file gives the same secret however it is saved, or is refused") {
  const auto keys_in = [](const std::string& text) {
    return net::Secret::parse(text).value().keys_for("any purpose");
  };
  const std::string mark = "\ufeff";
  for (const std::string& text : {mark + kSecretText + "\r\n", mark + mark + kSecretText + '\r',
                                  " " + kSecretText + "\u00a0\u202f\u200b\n"})
    CHECK(keys_in(text) == keys_in(kSecretText));
  for (const std::string& text :
       {kSecretText + '\x1a', kSecretText + '\xe4', "\xff\xfe" + kSecretText})
    CHECK_FALSE(net::Secret::parse(text).ok());
}

TEST_CASE("a link sends nothing to a node with another secret") {
  FrameHandler handler;
  LoopServer test(handler, {});
  Sender stranger(test.server.port(), "127.0.0.1", "a-secret-that-this-cluster-does-not-have");
  Sender sender(test.server.port());
  for (std::size_t i = 0; i < 100; ++i) {
    stranger.send(short_frame());
    sender.send(short_frame());
    REQUIRE(becomes_true([&] { return handler.frames.load() > i; }));
  }
  settle(stranger.loop());
  settle(test.loop());
  CHECK(handler.frames.load() == 100);
  CHECK(handler.connections.load() == 1);
}

TEST_CASE("a cluster gets a new secret in steps, and its nodes understand each other in each") {
  const std::string next = "the-secret-that-the-cluster-will-have";
  const std::vector<std::string> steps = {kSecretText, kSecretText + '\n' + next,
                                          next + '\n' + kSecretText, next};
  for (std::size_t i = 0; i + 1 < steps.size(); ++i) {
    for (const bool is_caller_first : {false, true}) {
      FrameHandler handler(steps[is_caller_first ? i : i + 1]);
      LoopServer test(handler, {});
      Sender sender(test.server.port(), "127.0.0.1", steps[is_caller_first ? i + 1 : i]);
      sender.send(short_frame());
      CHECK(becomes_true([&] { return handler.frames.load() == 1; }));
    }
  }
}

TEST_CASE("bytes that are not frames are refused, and the node is told of another version") {
  const auto bytes_of = [](const char* text) {
    const ByteView bytes = as_bytes(text);
    return std::vector<std::byte>(bytes.begin(), bytes.end());
  };
  const net::PeerCall by = call_of_n0();
  const std::string nonce = net::new_nonce();
  struct Row {
    const char* text;
    std::size_t told;
    const char* said;
  };
  for (const Row& row :
       {Row{"nonsense, and much of it", 0, "begin like a frame"}, Row{"VSP2", 0, "cut short"},
        Row{"VSP9 and whatever follows", 12,
            "format version 9, this program reads none above 7"}}) {
    CAPTURE(row.text);
    std::size_t told = 0;
    net::PeerStream stream(by, identity(1).secret.seals(by, nonce),
                           {.meet = [](const net::PeerCall&) {},
                            .deliver = [&told](const SharedBytes& frame) { told = frame.size(); }});
    net::FrameSeal seal = seal_of(by, nonce);
    const std::string proof = sealed(seal);
    CHECK(stream.take(proof.substr(0, 5)).value() == 0);  // there may be more
    CHECK(stream.take(proof).value() == proof.size());
    const auto taken = stream.take(sealed(seal, bytes_of(row.text)));
    REQUIRE(!taken.ok());
    CHECK(taken.error().message.find(row.said) != std::string::npos);
    CHECK(told == row.told);
  }
}

TEST_SUITE_END();

}  // namespace vesper::net_test::peer_link_test
