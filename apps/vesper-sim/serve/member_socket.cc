#include "apps/vesper-sim/serve/member_socket.h"

namespace vesper::app {

namespace {

constexpr std::string_view kPathsOfProcess[] = {"/", "/status", "/cluster", "/metrics",
                                                "/debug/vars"};

// Returns a copy of the reply that the transport can use without touching the simulation's state.
// The kv::Outcome is copied, because the transport consumes it. WatchEvents::unread is cleared,
// because the transport would use it to reread large events from the member's store later, when the
// member may have stopped.
service::Reply detached(service::Reply reply) {
  if (auto* executed = std::get_if<service::Executed>(&reply.body))
    executed->outcome = std::make_shared<kv::Outcome>(*executed->outcome);
  if (auto* events = std::get_if<service::WatchEvents>(&reply.body)) events->unread.reset();
  return reply;
}

}  // namespace

MemberSocket::MemberSocket(const Accepted& accepted, net::Channel channel,
                           const sim::Server& member)
    : ServedSocket(accepted),
      ClientApi({*this, shared_.addresses, shared_.vitals, {}}, net::Secret()),
      member_(member) {
  pass(0, sim::inputs::Connect{view().id});
  start(*this, std::move(channel));
}

// The calls are destroyed before the HTTP server, because they hold shares of the server's budgets.
MemberSocket::~MemberSocket() {
  pass(0, sim::inputs::Disconnect());
  hang_up();
  for (const auto& [id, call] : calls_) shared_.rest_calls.erase(id);
  calls_.clear();
  server_.reset();
}

std::optional<net::HttpReply> MemberSocket::handle(net::HttpTicket ticket,
                                                   net::HttpRequest request) {
  if (is_proxy_check(request)) return net::api::text_reply(200, {});
  if (std::ranges::count(kPathsOfProcess, net::path_of(request.target)) > 0)
    return net::error_reply(404, "a simulated member does not have this path: ask a real vesperd");
  has_http_client_ = true;
  return serve(*server_, ticket, std::move(request));
}

service::CallId MemberSocket::open(service::Request&& request, service::CallOptions&& options,
                                   std::unique_ptr<service::Responder> responder) {
  sim::ClientCall call{++shared_.calls, std::move(request)};
  // The simulated connection already limits concurrent calls. Marking the call as long-lived
  // exempts it from the real connection's limit.
  // The simulation reports only at a call's end whether a write has begun. Until then, any call
  // that can write is assumed to have possibly taken effect.
  responder->on_long_lived();
  const auto* const execute = call.as<service::Execute>();
  if (execute ? execute->access == kv::Access::kWrite : !call.is_stream())
    responder->on_effect(service::Effect::kPossible);
  calls_.emplace(call.id, std::make_shared<Call>(Call{std::move(responder), call.is_stream()}));
  const auto watch = std::exchange(watch_, std::nullopt);
  if (has_http_client_)
    shared_.http_calls[call.id] =
        watch && execute ? sim::HttpCall{true, watch->after} : sim::HttpCall();
  // With `rotates`, the member would replace some errors by one that makes etcd's Go client retry
  // at another member. The program under test must get the errors that etcd would return.
  options.rotates = false;
  pass(call.id, sim::inputs::Open{std::move(call.request), std::move(options)});
  return service::CallId(call.id);
}

void MemberSocket::name_next_call(const net::HttpRequest& request) {
  constexpr std::size_t kTargetBytes = 200;
  shared_.rest_calls[shared_.calls + 1] =
      request.method + ' ' + request.target.substr(0, kTargetBytes);
  if (net::path_of(request.target) == "/watch") watch_ = net::api::KeyWatch::parse(request).value();
}

void MemberSocket::on_reply(std::uint64_t call, const service::Reply& reply) {
  const std::shared_ptr<Call> found = sim::own_or(calls_, call, {});
  if (!found) return;
  if (found->is_stream) found->unread_bytes += sim::size_of(reply);
  found->responder->send(detached(reply));
}

void MemberSocket::on_end(std::uint64_t call, const service::Ending& ending) {
  const auto found = calls_.extract(call);
  if (!found) return;
  shared_.rest_calls.erase(call);
  found.mapped()->responder->on_effect(ending.effect);
  found.mapped()->responder->end(ending);
}

void MemberSocket::on_written(service::CallId id) {
  const std::shared_ptr<Call> found = sim::own_or(calls_, id.value(), {});
  if (found && found->unread_bytes > 0)
    pass(id.value(), sim::inputs::Read{std::exchange(found->unread_bytes, 0)});
}

void MemberSocket::cancel(service::CallId id) {
  shared_.rest_calls.erase(id.value());
  if (calls_.extract(id.value())) pass(id.value(), sim::inputs::Cancel());
}

const node::NodeView& MemberSocket::view() const {
  if (const service::Replica* const replica = member_.replica()) view_ = replica->view();
  return view_;
}

net::HttpReply MemberSocket::health(const net::api::CheckHealth& check,
                                    const std::optional<service::RpcError>& read_error) const {
  const service::Replica* const replica = member_.replica();
  return replica ? check.reply(*replica, read_error)
                 : check.reply(node::Rejected(), shared_.addresses);
}

}  // namespace vesper::app
