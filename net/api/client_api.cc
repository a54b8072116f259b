#include "net/api/client_api.h"

#include "core/service/answers.h"
#include "net/api/http_responder.h"
#include "net/api/rest/key_replies.h"
#include "net/api/rest/keys.h"
#include "net/api/rest/openapi.h"
#include "net/api/rest/watch.h"
#include "net/auth/authorization.h"

namespace vesper::net {

namespace {

// A redirect contains the value of a put only if the put's body is not longer than this.
constexpr std::size_t kEchoedBytes = 64 * 1024;
// The maximum size of a request body, except for /txn and etcd's JSON methods.
constexpr std::size_t kBodyBytes = 1024 * 1024;
// The route's name for each alternative of the variant api::Call, in the variant's order.
constexpr auto kRouteNames = std::to_array<std::string_view>(
    {"GET /request", "PUT /request", "POST /session", "POST /move-leader", "GET /members",
     "POST /members", "POST /snapshot", "GET /snapshot", "POST /raise-version", "POST /init",
     "POST /peer/replace"});
static_assert(kRouteNames.size() == std::variant_size_v<api::Call>);

HttpReply version_reply() {
  JsonBody json;
  json.add("etcdserver", etcd::kEtcdVersion).add("etcdcluster", etcd::kEtcdMinorVersion);
  return {.body = json.finish()};
}

class RouteResponder final : public HttpResponder {
 public:
  RouteResponder(const ClientApi::Context& context, const Backend& backend,
                 const CallOrigin& origin, HttpServer& server, HttpTicket ticket, api::Call call)
      : HttpResponder(origin, server, ticket),
        context_(context),
        backend_(backend),
        call_(std::move(call)) {}

  // The result holds views into this RouteResponder.
  service::AskNode request() const {
    return {std::visit([](const auto& each) { return each.asked(); }, call_)};
  }

  void write_reply(const service::Reply& reply) override {
    if (service::is_any_of<api::GetKey, api::PutKey, api::OpenSession>(call_))
      context_.vitals.on_request(duration());
    const auto& given = std::get<node::Answer>(reply.body);
    const auto encode = [&](const auto& each) { return each.reply(given, context_.addresses); };
    if (!service::is_any_of<node::Rejected, node::Failed>(given))
      return answer(std::visit(encode, call_));
    refuse(std::visit(encode, call_), service::why_not(given, false));
  }
  void write_end(const service::Ending& ending) override {
    if (!ending.error) return;
    if (ending.effect == Effect::kPossible) return answer(api::unknown_reply());
    refuse(api::not_admitted_reply(*ending.error), *ending.error);
  }

 private:
  void refuse(HttpReply refusal, const service::RpcError& error) {
    answer(api::with_cause(std::move(refusal), backend_.cause_of(error)));
  }

