// One TCP connection to a simulated member. It turns the client's calls into inputs of the run, and
// the run's replies into bytes.
#pragma once

#include "apps/vesper-sim/serve/served_socket.h"
#include "net/api/rest/key_requests.h"
#include "sim/service/server.h"

namespace vesper::app {

class MemberSocket final : public ServedSocket, net::ClientApi {
 public:
  // Requires: `member` is running, and outlives this socket.
  MemberSocket(const Accepted& accepted, net::Channel channel, const sim::Server& member);
  ~MemberSocket() override;

  void on_reply(std::uint64_t call, const service::Reply& reply) override;
  void on_end(std::uint64_t call, const service::Ending& ending) override;

 private:
  struct Call {
    std::unique_ptr<service::Responder> responder;
    bool is_stream = false;
    std::uint64_t unread_bytes = 0;
  };

  bool is_from_peer(std::string_view /*path*/) const override { return false; }
  std::optional<net::HttpReply> refusal(const net::HttpHead& head) override {
    return shared_.names.refusal(head);
  }
  std::optional<net::HttpReply> handle(net::HttpTicket ticket, net::HttpRequest request) override;

  service::CallId open(service::Request&& request, service::CallOptions&& options,
                       std::unique_ptr<service::Responder> responder) override;
  void name_next_call(const net::HttpRequest& request) override;
  void on_message(service::CallId id, const service::Message& message) override {
    pass(id.value(), message);
  }
  void on_half_close(service::CallId id) override { pass(id.value(), sim::inputs::HalfClose()); }
  void on_written(service::CallId id) override;
  void cancel(service::CallId id) override;
  const node::NodeView& view() const override;
  net::HttpReply health(const net::api::CheckHealth& check,
                        const std::optional<service::RpcError>& read_error) const override;
  std::unique_ptr<net::LongReply> count(std::unique_ptr<net::LongReply> reply,
                                        const std::shared_ptr<kv::Outcome>& /*outcome*/) override {
    return reply;
  }

  const sim::Server& member_;
  mutable node::NodeView view_;  // cached, because a reply may be sent after the member has stopped
  std::map<std::uint64_t, std::shared_ptr<Call>> calls_;
  bool has_http_client_ = false;             // as opposed to one of gRPC
  std::optional<net::api::KeyWatch> watch_;  // the request of /watch that the next open() serves
};

}  // namespace vesper::app
