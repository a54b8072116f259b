#include "net/api/service.h"

#include <unistd.h>

#include <utility>

#include "net/api/metrics.h"
#include "net/api/status.h"
#include "net/peers/links.h"
#include "net/peers/stream.h"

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

}  // namespace

Service::Service(Runtime& runtime, std::vector<std::string> names)
    : runtime_(runtime),
      names_(std::move(names)),
      clients_(runtime.own().secret),
      started_(std::chrono::steady_clock::now()) {
  names_.add(runtime.own_address().host);
  runtime.set_asker(*this);
}

bool Service::is_from_peer(std::string_view path) const {
  return path == "/peer";
}

std::size_t Service::body_bytes_max(std::string_view target) const {
  if (etcd::find_json_method(path_of(target)) != nullptr) return etcd::kJsonBytes;
  return is_from_peer(path_of(target)) ? 0 : kBodyBytes;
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

std::optional<HttpReply> Service::handle(HttpTicket ticket, HttpRequest request) {
  const std::string_view path = path_of(request.target);
  if (path == "/status") return on_status(request);
  if (path == "/version") return version_reply(request);
  if (path == "/metrics") return on_metrics(request);
  if (path == "/peer") return on_peer(request);
  if (const etcd::Method* method = etcd::find_json_method(path)) {
    return etcd_.on_json(*method, request, *server_, ticket);
  }
  auto begun = api::begin(std::move(request), clients_);
  if (auto* reply = std::get_if<HttpReply>(&begun)) return std::move(*reply);
  return ask(ticket, std::get<api::Call>(std::move(begun)));
}

// --- Routes that ask the node ---

std::optional<HttpReply> Service::ask(HttpTicket ticket, api::Call call) {
  if (const auto* change = std::get_if<api::ChangeMembers>(&call)) {
    const Status fits = runtime_.addresses().check_scheme(change->new_address());
    if (!fits.ok()) return error_reply(400, fits.error().message);
  }
  if (!server_->may_wait(ticket)) return overloaded_reply("too many requests in progress");
  if (auto* get = std::get_if<api::GetKey>(&call)) get->texts = &texts_;
  const RequestId id = runtime_.new_request();
  const api::Call& kept = waiting_.emplace(id, Waiting{ticket, std::move(call)}).first->second.call;
  const node::Request asked = std::visit([](const auto& each) { return each.asked(); }, kept);
  if (runtime_.ask(id, asked)) return std::nullopt;
  waiting_.erase(id);
  return overloaded_reply("overloaded");
}

void Service::answered(RequestId id, const node::Answer& answer) {
  const auto found = waiting_.extract(id);
  if (!found) return etcd_.answered(id, answer);
  const Waiting& waiting = found.mapped();
  server_->answer(
      waiting.ticket,
      std::visit([&](const auto& each) { return each.reply(answer, runtime_.addresses()); },
                 waiting.call));
}

// Other nodes may still commit a put, or complete a leadership transfer or a membership change.
void Service::ended() {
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
  const node::NodeView view = runtime_.view();
  const AddressBook& book = runtime_.addresses();
  return api::status_reply({.view = view,
                            .address = book.line_of(view.id),
                            .leader_address = book.line_of(view.leader),
                            .nodes = book.lines(),
                            .uptime_seconds = uptime.count(),
                            .connections = server_->connections(),
                            .pid = ::getpid(),
                            .store = runtime_.store()});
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
