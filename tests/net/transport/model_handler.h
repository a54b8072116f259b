// Replaces the service in the transport test. The handler answers at once or later, with a short
// reply, a long reply or a random error. It tells the transport truthfully whether a call may take
// effect, and answers each call by the call's deadline.
#pragma once

#include "net/server/server.h"
#include "tests/net/transport/trial.h"

namespace vesper::transport_test {

class ModelHandler final : public net::HttpHandler, private net::Reactor::User {
 public:
  ModelHandler(Trial& trial, net::Reactor& loop) : trial_(trial) { loop.add(*this); }
  void set_server(net::HttpServer& server) { server_ = &server; }

  // Picks a random stream. If that stream is still open, it sends a message or ends.
  void advance_stream();
  void finish_streams();
  std::size_t begun_while_draining() const { return begun_while_draining_; }

 private:
  class Stream;
  struct Metadata {
    std::string authorization;
    bool needs_leader;
    LoopTime deadline;
  };

  bool is_from_peer(std::string_view /*path*/) const override { return false; }
  std::size_t body_bytes_max(std::string_view /*target*/) const override { return 1 << 20; }
  std::string user_of(const net::Credentials& given) override { return given.authorization; }
  bool sends_clients_away() const override { return trial_.is_sick; }
  bool has_method(std::string_view /*path*/) const override { return true; }
  bool takes_open_body(const net::HttpHead& head) const override {
    return head.target == kOpenBodyPath;
  }
  std::optional<net::HttpReply> handle(net::HttpTicket ticket, net::HttpRequest request) override;
  std::shared_ptr<net::ServerStream> open_stream(const net::GrpcCall& call) override;
  void on_call(const std::shared_ptr<net::GrpcCall>& rpc) override;

  void end_round() override;
  LoopTime next_deadline() const override {
    return tasks_.empty() ? net::kNever : tasks_.begin()->first;
  }
  void on_stop() override {}

  Metadata metadata_of(const net::GrpcCall& call) const;
  Call& on_arrival(std::string_view request, const Metadata& metadata);
  void soon(LoopTime deadline, std::function<void()> task);
  void decide(Call& call, LoopTime deadline);
  std::unique_ptr<net::LongReply> make_reply(Call& call);

  Trial& trial_;
  SharedBytes list_;  // what all calls with list_bytes read
  net::HttpServer* server_ = nullptr;
  std::multimap<LoopTime, std::function<void()>> tasks_;
  std::vector<std::weak_ptr<Stream>> streams_;
  std::size_t begun_while_draining_ = 0;
};

}  // namespace vesper::transport_test