  const ClientApi::Context& context_;
  const Backend& backend_;
  const api::Call call_;
};

}  // namespace

ClientApi::ClientApi(const Context& context, const Secret& secret)
    : context_(context),
      clients_(secret),
      etcd_(*this, context.vitals, observers_, context.limits) {}

std::size_t ClientApi::body_bytes_max(std::string_view target) const {
  const std::string_view path = path_of(target);
  const bool has_limits_of_etcd = path == "/txn" || etcd::find_json_method(path) != nullptr;
  return has_limits_of_etcd ? etcd::json_bytes(context_.limits) : kBodyBytes;
}

bool ClientApi::takes_open_body(const HttpHead& head) const {
  const etcd::Method* const method = etcd::find_json_method(path_of(head.target));
  return method != nullptr && method->shape == etcd::Shape::kBidiStream && head.method == "POST" &&
         !head.websocket_key;
}

// A follower redirects a long put without reading the body. A redirect normally echoes the value,
// and for a long value that would cost the follower and the client more than the put itself.
std::optional<HttpReply> ClientApi::reply_without_body(std::string_view method,
                                                       std::string_view target, std::size_t bytes) {
  if (bytes <= kEchoedBytes || method != "PUT" || path_of(target) != "/request")
    return std::nullopt;
  const node::NodeView& now = view();
  if (now.role == node::Role::kLeader) return std::nullopt;
  return api::elsewhere_reply(now.leader ? context_.addresses.client_line_of(now.leader)
                                         : std::string());
}

bool ClientApi::is_proxy_check(const HttpRequest& request) {
  return request.method == "OPTIONS" &&
         api::route_of(path_of(request.target)).proxy_check == api::ProxyCheck::kAnswered;
}

std::optional<HttpReply> ClientApi::serve(HttpServer& server, HttpTicket ticket,
                                          HttpRequest&& request) {
  const std::string_view path = path_of(request.target);
  const api::Route& route = api::route_of(path);
  if (const auto* const rest = std::get_if<api::RestRoute>(&route.handler)) {
    if (auto refused = route.refusal_of_method(request.method)) return refused;
    switch (*rest) {
      case api::RestRoute::kKeys:
        return api::serve_keys(keys_, server, ticket, request);
      case api::RestRoute::kTransaction:
        return api::serve_transaction(keys_, server, ticket, request);
      case api::RestRoute::kWatch:
        return api::serve_watch(keys_, server, ticket, std::move(request));
      case api::RestRoute::kOpenApi:
        return api::with_private_headers({.body = api::kOpenApiText});
    }
  }
  const auto* const handler = std::get_if<api::EtcdRoute>(&route.handler);
  if (handler == nullptr) return on_route(server, ticket, std::move(request));
  // A WebSocket begins with GET, and then carries the bodies that POST would.
  const bool is_websocket = *handler == api::EtcdRoute::kMethod && request.websocket_key;
  if (!is_websocket) {
    if (auto refused = route.refusal_of_method(request.method)) return refused;
  }
  if (*handler == api::EtcdRoute::kVersion) return version_reply();
  return etcd_.on_json(*etcd::find_json_method(path), request, server, ticket);
}

std::optional<HttpReply> ClientApi::on_route(HttpServer& server, HttpTicket ticket,
                                             HttpRequest&& request) {
  service::CallOptions options{auth::parse_credentials(request.credentials)};
  CallOrigin origin{observers_, "PUT /request", request.credentials.address, context_.loop.now()};
  const bool is_put = request.method == "PUT" && path_of(request.target) == "/request";
  auto begun = api::begin(std::move(request), clients_);
  if (auto* reply = std::get_if<HttpReply>(&begun)) {
    if (is_put) origin.report_refusal({service::Code::kInvalidArgument, {}});
    return std::move(*reply);
  }
  if (const auto* check = std::get_if<api::CheckHealth>(&begun)) {
    if (!check->needs_read()) return health(*check, std::nullopt);
    origin.method = "GET /health";
    const auto answer = [this, &server, ticket, probe = *check](const auto& read_error) {
      server.answer(ticket, health(probe, read_error));
    };
    open(service::CheckHealth(), std::move(options),
         std::make_unique<EndResponder>(origin, answer));
    return std::nullopt;
  }
  auto& call = std::get<api::Call>(begun);
  if (const auto* change = std::get_if<api::ChangeMembers>(&call)) {
    const Status fits = context_.addresses.check_scheme(change->new_address());
    if (!fits.ok()) return error_reply(400, fits.error().message);
  }
  if (auto* get = std::get_if<api::GetKey>(&call)) get->texts = &texts_;
  if (auto* put = std::get_if<api::PutKey>(&call); put && put->once) put->last_index = view().last;
  ask_node(server, ticket, std::move(call), std::move(options), origin);
  return std::nullopt;
}

std::shared_ptr<RelayedChange> ClientApi::observe_relayed(const HttpRequest& request) const {
  auto begun = api::begin(request, clients_);
  auto* const call = std::get_if<api::Call>(&begun);
  if (call == nullptr) return nullptr;
  const CallOrigin origin{observers_, kRouteNames[call->index()], request.credentials.address};
  return std::make_shared<RelayedChange>(origin, std::move(*call));
}

void ClientApi::ask_node(HttpServer& server, HttpTicket ticket, api::Call&& call,
                         service::CallOptions&& options, CallOrigin origin) {
  origin.method = kRouteNames[call.index()];
  const Backend& backend = *this;
  auto responder =
      std::make_unique<RouteResponder>(context_, backend, origin, server, ticket, std::move(call));
  service::Request asked = responder->request();
  responder->observe(asked);
  cancel_if_abandoned(ticket, open(std::move(asked), std::move(options), std::move(responder)));
}

}  // namespace vesper::net
