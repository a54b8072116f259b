#include "net/api/service.h"

#include <utility>

#include "net/api/metrics.h"
#include "net/api/status.h"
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
  return {.body =
              fmt::format(R"({{"etcdserver":"{}","etcdcluster":"3.5.0"}})", etcd::kEtcdVersion)};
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

}  // namespace

Service::Service(Runtime& runtime, ServiceOptions options)
    : runtime_(runtime),
      names_(std::move(options.names)),
      body_bytes_max_(options.body_bytes_max),
      clients_(runtime.own().secret),
      started_(std::chrono::steady_clock::now()),
      gate_(runtime, options.token_time) {
  names_.add(runtime.own_address().host);
  runtime.set_asker(*this);
}

bool Service::is_from_peer(std::string_view path) const {
  return path == "/peer";
}

std::size_t Service::body_bytes_max(std::string_view target) const {
  if (is_from_peer(path_of(target))) return 0;
  const bool is_etcds = etcd::find_json_method(path_of(target)) != nullptr;
  return body_bytes_max_.value_or(is_etcds ? etcd::kJsonBytes : kBodyBytes);
}

// A follower redirects a long put without reading it: reading and repeating its value would cost
// both sides more than the put itself.
std::optional<HttpReply> Service::reply_without_body(std::string_view method,
                                                     std::string_view target, std::size_t bytes) {
  if (bytes <= kEchoedBytes || method != "PUT" || path_of(target) != "/request")
    return std::nullopt;
  const node::NodeView view = runtime_.view();
  if (view.role == node::Role::kLeader) return std::nullopt;
  return api::elsewhere_reply(view.leader ? runtime_.addresses().line_of(view.leader)
                                          : std::string());
}

std::optional<HttpReply> Service::refusal(const HttpHead& head) {
  // Other nodes may know this one by a name of their own. They send no Origin.
  if (is_from_peer(path_of(head.target)) && !head.origin) return std::nullopt;
  return names_.refusal(head);
}

std::string Service::user_of(const Credentials& credentials) {
  if (!gate_.users().is_enabled()) return {};
  return gate_.admit_now(credentials, auth::Need::kUser).value_or(kv::KeptCaller()).user;
}

std::optional<HttpReply> Service::handle(HttpTicket ticket, HttpRequest request) {
  const std::string_view path = path_of(request.target);
  if (path == "/status") return on_status(request);
  if (path == "/") return page_reply(request);
  if (path == "/cluster") return on_cluster(ticket, request);
  if (path == "/version") return version_reply(request);
  if (path == "/metrics") return on_metrics(request);
  if (path == "/peer") return on_peer(request);
  if (const etcd::Method* method = etcd::find_json_method(path)) {
    return etcd_.on_json(*method, request, *server_, ticket);
  }
  Credentials credentials = request.credentials;
  auto begun = api::begin(std::move(request), clients_);
  if (auto* reply = std::get_if<HttpReply>(&begun)) return std::move(*reply);
  if (!server_->may_wait(ticket)) return overloaded_reply("too many requests in progress");
  admit(ticket, std::get<api::Call>(std::move(begun)), std::move(credentials));
  return std::nullopt;
}

// --- Routes that ask the node ---

void Service::admit(HttpTicket ticket, api::Call call, Credentials credentials) {
  const auth::Need need = api::need_of(call);
  if (const auto caller = gate_.admit_now(credentials, need))
    return ask(ticket, std::move(call), caller->view());
  // Not copied: it has views into itself.
  const auto kept = std::make_shared<api::Call>(std::move(call));
  gate_.admit(std::move(credentials), need, auth::Patience::kShort, [=, this](auto result) {
    if (const auto* caller = std::get_if<kv::KeptCaller>(&result))
      return ask(ticket, std::move(*kept), caller->view());
    server_->answer(ticket, api::not_admitted_reply(std::get<GrpcError>(result)));
  });
}

