#include "net/api/router.h"

#include <utility>

#include "core/service/answers.h"
#include "net/api/etcd/counted_reply.h"
#include "net/api/etcd/snapshot_form.h"
#include "net/api/monitor/debug_vars.h"
#include "net/api/monitor/metrics.h"
#include "net/api/monitor/status.h"
#include "net/api/refusal_cause.h"
#include "net/auth/authorization.h"
#include "net/page/page.h"
#include "net/peers/links.h"
#include "net/peers/stream.h"
#include "net/runtime.h"

namespace vesper::net {

namespace {

// Says why a listener refuses a route that it does not serve.
const char* purpose_of_port(Audience audience) {
  if (has_clients(audience)) return "this port is only for clients: use a peer URL";
  if (has_peers(audience)) return "this port is only for members: use a client URL";
  return "this port is only for metrics and probes";
}

bool yields_to(const HttpRequest& peer_call, const Runtime& runtime) {
  const auto call = parse_peer_target(peer_call.target);
  return call.ok() && runtime.takes_call_for(call.value().to);
}

// The server adds the headers that say what the page may send.
HttpReply preflight_reply() {
  HttpReply reply = api::text_reply(200, {});
  reply.headers.emplace_back("Access-Control-Max-Age", "600");
  return reply;
}

HttpReply page_reply() {
  return {.body = kClusterPage,
          .headers =
              {{"Content-Security-Policy",
                "default-src 'none'; script-src 'unsafe-inline'; style-src 'unsafe-inline'; "
                "img-src data:; connect-src 'self'; form-action 'none'; frame-ancestors 'none'"}},
          .content_type = "text/html; charset=utf-8"};
}

}  // namespace

Router::Router(Runtime& runtime, RouterOptions options)
    : ClientApi({runtime.loop(), runtime.addresses(), runtime.vitals(),
                 runtime.config().store.request_limits()},
                runtime.own().secret),
      runtime_(runtime),
      request_log_(runtime, options.request_log),
      backup_schedule_(runtime, options.data_directory),
      retired_folders_(options.data_directory),
      names_(std::move(options.names)),
      protected_mode_(runtime, options.is_protected),
      cors_origins_(std::move(options.cors_origins)),
      has_http_api_(options.has_http_api),
      has_http_beside_grpc_(options.has_http_beside_grpc),
      peer_client_(runtime.loop(), runtime.own().tls),
      body_bytes_max_(options.body_bytes_max),
      started_(std::chrono::steady_clock::now()),
      hasher_(runtime.loop(), [this](const auto& key) { service_.on_hashed(key); }),
      relay_(runtime, peer_client_,
             [this](RequestId id, const auto& answer) { service_.on_answer(id, answer); }),
      service_(
          {.token_seconds = static_cast<std::uint64_t>(options.token_time.count()),
           .renews_tokens = options.renews_tokens,
           .accepts_passwords = options.accepts_passwords,
           .stream_bytes = MemoryPlan(runtime.config().store.memory_limit).buffers(),
           .bcrypt_cost = options.snapshot_form == SnapshotForm::kEtcd ? options.bcrypt_cost : 0,
           .choose_converter = etcd::converter_for(options.snapshot_form, runtime.logger()),
           .measure_fragmentation = options.measure_fragmentation},
          runtime.config(), {runtime.clock(), *this, crypto_, hasher_, runtime, relay_}) {
  add_observer(request_log_);
  if (options.takes_internal_names) names_.add_internal_names();
  add_observer(top_);
  add_observer(*this);
  names_.add(runtime.own_address().host);
}

void Router::set_server(HttpServer& server) {
  server_ = &server;
  runtime_.attach(service_, [&server] { return server.unfinished() > 0; });
}

void Router::drain() {
  server_->go_away();
  service_.drain();
}

std::uint64_t Router::seconds_since_1970() const {
  return static_cast<std::uint64_t>(std::time(nullptr));
}

bool Router::is_from_peer(std::string_view path) const {
  const auto* const own = std::get_if<api::ProcessRoute>(&api::route_of(path).handler);
  return own != nullptr && *own == api::ProcessRoute::kPeer;
}

std::size_t Router::body_bytes_max(std::string_view target) const {
  if (is_from_peer(path_of(target))) return 0;
  return body_bytes_max_ ? *body_bytes_max_ : ClientApi::body_bytes_max(target);
}

std::optional<HttpReply> Router::refusal_at(const HttpHead& head, Arrival arrival) {
  const std::string_view path = path_of(head.target);
  const api::Route& route = api::route_of(path);
  const bool is_of_client = has_clients(arrival.audience);
  if (!route.is_served_to(arrival.audience))
    return error_reply(404, purpose_of_port(arrival.audience));
  // The proof of a change covers the body, so handle() verifies that proof.
  const bool claims_membership =
      !head.proof.empty() && route.is_served_to(Audience::kPeers) &&
      (head.method == "POST" || api::is_proof_for_status(runtime_, head.proof));
  if (!claims_membership && protected_mode_.stops(arrival.client, head.method, path))
    return refuse_stranger(arrival.client, path);
  if (arrival.audience == Audience::kClients && !has_http_beside_grpc_)
    return error_reply(404, "this port is only for gRPC: use one of --listen-client-http-urls");
  if (is_of_client && !has_http_api_ && !route.is_served_to(Audience::kMonitors))
    return error_reply(404, "the HTTP API of this node is switched off: use gRPC");
  if (head.is_of_foreign_page && !head.origin && route.browser == api::Browser::kCorsStrictly)
    return error_reply(403, "a page of another site sent this request");
  // Peers are exempt from the check of the Host header, because they may use another host name for
  // this node. Unlike a browser, a peer sends no Origin header.
  const bool is_of_peer =
      (route.served_to == api::ServedTo::kPeers || arrival.audience == Audience::kPeers ||
       (claims_membership && has_peers(arrival.audience))) &&
      !head.origin;
  const bool takes_any_host = arrival.is_tls || is_of_peer ||
                              route.browser == api::Browser::kCorsAndAnyHost ||
                              arrival.audience == Audience::kMonitors;
  if (!allowed_origin(head, arrival).empty()) {
    HttpHead without_origin = head;
    without_origin.origin.reset();
    if (auto refusal = takes_any_host ? std::nullopt : names_.refusal(without_origin))
      return refusal;
    return head.method == "OPTIONS" ? std::optional(preflight_reply()) : std::nullopt;
  }
  return takes_any_host ? OwnNames::refusal_of_origin(head) : names_.refusal(head);
}

std::string_view Router::allowed_origin(const HttpHead& head, Arrival arrival) const {
  if (!head.origin || !has_clients(arrival.audience)) return {};
  const api::Route& route = api::route_of(path_of(head.target));
  if (!route.allows_cors()) return {};
  // The REST routes take the user from the client certificate, which a browser sends for any page.
  const bool needs_listing = arrival.is_tls && route.browser == api::Browser::kCorsStrictly;
  for (const std::string& origin : cors_origins_) {
    if ((origin == "*" && !needs_listing) || origin == *head.origin) return origin;
  }
  return {};
}

// A node that is still catching up may be about to learn that RBAC is enabled. So its refusal tells
// the client to retry.
bool Router::knows_rules() {
  return has_been_ready_ = has_been_ready_ || service_.is_ready();
}

HttpReply Router::refuse_stranger(const ClientAddress& client, std::string_view path) {
  const std::string why = api::protected_mode_refusal();
  // vesperctl asks every member for its status, so those refusals would only fill the log.
  if (path != "/status") request_log_.on_refusal(why, client);
  return api::with_outcome(error_reply(knows_rules() ? 403 : 503, why), false);
}

std::optional<GrpcError> Router::refusal_of_call(std::string_view path,
                                                 const ClientAddress& client) {
  if (!protected_mode_.stops_rpc(client, path)) return std::nullopt;
  const std::string why = api::protected_mode_refusal();
  request_log_.on_refusal(why, client);
  return GrpcError{knows_rules() ? GrpcCode::kPermissionDenied : GrpcCode::kUnavailable, why};
}

std::string Router::user_of(const Credentials& credentials) {
  return service_.user_of(auth::parse_credentials(credentials)).value_or("");
}

std::optional<HttpReply> Router::handle(HttpTicket ticket, HttpRequest request) {
  const std::string_view path = path_of(request.target);
  const api::Route& route = api::route_of(path);
  const auto* const own = std::get_if<api::ProcessRoute>(&route.handler);
  const ClientAddress& client = request.credentials.address;
  if (protected_mode_.stops(client, request.method, path)) {
    if (!route.is_served_to(Audience::kPeers) || !peer_access_.can_recognize_member(request))
      return refuse_stranger(client, path);
    if (auto refused = peer_access_.admit(request)) return refused;
  } else if (needs_peer_access(own, request)) {
    if (auto refused = peer_access_.admit(request)) return refused;
  }
  if (is_proxy_check(request)) return api::text_reply(200, {});
  if (operator_relay_.is_wanted(request) && !route.refusal_of_method(request.method))
    return relay_to_leader(ticket, request);
  if (own == nullptr) return serve(*server_, ticket, std::move(request));
  if (auto refused = route.refusal_of_method(request.method)) return refused;
  return on_process_route(*own, ticket, request);
}

bool Router::needs_peer_access(const api::ProcessRoute* route, const HttpRequest& request) const {
  const bool is_at_peer_port = request.audience == Audience::kPeers;
  if (route == nullptr)
    return is_at_peer_port ||
           (api::is_relayed(request) && peer_access_.can_recognize_member(request));
  if (*route == api::ProcessRoute::kReplace)
    return false;  // ReplaceMember::parse checks the caller
  if (*route == api::ProcessRoute::kPeer && yields_to(request, runtime_)) return false;
  return is_at_peer_port || *route == api::ProcessRoute::kMemberTop;
}

std::optional<HttpReply> Router::on_process_route(api::ProcessRoute route, HttpTicket ticket,
                                                  const HttpRequest& request) {
  switch (route) {
    case api::ProcessRoute::kPage:
      return page_reply();
    case api::ProcessRoute::kStatus:
      return on_status(request);
    case api::ProcessRoute::kCluster:
      return on_cluster(ticket, request);
    case api::ProcessRoute::kTop:
      return on_top(ticket, request);
    case api::ProcessRoute::kMemberTop:
      return top_.member_reply();
    case api::ProcessRoute::kBackupSchedule:
      return on_backup_schedule(ticket, request);
    case api::ProcessRoute::kMetrics:
      return on_metrics();
    case api::ProcessRoute::kDebugVars:
      return api::debug_vars_reply(runtime_.view());
    case api::ProcessRoute::kPeer:
      return on_peer(request);
    case api::ProcessRoute::kReplace:
      return on_replace(ticket, request);
  }
  VESPER_UNREACHABLE();
}

std::string Router::cause_of(const service::RpcError& error) const {
  return api::cause_of_refusal(error, runtime_);
}

const node::NodeView& Router::view() const {
  return runtime_.view();
}

HttpReply Router::health(const api::CheckHealth& check,
                         const std::optional<service::RpcError>& read_error) const {
  // A manual alarm needs no more words than etcd has for it.
  const kv::StateMachine* const machine = runtime_.machine();
  const bool has_forked = machine != nullptr && !api::unsettled_forks(*machine).empty();
  HttpReply reply = check.reply(
      runtime_, read_error,
      {.no_leader = cause_of(service::no_leader()),
       .corruption = has_forked ? cause_of(service::error_of(kv::Failure::kCorrupt)) : ""});
  Vitals& vitals = runtime_.vitals();
  if (check.is_json) ++(reply.status == 200 ? vitals.health_successes : vitals.health_failures);
  return reply;
}

void Router::on_finished(const FinishedCall& call) {
  if (call.error == nullptr || call.is_write) return;
  if (call.method != "Range" && call.method != "Txn" && call.method != "GET /kv" &&
      call.method != "POST /txn")
    return;
  if (*call.error == service::timed_out() || *call.error == service::deadline_exceeded() ||
      *call.error == service::no_leader())
    ++runtime_.vitals().timed_out_reads;
}

std::unique_ptr<LongReply> Router::count(std::unique_ptr<LongReply> reply,
                                         const std::shared_ptr<kv::Outcome>& outcome) {
  return std::make_unique<etcd::CountedReply>(std::move(reply), outcome, service_,
                                              runtime_.memory().store());
}

std::optional<HttpReply> Router::relay_to_leader(HttpTicket ticket, const HttpRequest& request) {
  const bool is_change = request.method != "GET";
  const auto answer = [this, ticket, change = is_change ? observe_relayed(request) : nullptr,
                       credentials = request.credentials](const HttpReply& reply) {
    if (change) change->report(user_of(credentials), reply);
    server_->answer(ticket, reply);
  };
  const auto relay = [this, request, answer] { operator_relay_.relay(request, answer); };
  if (is_change) return run_as_root(ticket, request, "POST ?relay", relay, answer);
  if (!server_->may_wait(ticket)) return overloaded_reply("too many requests in progress");
  relay();  // the list of members is public
  return std::nullopt;
}

HttpReply Router::on_status(const HttpRequest& request) {
  const std::chrono::duration<double> uptime = std::chrono::steady_clock::now() - started_;
  return api::status_reply({runtime_, uptime.count(), server_->connections(),
                            request.target.ends_with("?recent"),
                            api::report_memory(runtime_.memory(), service_, server_->budgets()),
                            retired_folders_.latest(), is_protected()});
}

// /cluster must work without a leader, so it checks the caller's credentials only as far as this
// node can do so without waiting. The reply includes the node's recent log lines only if the
// credentials pass that check.
std::optional<HttpReply> Router::on_cluster(HttpTicket ticket, const HttpRequest& request) {
  if (!server_->may_wait(ticket)) return overloaded_reply("too many requests in progress");
  const service::Credentials credentials = auth::parse_credentials(request.credentials);
  survey_.ask([this, ticket, credentials](const auto& members) {
    // The check follows the survey, so a node whose status says `current` has checked the
    // credentials against current rules.
    const auto user = service_.user_of(credentials);
    JsonBody json;
    if (const kv::Store* const store = runtime_.store(); store && store->users().is_enabled())
      json.add("auth_revision", store->users().revision() + 1);  // as in etcd's AuthStatus
    json.add("id", runtime_.view().id)
        .add("log", RawJson{user ? runtime_.logger().recent() : "null"});
    json.add("user", null_if_empty(user.value_or(""))).add("members", api::statuses_of(members));
    server_->answer(ticket, {.body = json.finish()});
  });
  return std::nullopt;
}

// Checks the credentials against the local store, which works even without a leader. Returns false
// while committed entries are unapplied, because they may change the RBAC rules.
bool Router::is_known_as_root(const service::Credentials& credentials) {
  const kv::Store* const store = runtime_.store();
  if (store == nullptr || view().applied < view().commit) return false;
  const auto user = service_.user_of(credentials);
  return user && store->users().may_do_all({*user});
}

std::optional<HttpReply> Router::on_top(HttpTicket ticket, const HttpRequest& request) {
  const auto answer = [this, ticket](const HttpReply& reply) { server_->answer(ticket, reply); };
  return run_as_root(ticket, request, "GET /top", [this, answer] { top_.ask_cluster(answer); });
}

std::optional<HttpReply> Router::on_backup_schedule(HttpTicket ticket, const HttpRequest& request) {
  if (request.method == "GET") return backup_schedule_.reply();
  const auto interval = backup_schedule_.parse_interval(request.target);
  if (!interval.ok()) return error_reply(400, interval.error().message);
  return run_as_root(ticket, request, "POST /backup-schedule", [this, ticket, interval] {
    backup_schedule_.record(interval.value());
    server_->answer(ticket, backup_schedule_.reply());
  });
}

std::optional<HttpReply> Router::run_as_root(HttpTicket ticket, const HttpRequest& request,
                                             const char* route, const std::function<void()>& action,
                                             const std::function<void(const HttpReply&)>& refuse) {
  if (!server_->may_wait(ticket)) return overloaded_reply("too many requests in progress");
  const auto go_on = [this, ticket, action,
                      refuse](const std::optional<service::RpcError>& refusal) {
    if (refusal) {
      const HttpReply reply =
          api::with_cause(api::not_admitted_reply(*refusal), cause_of(*refusal));
      return refuse ? refuse(reply) : server_->answer(ticket, reply);
    }
    server_->is_awaited(ticket) ? action() : server_->answer(ticket, {});
  };
  service::CallOptions options{auth::parse_credentials(request.credentials)};
  if (is_known_as_root(options.credentials)) {
    go_on(std::nullopt);
  } else {
    // Lets the service check the caller, with a request that only root may make: listing the roles.
    const CallOrigin origin{observers(), route, request.credentials.address};
    open(service::GetRules{service::GetRules::What::kRoles}, std::move(options),
         std::make_unique<EndResponder>(origin, go_on));
  }
  return std::nullopt;
}

HttpReply Router::on_metrics() {
  api::ThreadLoads threads{.event_loop = runtime_.loop().cpu_time()};
  if (io_threads_ != nullptr) threads.io = io_threads_->loads();
  return api::metrics_reply(runtime_, totals(), server_->connections(),
                            api::report_memory(runtime_.memory(), service_, server_->budgets()),
                            threads);
}

std::optional<HttpReply> Router::on_replace(HttpTicket ticket, const HttpRequest& request) {
  auto call = api::ReplaceMember::parse(request, runtime_);
  if (!call.ok()) return error_reply(400, call.error().message);
  ask_node(*server_, ticket, std::move(call.value()), {},
           {observers(), {}, request.credentials.address});
  return std::nullopt;
}

HttpReply Router::on_peer(const HttpRequest& request) {
  if (request.upgrade != kPeerProtocol) {
    HttpReply reply = error_reply(
        426, std::string("only nodes use this path, with the header Upgrade: ") + kPeerProtocol);
    reply.headers.emplace_back("Upgrade", kPeerProtocol);
    return reply;
  }
  const auto call = parse_peer_target(request.target);
  if (!call.ok()) return error_reply(400, call.error().message);
  if (runtime_.takes_call_for(call.value().to)) {
    OwnIdentity called = runtime_.own();
    called.id = call.value().to;
    const auto deliver = [this, by = call.value()](const SharedBytes& frame) {
      if (!runtime_.takes_call_for(by.to)) return;
      runtime_.callers().add(by.at, frame);
      runtime_.deliver(frame);
    };
    return answer_call(called, request, {.meet = [](const PeerCall&) {}, .deliver = deliver});
  }
  const node::PeerClaim caller = call.value().claim();
  // The address that a caller has dialled counts only once the caller is admitted. A copy of a
  // member has its own ip list.
  const auto deliver =
      [this, caller, host = std::optional(request.upgrade_host)](const SharedBytes& frame) mutable {
        if (!runtime_.links().admits(caller)) return;
        if (host) runtime_.links().on_dialled(caller.id, *std::exchange(host, std::nullopt));
        runtime_.deliver(frame);
      };
  const auto meet = [this](const PeerCall& by) { runtime_.links().on_call(by.claim()); };
  return answer_call(
      runtime_.own(), request,
      {.meet = meet, .deliver = deliver, .learn = [this, caller](node::AddressRecord told) {
         runtime_.links().learn(caller, std::move(told));
       }});
}

}  // namespace vesper::net
