// Serves the part of a member's API that needs only a Backend (backend.h): etcd's calls over gRPC
// and JSON, /kv, /txn and /watch, the routes of routes.h, and /version. A derived class implements
// Backend, and adds its own paths and access checks.
#pragma once

#include "net/api/etcd/calls.h"
#include "net/api/log/relayed_change.h"
#include "net/api/rest/key_context.h"
#include "net/api/routes.h"

namespace vesper::net {

class ClientApi : public HttpHandler, protected Backend {
 public:
  // The referenced objects must outlive the ClientApi.
  struct Context {
    const Reactor& loop;
    const AddressBook& addresses;
    Vitals& vitals;
    RequestLimits limits;
  };
  ClientApi(const Context& context, const Secret& secret);

  std::size_t body_bytes_max(std::string_view target) const override;
  std::optional<HttpReply> reply_without_body(std::string_view method, std::string_view target,
                                              std::size_t bytes) override;
  bool is_patient(std::string_view target) const override {
    return etcd::find_json_method(path_of(target)) != nullptr;
  }
  bool takes_open_body(const HttpHead& head) const override;
  bool has_method(std::string_view path) const override { return etcd::Calls::has_method(path); }
  std::shared_ptr<ServerStream> open_stream(const GrpcCall& call) override {
    return etcd_.open_stream(call);
  }
  void on_call(const std::shared_ptr<GrpcCall>& call) override { etcd_.on_grpc(call); }
  void on_call_end(const GrpcCall& call) override { etcd_.on_grpc_end(call); }
  std::string cause_of_call_error(const GrpcError& error) const override { return cause_of(error); }
  void on_grpc_received(std::size_t bytes) override { etcd_.on_grpc_received(bytes); }
  void on_grpc_sent(std::size_t bytes) override { etcd_.on_grpc_sent(bytes); }
  // `observer` must stay alive until the last call has ended.
  void add_observer(CallObserver& observer) { observers_.push_back(&observer); }

 protected:
  // Handles an HTTP request. Nullopt: the reply comes later, through HttpServer::answer.
  std::optional<HttpReply> serve(HttpServer& server, HttpTicket ticket, HttpRequest&& request);
  // Passes a parsed call to the service, and answers `ticket` later.
  void ask_node(HttpServer& server, HttpTicket ticket, api::Call&& call,
                service::CallOptions&& options, CallOrigin origin);
  // Null: the request is malformed, so the leader will refuse it.
  std::shared_ptr<RelayedChange> observe_relayed(const HttpRequest& request) const;
  // Whether this is an OPTIONS request that the route answers with 200 (api::ProxyCheck).
  static bool is_proxy_check(const HttpRequest& request);
  const CallObservers& observers() const { return observers_; }
  const etcd::Calls::Totals& totals() const { return etcd_.totals(); }

 private:
  std::optional<HttpReply> on_route(HttpServer& server, HttpTicket ticket, HttpRequest&& request);

  const Context context_;
  const api::ClientNumbers clients_;
  api::EscapedTexts texts_{context_.loop};
  api::ValueTypes types_;
  CallObservers observers_;
  etcd::Calls etcd_;
  const api::KeyContext keys_{*this, context_.vitals, observers_, types_, context_.limits};
};

}  // namespace vesper::net