void Service::ask(HttpTicket ticket, api::Call call, kv::Caller caller) {
  if (const auto* change = std::get_if<api::ChangeMembers>(&call)) {
    const Status fits = runtime_.addresses().check_scheme(change->new_address());
    if (!fits.ok()) return server_->answer(ticket, error_reply(400, fits.error().message));
  }
  if (auto* get = std::get_if<api::GetKey>(&call)) get->texts = &texts_;
  if (auto* put = std::get_if<api::PutKey>(&call); put && put->once)
    put->last_index = runtime_.view().last;
  const bool lacks_user = std::holds_alternative<api::PutKey>(call) &&
                          gate_.users().for_log(caller).user != caller.user;
  const RequestId id = runtime_.new_request();
  const Waiting& kept =
      waiting_.emplace(id, Waiting{ticket, std::move(call), lacks_user, runtime_.loop().now()})
          .first->second;
  if (runtime_.ask(id, api::asked_by(kept.call, caller))) return;
  waiting_.erase(id);
  server_->answer(ticket, overloaded_reply("overloaded"));
}

void Service::answered(RequestId id, const node::Answer& answer) {
  const auto found = waiting_.extract(id);
  if (!found) {
    if (!gate_.answered(id, answer)) etcd_.answered(id, answer);
    return;
  }
  const Waiting& waiting = found.mapped();
  if (api::need_of(waiting.call) == auth::Need::kUser)
    runtime_.vitals().on_request(std::chrono::steady_clock::now() - waiting.began);
  const auto* failed = std::get_if<node::Failed>(&answer);
  if (waiting.lacks_user && failed != nullptr && failed->why == kv::Failure::kDenied)
    return server_->answer(waiting.ticket, api::rejected_reply());
  server_->answer(
      waiting.ticket,
      std::visit([&](const auto& each) { return each.reply(answer, runtime_.addresses()); },
                 waiting.call));
}

// Other nodes may still commit a put, or complete a leadership transfer or a membership change.
void Service::ended() {
  gate_.ended();
  etcd_.ended();
  for (const auto& [id, waiting] : std::exchange(waiting_, {})) {
    if (const auto* check = std::get_if<api::CheckHealth>(&waiting.call)) {
      server_->answer(waiting.ticket, check->reply(node::Rejected(), runtime_.addresses()));
      continue;
    }
    const bool only_reads = std::holds_alternative<api::GetKey>(waiting.call) ||
                            std::holds_alternative<api::ListMembers>(waiting.call) ||
                            std::holds_alternative<api::ReadSnapshot>(waiting.call);
    server_->answer(waiting.ticket, only_reads ? api::rejected_reply() : api::unknown_reply());
  }
}

// --- Others ---

HttpReply Service::on_status(const HttpRequest& request) {
  if (request.method != "GET") return api::method_not_allowed(request.method, "GET");
  const std::chrono::duration<double> uptime = std::chrono::steady_clock::now() - started_;
  return api::status_reply(
      {runtime_, uptime.count(), server_->connections(), request.target.ends_with("?recent")});
}

// It must work without a leader, so it does not wait for the gate. Only users see the log.
std::optional<HttpReply> Service::on_cluster(HttpTicket ticket, const HttpRequest& request) {
  if (request.method != "GET") return api::method_not_allowed(request.method, "GET");
  if (!server_->may_wait(ticket)) return overloaded_reply("too many requests in progress");
  const auto caller = gate_.admit_now(request.credentials, auth::Need::kUser);
  std::string start = fmt::format(R"({{"id":{},"log":{},"user":)", runtime_.view().id.value(),
                                  caller ? runtime_.logger().recent() : "null");
  api::append_address(caller && gate_.users().is_enabled() ? caller->user : "", start);
  survey_.ask([this, ticket, start](const std::string& members) {
    server_->answer(ticket, {.body = start + R"(,"members":)" + members + '}'});
  });
  return std::nullopt;
}

HttpReply Service::on_metrics(const HttpRequest& request) {
  if (request.method != "GET") return api::method_not_allowed(request.method, "GET");
  return api::metrics_reply(runtime_, etcd_.totals(), server_->connections());
}

HttpReply Service::on_peer(const HttpRequest& request) {
  if (request.method != "GET") return api::method_not_allowed(request.method, "GET");
  if (request.upgrade != kPeerProtocol) {
    HttpReply reply = error_reply(
        426, std::string("only nodes use this path, with the header Upgrade: ") + kPeerProtocol);
    reply.headers = {{"Upgrade", kPeerProtocol}};
    return reply;
  }
  return answer_call(runtime_.own(), request,
                     {.meet = [this](const PeerCall& by) { runtime_.note_sender(by.from, by.at); },
                      .deliver = [this](const SharedBytes& frame) { runtime_.deliver(frame); }});
}

}  // namespace vesper::net
