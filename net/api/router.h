// Passes each HTTP request and gRPC call of one node to what serves it. For most, that is the
// service (core/service/service.h), which it owns with its real environment. The HTTP server calls
// it, on the loop's thread.
#pragma once

#include "net/api/etcd/calls.h"
#include "net/api/own_names.h"
#include "net/api/peer_access.h"
#include "net/api/relay.h"
#include "net/api/router_options.h"
#include "net/api/routes.h"
#include "net/api/survey.h"
#include "net/auth/cryptography.h"
#include "net/auth/hasher.h"

namespace vesper::net {

class Router : public HttpHandler, private service::WallClock {
 public:
  // The runtime must outlive the router.
  explicit Router(Runtime& runtime, RouterOptions options = {});
  // Sends the later replies. Call before the runtime starts. It must outlive the loop's thread.
  void set_server(HttpServer& server);
  // Begins a graceful stop. The runtime ends when that is complete.
  void drain();

  bool is_from_peer(std::string_view path) const override;
  std::size_t body_bytes_max(std::string_view target) const override;
  std::optional<HttpReply> reply_without_body(std::string_view method, std::string_view target,
                                              std::size_t bytes) override;
  std::optional<HttpReply> refusal_at(const HttpHead& head, Arrival arrival) override;
  std::string user_of(const Credentials& credentials) override;
  std::optional<HttpReply> handle(HttpTicket ticket, HttpRequest request) override;
  bool has_method(std::string_view path) const override { return etcd::Calls::has_method(path); }
  std::shared_ptr<ServerStream> open_stream(const GrpcCall& call) override {
    return etcd_.open_stream(call);
  }
  void on_call(const std::shared_ptr<GrpcCall>& call) override { etcd_.on_grpc(call); }
  void on_call_end(const GrpcCall& call) override { etcd_.on_grpc_end(call); }
  void on_grpc_received(std::size_t bytes) override { etcd_.on_grpc_received(bytes); }
  void on_grpc_sent(std::size_t bytes) override { etcd_.on_grpc_sent(bytes); }

 private:
  std::optional<HttpReply> on_route(HttpTicket ticket, HttpRequest request);
  HttpReply on_status(const HttpRequest& request);
  std::optional<HttpReply> on_cluster(HttpTicket ticket, const HttpRequest& request);
  HttpReply on_metrics(const HttpRequest& request);
  HttpReply on_peer(const HttpRequest& request);
  std::uint64_t seconds_since_1970() const override;

  Runtime& runtime_;
  OwnNames names_;
  const bool has_http_api_;
  PeerClient peer_client_;
  api::PeerAccess peer_access_{runtime_, peer_client_};
  const std::optional<std::size_t> body_bytes_max_;
  const api::ClientNumbers clients_;
  HttpServer* server_ = nullptr;
  std::chrono::steady_clock::time_point started_;
  api::EscapedTexts texts_;
  api::Survey survey_{runtime_, peer_client_};
  auth::OpenSslCryptography crypto_;
  auth::Hasher hasher_;
  api::Relay relay_;
  service::Service service_;
  etcd::Calls etcd_;
};

}  // namespace vesper::net
