#include "net/api/router.h"

#include <utility>

#include "net/api/debug_vars.h"
#include "net/api/etcd/snapshot_form.h"
#include "net/api/metrics.h"
#include "net/api/status.h"
#include "net/auth/authorization.h"
#include "net/page/page.h"
#include "net/peers/links.h"
#include "net/peers/stream.h"
#include "net/runtime.h"

namespace vesper::net {

namespace {

// A redirect contains the value of a put only if the put's body is not longer than this.
constexpr std::size_t kEchoedBytes = 64 * 1024;
// The maximum for a client's request.
constexpr std::size_t kBodyBytes = 1024 * 1024;

HttpReply version_reply(const HttpRequest& request) {
  if (request.method != "GET") return api::method_not_allowed(request.method, "GET");
  JsonBody json;
  json.add("etcdserver", etcd::kEtcdVersion).add("etcdcluster", etcd::kEtcdMinorVersion);
  return {.body = json.finish()};
}

bool is_probe(std::string_view path) {
  const std::string_view first = path.substr(0, path.find('/', 1));
  return path == "/health" || first == "/livez" || first == "/readyz";
}

// Nullptr: a listener for this audience serves the path.
const char* why_not_served(std::string_view path, Audience audience) {
  switch (audience) {
    case Audience::kAll:
      return nullptr;
    case Audience::kClients:
    case Audience::kHttpClients:
      return path == "/peer" ? "this port is only for clients: use a peer URL" : nullptr;
    case Audience::kPeers:
      if (path == "/peer" || path == "/members" || path == "/status" || path == "/version")
        return nullptr;
      return "this port is only for members: use a client URL";
    case Audience::kMonitors:
      if (is_probe(path) || path == "/metrics" || path == "/version") return nullptr;
      return "this port is only for metrics and probes";
  }
  VESPER_UNREACHABLE();
}

HttpReply page_reply(const HttpRequest& request) {
  if (request.method != "GET") return api::method_not_allowed(request.method, "GET");
  return {.body = kClusterPage,
          .headers =
              {{"Content-Security-Policy",
                "default-src 'none'; script-src 'unsafe-inline'; style-src 'unsafe-inline'; "
                "img-src data:; connect-src 'self'; form-action 'none'; frame-ancestors 'none'"}},
          .content_type = "text/html; charset=utf-8"};
}

// Proxies check a backend in this way. The reply allows no page of another site anything.
bool takes_options(std::string_view path) {
  return path == "/" || path == "*" || path == "/version" || path == "/metrics" ||
         api::CheckHealth::parse(path) || etcd::find_json_method(path) != nullptr;
}

HttpReply variables_reply(const HttpRequest& request, const node::NodeView& view) {
  if (request.method != "GET") return api::method_not_allowed(request.method, "GET");
  return api::debug_vars_reply(view);
}

class RouteResponder final : public service::Responder {
 public:
  RouteResponder(Runtime& runtime, HttpServer& server, HttpTicket ticket, api::Call call)
      : runtime_(runtime), server_(server), ticket_(ticket), call_(std::move(call)) {}

  // It has views into this object.
  service::AskNode request() const {
    return {std::visit([](const auto& each) { return each.asked(); }, call_)};
  }

  void send(const service::Reply& reply) override {
    if (service::is_any_of<api::GetKey, api::PutKey, api::OpenSession>(call_))
      runtime_.vitals().on_request(std::chrono::steady_clock::now() - began_);
    const auto encode = [&](const auto& each) {
      return each.reply(std::get<node::Answer>(reply.body), runtime_.addresses());
    };
    server_.answer(ticket_, std::visit(encode, call_));
  }
  void end(const service::Ending& ending) override {
    if (!ending.error) return;
    const bool is_unknown = ending.effect == Effect::kPossible;
    server_.answer(ticket_,
                   is_unknown ? api::unknown_reply() : api::not_admitted_reply(*ending.error));
  }

 private:
  Runtime& runtime_;
  HttpServer& server_;
  const HttpTicket ticket_;
  const api::Call call_;
  const LoopTime began_ = runtime_.loop().now();
};

class HealthResponder final : public service::Responder {
 public:
  HealthResponder(const Runtime& runtime, HttpServer& server, HttpTicket ticket,
                  api::CheckHealth check)
      : runtime_(runtime), server_(server), ticket_(ticket), check_(check) {}

  void send(const service::Reply& /*reply*/) override {}
  void end(const service::Ending& ending) override {
    server_.answer(ticket_, check_.reply(runtime_, ending.error));
  }

