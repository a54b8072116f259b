// Handles the requests to one node, and keeps those that wait for its answer. net/api/routes.h has
// the routes that ask the node. The HTTP server calls it, on the loop's thread.
#pragma once

#include <chrono>
#include <map>

#include "net/api/etcd/calls.h"
#include "net/api/own_names.h"
#include "net/api/routes.h"
#include "net/api/survey.h"
#include "net/asker.h"
#include "net/http/message.h"
#include "net/http/server.h"

namespace vesper::net {

class Runtime;

struct ServiceOptions {
  std::vector<std::string> names;  // by which clients know this node too (net/api/own_names.h)
  std::chrono::seconds token_time = std::chrono::hours(24);
  std::optional<std::size_t> body_bytes_max;  // of a client's HTTP request; none: each route's own
};

class Service : public HttpHandler, private Asker {
 public:
  // The runtime must outlive the service.
  explicit Service(Runtime& runtime, ServiceOptions options = {});

  // Sends the later replies. Call before the loop starts. It must outlive the loop's thread.
  void set_server(HttpServer& server) { server_ = &server; }

  bool is_from_peer(std::string_view path) const override;
  std::size_t body_bytes_max(std::string_view target) const override;
  std::optional<HttpReply> reply_without_body(std::string_view method, std::string_view target,
                                              std::size_t bytes) override;
  std::optional<HttpReply> refusal(const HttpHead& head) override;
  std::string user_of(const Credentials& credentials) override;
  std::optional<HttpReply> handle(HttpTicket ticket, HttpRequest request) override;
  bool has_method(std::string_view path) const override { return etcd::Calls::has_method(path); }
  std::shared_ptr<Dialog> open_dialog(const GrpcCall& call) override {
    return etcd_.open_dialog(call);
  }
  void on_call(const std::shared_ptr<GrpcCall>& call) override { etcd_.on_grpc(call); }
  void on_call_end(const GrpcCall& call) override { etcd_.on_grpc_end(call); }

 private:
  void admit(HttpTicket ticket, api::Call call, Credentials credentials);
  void ask(HttpTicket ticket, api::Call call, kv::Caller caller);
  HttpReply on_status(const HttpRequest& request);
  std::optional<HttpReply> on_cluster(HttpTicket ticket, const HttpRequest& request);
  HttpReply on_metrics(const HttpRequest& request);
  HttpReply on_peer(const HttpRequest& request);

  // Asker
  void answered(RequestId id, const node::Answer& answer) override;
  void after_turn() override {
    gate_.after_turn();
    etcd_.after_turn();
  }
  void ended() override;
  std::size_t waiting() const override {
    return waiting_.size() + etcd_.waiting() + server_->unfinished();
  }

  Runtime& runtime_;
  OwnNames names_;
  const std::optional<std::size_t> body_bytes_max_;
  const api::ClientNumbers clients_;
  HttpServer* server_ = nullptr;
  std::chrono::steady_clock::time_point started_;
  struct Waiting {
    HttpTicket ticket;
    api::Call call;           // the node's request has views into it
    bool lacks_user = false;  // a put that went into the log without it (kv::Users::for_log)
    LoopTime began;
  };
  std::map<RequestId, Waiting> waiting_;
  api::EscapedTexts texts_;
  api::Survey survey_{runtime_};
  auth::Gate gate_;
  etcd::Calls etcd_{runtime_, gate_};
};

}  // namespace vesper::net
