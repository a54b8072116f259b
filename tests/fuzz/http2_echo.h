// Serves plain (non-gRPC) requests over HTTP/2, with a handler that sends each body back. The path
// picks the kind of reply: /value, /long, /stream or /later. Any other path gets an ordinary reply
// at once.
#pragma once

#include "net/grpc/session.h"
#include "tests/fuzz/http2_frames.h"
#include "tests/fuzz/memory_connection.h"

namespace vesper::fuzz {

struct Http2Echo final : MemoryConnection {
  explicit Http2Echo(const net::HttpLimits& limits) : MemoryConnection(limits, 0) {
    const auto identify = [](std::string_view) { return net::Credentials(); };
    session.emplace(net::GrpcContext{*this, server.limits, server.budgets, *this,
                                     transport.client(), [] {}, identify});
    session->serve_http(server, transport);
    exchange(preface());
  }

  // Passes the frames in, and collects all output. False: the connection has ended.
  bool exchange(std::string_view frames = {}) {
    if (!session->receive(frames)) return false;
    for (int round = 0; session->has_more(); ++round) {
      require(round < 100'000, "the server comes to rest");
      if (!session->produce(SIZE_MAX, output)) return false;
    }
    return !session->is_over();
  }

  void answer_all() {
    for (const auto& [ticket, body] : std::exchange(waiting, {})) {
      if (session) session->http()->answer(ticket, {.body = body});
      server.abandoned.erase(ticket);
    }
  }

  std::optional<net::HttpReply> handle(net::HttpTicket ticket, net::HttpRequest request) override {
    const std::string& body = requests.emplace_back(std::move(request)).body;
    const std::string& path = requests.back().target;
    if (path == "/long") return {{.long_body = std::make_shared<TextReply>(body, 7)}};
    if (path == "/value" && body.size() >= 2) {
      return {{.body = body.substr(0, 1),
               .value = SharedBytes::copy_of(as_bytes(body).subspan(1, body.size() - 2)),
               .rest = body.substr(body.size() - 1)}};
    }
    if (path == "/stream") {
      const auto stream = std::make_shared<ManualStream>();
      session->http()->begin_stream(ticket, stream);
      stream->send(body);
      stream->finish();
      return std::nullopt;
    }
    if (path != "/later" || !session->http()->may_wait(ticket)) return {{.body = body}};
    waiting.emplace(ticket, body);
    return std::nullopt;
  }

  std::vector<net::HttpRequest> requests;
  std::map<net::HttpTicket, std::string> waiting;
  std::optional<net::GrpcSession> session;
};

inline std::string frames_of_post(char stream, std::string_view path, std::string_view body) {
  return frames_of_call(stream, {{":method", "POST"}, {":path", path}, {":authority", "h"}}, body,
                        4096);
}

}  // namespace vesper::fuzz