 private:
  const Runtime& runtime_;
  HttpServer& server_;
  const HttpTicket ticket_;
  const api::CheckHealth check_;
};

}  // namespace

Router::Router(Runtime& runtime, RouterOptions options)
    : runtime_(runtime),
      names_(std::move(options.names)),
      has_http_api_(options.has_http_api),
      peer_client_(runtime.loop(), runtime.own().tls),
      body_bytes_max_(options.body_bytes_max),
      clients_(runtime.own().secret),
      started_(std::chrono::steady_clock::now()),
      hasher_(runtime.loop(), [this](const auto& key) { service_.on_hashed(key); }),
      relay_(runtime, peer_client_,
             [this](RequestId id, const auto& answer) { service_.on_answer(id, answer); }),
      service_(
          {.token_seconds = static_cast<std::uint64_t>(options.token_time.count()),
           .renews_tokens = options.renews_tokens,
           .stream_bytes = MemoryPlan(runtime.config().store.memory_limit).buffers(),
           .bcrypt_cost = options.snapshot_form == SnapshotForm::kEtcd ? options.bcrypt_cost : 0,
           .choose_converter = etcd::converter_for(options.snapshot_form, runtime.logger()),
           .measure_fragmentation = options.measure_fragmentation},
          runtime.config(), {runtime.clock(), *this, crypto_, hasher_, runtime, relay_}),
      etcd_(service_, runtime, runtime.vitals(), runtime.config().store.request_limits()) {
  if (options.takes_internal_names) names_.add_internal_names();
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
  return path == "/peer";
}

std::size_t Router::body_bytes_max(std::string_view target) const {
  if (is_from_peer(path_of(target))) return 0;
  const bool is_etcds = etcd::find_json_method(path_of(target)) != nullptr;
  return body_bytes_max_.value_or(
      is_etcds ? etcd::json_bytes(runtime_.config().store.request_limits()) : kBodyBytes);
}

// A follower redirects a long put without reading it: reading and repeating its value would cost
// both sides more than the put itself.
std::optional<HttpReply> Router::reply_without_body(std::string_view method,
                                                    std::string_view target, std::size_t bytes) {
  if (bytes <= kEchoedBytes || method != "PUT" || path_of(target) != "/request")
    return std::nullopt;
  const node::NodeView view = runtime_.view();
  if (view.role == node::Role::kLeader) return std::nullopt;
  return api::elsewhere_reply(view.leader ? runtime_.addresses().client_line_of(view.leader)
                                          : std::string());
}

std::optional<HttpReply> Router::refusal_at(const HttpHead& head, Arrival arrival) {
  const std::string_view path = path_of(head.target);
  const bool is_of_client = has_clients(arrival.audience);
  if (const char* const why = why_not_served(path, arrival.audience)) return error_reply(404, why);
  if (is_of_client && !has_http_api_ && why_not_served(path, Audience::kMonitors))
    return error_reply(404, "the HTTP API of this node is switched off: use gRPC");
  // Even the time of a reply would tell it something about a key.
  if (head.is_of_foreign_page && !head.origin && path == "/request")
    return error_reply(403, "a page of another site sent this request");
  // Other nodes may know this one by a name of their own. They send no Origin.
  const bool is_of_peer =
      (is_from_peer(path) || arrival.audience == Audience::kPeers) && !head.origin;
  const bool takes_any_host =
      arrival.is_tls || is_of_peer || is_probe(path) || arrival.audience == Audience::kMonitors;
  return takes_any_host ? OwnNames::refusal_of_origin(head) : names_.refusal(head);
}

std::string Router::user_of(const Credentials& credentials) {
  return service_.user_of(auth::parse_credentials(credentials)).value_or("");
}

std::optional<HttpReply> Router::handle(HttpTicket ticket, HttpRequest request) {
  const std::string_view path = path_of(request.target);
  const bool is_any_call = is_from_peer(path) && runtime_.takes_any_call();
  if (request.audience == Audience::kPeers && !is_any_call) {
    if (auto refused = peer_access_.admit(request)) return refused;
  }
  if (request.method == "OPTIONS" && takes_options(path)) return api::text_reply(200, {});
  if (path == "/debug/vars") return variables_reply(request, runtime_.view());
  if (path == "/status") return on_status(request);
  if (path == "/") return page_reply(request);
  if (path == "/cluster") return on_cluster(ticket, request);
  if (path == "/version") return version_reply(request);
  if (path == "/metrics") return on_metrics(request);
  if (path == "/peer") return on_peer(request);
  const etcd::Method* const method = etcd::find_json_method(path);
  if (method == nullptr) return on_route(ticket, std::move(request));
  if (request.method != "POST" && !request.websocket_key)
    return api::method_not_allowed(request.method, "POST");
  return etcd_.on_json(*method, request, *server_, ticket);
}

std::optional<HttpReply> Router::on_route(HttpTicket ticket, HttpRequest request) {
  service::CallOptions options{auth::parse_credentials(request.credentials)};
  auto begun = api::begin(std::move(request), clients_);
  if (auto* reply = std::get_if<HttpReply>(&begun)) return std::move(*reply);
  if (const auto* check = std::get_if<api::CheckHealth>(&begun)) {
    if (!check->needs_read()) return check->reply(runtime_, std::nullopt);
    service_.open(service::CheckHealth(), std::move(options),
                  std::make_unique<HealthResponder>(runtime_, *server_, ticket, *check));
    return std::nullopt;
  }
  auto& call = std::get<api::Call>(begun);
  if (const auto* change = std::get_if<api::ChangeMembers>(&call)) {
    const Status fits = runtime_.addresses().check_scheme(change->new_address());
    if (!fits.ok()) return error_reply(400, fits.error().message);
  }
  if (auto* get = std::get_if<api::GetKey>(&call)) get->texts = &texts_;
  if (auto* put = std::get_if<api::PutKey>(&call); put && put->once)
    put->last_index = runtime_.view().last;
  auto responder = std::make_unique<RouteResponder>(runtime_, *server_, ticket, std::move(call));
  service::AskNode asked = responder->request();
  service_.open(std::move(asked), std::move(options), std::move(responder));
  return std::nullopt;
}

HttpReply Router::on_status(const HttpRequest& request) {
  if (request.method != "GET") return api::method_not_allowed(request.method, "GET");
  const std::chrono::duration<double> uptime = std::chrono::steady_clock::now() - started_;
  return api::status_reply({runtime_, uptime.count(), server_->connections(),
                            request.target.ends_with("?recent"),
                            api::report_memory(runtime_.memory(), service_, server_->budgets())});
}

// It must work without a leader, so it does not wait for a login. Only users see the log.
std::optional<HttpReply> Router::on_cluster(HttpTicket ticket, const HttpRequest& request) {
  if (request.method != "GET") return api::method_not_allowed(request.method, "GET");
  if (!server_->may_wait(ticket)) return overloaded_reply("too many requests in progress");
  const auto user = service_.user_of(auth::parse_credentials(request.credentials));
  survey_.ask([this, ticket, user](const std::vector<RawJson>& members) {
    JsonBody json;
    json.add("id", runtime_.view().id)
        .add("log", RawJson{user ? runtime_.logger().recent() : "null"});
    json.add("user", null_if_empty(user.value_or(""))).add("members", members);
    server_->answer(ticket, {.body = json.finish()});
  });
  return std::nullopt;
}

HttpReply Router::on_metrics(const HttpRequest& request) {
  if (request.method != "GET") return api::method_not_allowed(request.method, "GET");
  return api::metrics_reply(runtime_, etcd_.totals(), server_->connections(),
                            api::report_memory(runtime_.memory(), service_, server_->budgets()));
}

HttpReply Router::on_peer(const HttpRequest& request) {
  if (request.method != "GET") return api::method_not_allowed(request.method, "GET");
  if (request.upgrade != kPeerProtocol) {
    HttpReply reply = error_reply(
        426, std::string("only nodes use this path, with the header Upgrade: ") + kPeerProtocol);
    reply.headers = {{"Upgrade", kPeerProtocol}};
    return reply;
  }
  if (const auto call = parse_peer_target(request.target); call.ok() && runtime_.takes_any_call()) {
    OwnIdentity called = runtime_.own();
    called.id = call.value().to;
    const auto deliver = [this, at = call.value().at](const SharedBytes& frame) {
      runtime_.deliver_any(at, frame);
    };
    return answer_call(called, request, {.meet = [](const PeerCall&) {}, .deliver = deliver});
  }
  return answer_call(runtime_.own(), request,
                     {.meet = [this](const PeerCall& by) { runtime_.note_sender(by.from, by.at); },
                      .deliver = [this](const SharedBytes& frame) { runtime_.deliver(frame); }});
}

}  // namespace vesper::net
