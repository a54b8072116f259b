// Lets a fuzz test run one protocol without a network. Provides a server's budgets, a socket in
// memory, and a clock that only the test advances.
#pragma once

#include "net/http/server_stream.h"
#include "net/http/transport.h"
#include "tests/fuzz/targets.h"

namespace vesper::fuzz {

// Writes at most `piece` bytes at a time.
struct TextReply : net::LongReply {
  TextReply(std::string all, std::size_t most) : text(std::move(all)), piece(most) {}

  bool measure() override { return std::exchange(is_measured, true); }
  std::size_t left() const override { return text.size(); }
  void write(std::size_t bytes, net::io::Output out) override {
    out.text().append(text, 0, std::min(bytes, piece));
    text.erase(0, std::min(bytes, piece));
  }
  std::size_t memory() const override { return text.size(); }

  std::string text;
  const std::size_t piece;
  bool is_measured = false;
};

// Sends what the test gives it.
struct ManualStream : net::ServerStream {
  using ServerStream::send;

  void on_begin() override {}
  void on_request(std::string_view) override {}
  void on_requests_end() override {}
  net::HttpReply error_as_reply() const override { return {.body = error()->message}; }
  std::string error_as_message() const override { return error()->message + '\n'; }
};

struct MemoryConnection : net::Reactor, net::Reactor::Source, net::HttpHandler {
  // Moves at most `piece` bytes at a time.
  struct Wire final : net::Socket {
    Wire(MemoryConnection& of, std::size_t most)
        : Socket(net::FileDescriptor()), ends(of), piece(most) {}

    std::optional<std::size_t> receive(char* to, std::size_t most, int) override {
      return take_bytes(ends.input, std::min(most, piece)).copy(to, most);
    }
    std::optional<std::size_t> send(const Pieces& pieces) override {
      ends.output += pieces[0].substr(0, piece);
      return std::min(pieces[0].size(), piece);
    }

    MemoryConnection& ends;
    const std::size_t piece;
  };

  MemoryConnection(const net::HttpLimits& limits, std::size_t piece)
      : server{*this, limits, *this},
        transport(
            server, *this,
            {net::ConnectionId{1}, net::Channel(std::make_unique<Wire>(*this, piece), nullptr),
             server.clients.find(std::string("client")), net::Seat::kOrdinary}) {}

  void add(User&) override {}
  Status watch(int, std::uint32_t, Reactor::Source&) override { return {}; }
  void forget(int) override { watched = 0; }
  void change(int, std::uint32_t events, Reactor::Source&) override { watched = events; }
  net::LoopTime now() const override { return clock; }
  net::LoopTime read_clock() const override { return clock; }
  void on_ready(std::uint32_t) override {}

  bool is_from_peer(std::string_view) const override { return false; }
  std::size_t body_bytes_max(std::string_view) const override {
    return server.limits.message_bytes;
  }
  std::optional<net::HttpReply> handle(net::HttpTicket, net::HttpRequest) override { return {}; }

  net::LoopTime clock;
  std::uint32_t watched = EPOLLIN;
  std::string_view input;
  std::string output;
  net::ServerContext server;
  net::Transport transport;
};

}  // namespace vesper::fuzz
