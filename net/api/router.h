// Routes each HTTP request and gRPC call of one node to its handler. Most go to the service
// (core/service/service.h). Router owns the service, and gives it the real clock, cryptography and
// network. The HTTP server calls Router on the event loop's thread.
#pragma once

#include "net/api/backup/backup_schedule.h"
#include "net/api/client_api.h"
#include "net/api/log/request_log.h"
#include "net/api/members/operator_relay.h"
#include "net/api/members/peer_access.h"
#include "net/api/members/relay.h"
#include "net/api/monitor/survey.h"
#include "net/api/own_names.h"
#include "net/api/protected_mode.h"
#include "net/api/router_options.h"
#include "net/api/top/top.h"
#include "net/auth/cryptography.h"
#include "net/auth/hasher.h"
#include "net/disk/retired_folders.h"
#include "net/io/threads.h"

namespace vesper::net {

class Router : public ClientApi, private service::WallClock, private CallObserver {
 public:
  // The runtime must outlive the router.
  explicit Router(Runtime& runtime, RouterOptions options = {});
  // `server` sends the replies that are not ready at once, and must outlive the loop's thread. Call
  // this before the runtime starts.
  void set_server(HttpServer& server);
  // Lets /metrics report the load of the I/O threads. The threads must outlive the router.
  void set_io_threads(const io::Threads& threads) { io_threads_ = &threads; }
  // Call before the loop starts. Errors: kIo.
  Status open_audit_log() { return request_log_.start(); }
  bool is_protected() const { return protected_mode_.is_on(); }
  // Begins a graceful stop. The runtime ends when the stop is complete.
  void drain();

  bool is_from_peer(std::string_view path) const override;
  std::size_t body_bytes_max(std::string_view target) const override;
  std::optional<HttpReply> refusal_at(const HttpHead& head, Arrival arrival) override;
  std::string_view allowed_origin(const HttpHead& head, Arrival arrival) const override;
  std::optional<GrpcError> refusal_of_call(std::string_view path,
                                           const ClientAddress& client) override;
  std::string user_of(const Credentials& credentials) override;
  void on_refusal(std::string_view why, const ClientAddress& client) override {
    request_log_.on_refusal(why, client);
  }
  bool sends_clients_away() const override { return service_.is_sick(); }
  std::optional<HttpReply> handle(HttpTicket ticket, HttpRequest request) override;

 private:
  service::CallId open(service::Request&& request, service::CallOptions&& options,
                       std::unique_ptr<service::Responder> responder) override {
    return service_.open(std::move(request), std::move(options), std::move(responder));
  }
  void on_message(service::CallId id, const service::Message& message) override {
    service_.on_message(id, message);
  }
  void on_half_close(service::CallId id) override { service_.on_half_close(id); }
  void on_written(service::CallId id) override { service_.on_written(id); }
  void cancel(service::CallId id) override { service_.cancel(id); }
  void cancel_if_abandoned(HttpTicket ticket, service::CallId id) override {
    server_->on_abandoned(ticket, [this, id] { service_.cancel(id); });
  }
  std::optional<GrpcError> refusal_of_message(std::string_view path,
                                              const ClientAddress& client) override {
    return refusal_of_call(path, client);
  }
  std::string cause_of(const service::RpcError& error) const override;
  const node::NodeView& view() const override;
  HttpReply health(const api::CheckHealth& check,
                   const std::optional<service::RpcError>& read_error) const override;
  std::unique_ptr<LongReply> count(std::unique_ptr<LongReply> reply,
                                   const std::shared_ptr<kv::Outcome>& outcome) override;
  void on_finished(const FinishedCall& call) override;

  bool knows_rules();
  HttpReply refuse_stranger(const ClientAddress& client, std::string_view path);
  // Whether PeerAccess must admit the request. `route` is nullptr for the routes of ClientApi.
  bool needs_peer_access(const api::ProcessRoute* route, const HttpRequest& request) const;
  std::optional<HttpReply> on_process_route(api::ProcessRoute route, HttpTicket ticket,
                                            const HttpRequest& request);
  std::optional<HttpReply> relay_to_leader(HttpTicket ticket, const HttpRequest& request);
  HttpReply on_status(const HttpRequest& request);
  std::optional<HttpReply> on_cluster(HttpTicket ticket, const HttpRequest& request);
  std::optional<HttpReply> on_top(HttpTicket ticket, const HttpRequest& request);
  std::optional<HttpReply> on_backup_schedule(HttpTicket ticket, const HttpRequest& request);
  // Runs `action`, which must answer the ticket, if the caller is root. Other callers get their
  // refusal through `refuse`, if that is given.
  std::optional<HttpReply> run_as_root(HttpTicket ticket, const HttpRequest& request,
                                       const char* route, const std::function<void()>& action,
                                       const std::function<void(const HttpReply&)>& refuse = {});
  bool is_known_as_root(const service::Credentials& credentials);
  HttpReply on_metrics();
  HttpReply on_peer(const HttpRequest& request);
  std::optional<HttpReply> on_replace(HttpTicket ticket, const HttpRequest& request);
  std::uint64_t seconds_since_1970() const override;

  Runtime& runtime_;
  RequestLog request_log_;
  api::BackupSchedule backup_schedule_;
  RetiredFolders retired_folders_;
  OwnNames names_;
  const api::ProtectedMode protected_mode_;
  bool has_been_ready_ = false;
  const std::vector<std::string> cors_origins_;
  const bool has_http_api_;
  const bool has_http_beside_grpc_;
  PeerClient peer_client_;
  api::PeerAccess peer_access_{runtime_, peer_client_};
  const std::optional<std::size_t> body_bytes_max_;
  HttpServer* server_ = nullptr;
  const io::Threads* io_threads_ = nullptr;
  std::chrono::steady_clock::time_point started_;
  api::Survey survey_{runtime_, peer_client_, api::status_question()};
  top::Top top_{runtime_, peer_client_};
  auth::OpenSslCryptography crypto_;
  auth::Hasher hasher_;
  api::Relay relay_;
  api::OperatorRelay operator_relay_{runtime_, peer_client_};
  service::Service service_;
};

}  // namespace vesper::net
