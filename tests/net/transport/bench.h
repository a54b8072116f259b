// The real server between model clients and a model handler. A derived class decides what the
// clients do.
#pragma once

#include "tests/net/transport/model_clients.h"
#include "tests/net/transport/model_handler.h"
#include "tests/net/transport/model_threads.h"

namespace vesper::transport_test {

class Bench {
 protected:
  Bench(Trial& trial, SSL_CTX& tls, const net::HttpLimits& limits)
      : trial_(trial), tls_(tls), server_(loop_, limits, handler_) {
    handler_.set_server(server_);
    server_.use(threads_.dispatchers());
    for (const char* name : {"an address", "ann", "bob", "proxy"})
      accounts_.push_back(server_.clients().find(std::string(name)));
  }

  void finish_round() {
    loop_.finish_round([this] { threads_.run_some(); });
  }

  net::Channel connect() {
    loop_.begin_round();
    std::erase_if(wires_, [](const auto& old) {
      return !old.second.to_server.has_reader && !old.second.to_client.has_reader;
    });
    Wire& wire = wires_[--last_descriptor_];
    server_.add(
        {std::make_unique<MemorySocket>(trial_, wire.to_server, wire.to_client, last_descriptor_),
         trial_.has_tls ? std::make_unique<net::TlsSession>(tls_) : nullptr},
        accounts_.front(), net::Seat::kOrdinary);
    return {std::make_unique<MemorySocket>(trial_, wire.to_client, wire.to_server),
            trial_.has_tls ? std::make_unique<net::TlsSession>(tls_, "node", "h2") : nullptr};
  }
  GrpcClient& grpc() {
    if (!grpc_ || !grpc_->takes_calls())
      clients_.push_back(grpc_ = std::make_shared<GrpcClient>(trial_, connect()));
    return *grpc_;
  }

  bool exchange() {
    bool has_moved = false;
    for (const auto& client : clients_) has_moved |= client->exchange();
    std::erase_if(clients_, [](const auto& client) { return !client->is_open(); });
    return has_moved;
  }

  // Runs the server and the clients for `time`. The clock advances only when all of them are idle.
  void wait(Span time) {
    const LoopTime end = trial_.clock + time;
    for (int silent_rounds = 0; trial_.clock < end;) {
      threads_.run_some();
      const bool has_moved = exchange();
      const LoopTime next = loop_.next_round();
      const bool is_at_rest = next > trial_.clock && !threads_.has_work();
      if (is_at_rest) threads_.check_rest();
      silent_rounds = has_moved || is_at_rest ? 0 : silent_rounds + 1;
      require(silent_rounds < 10'000, "the server does not spin");
      if (next <= trial_.clock) {
        loop_.begin_round();
        finish_round();
      } else if (is_at_rest && !has_moved) {
        const LoopTime wakes = std::min(next, end) + trial_.up_to(2ms);
        for (const auto& client : clients_) client->on_time_passed(wakes - trial_.clock);
        trial_.clock = wakes;
        loop_.begin_round();
      }
    }
  }

  Trial& trial_;
  SSL_CTX& tls_;
  Wires wires_;
  int last_descriptor_ = -1;
  MemoryLoop loop_{trial_, wires_};
  ModelThreads threads_{trial_, wires_, loop_};
  ModelHandler handler_{trial_, loop_};
  net::HttpServer server_;
  std::vector<net::Transport::Client> accounts_;
  std::vector<std::shared_ptr<ModelClient>> clients_;
  std::shared_ptr<GrpcClient> grpc_;  // gets the new calls
};

}  // namespace vesper::transport_test
