#include "apps/vesper-sim/serve/member_socket.h"

#include <netinet/in.h>
#include <netinet/tcp.h>

#include "sim/serve/recording.h"

namespace vesper::app {

namespace {

static_assert(POLLIN == EPOLLIN && POLLOUT == EPOLLOUT && POLLERR == EPOLLERR &&
              POLLHUP == EPOLLHUP && POLLRDHUP == EPOLLRDHUP);

// After the client has closed its side. The server itself would wait for a lost reply for ever.
constexpr std::chrono::seconds kHalfClosedTime{10};

constexpr std::string_view kPathsOfProcess[] = {"/", "/status", "/cluster", "/metrics",
                                                "/debug/vars"};

// A transport takes an outcome apart, and reads long events from the store again. But the run must
// not depend on the socket, and the member may be gone by now.
service::Reply detached(service::Reply reply) {
  if (auto* executed = std::get_if<service::Executed>(&reply.body))
    executed->outcome = std::make_shared<kv::Outcome>(*executed->outcome);
  if (auto* events = std::get_if<service::WatchEvents>(&reply.body)) events->unread.reset();
  return reply;
}

}  // namespace

MemberSocket::MemberSocket(SocketContext& shared, const sim::Server& member, std::uint64_t id,
                           net::FileDescriptor socket)
    : ClientApi({*this, shared.addresses, shared.vitals, {}}, net::Secret()),
      shared_(shared),
      member_(member),
      id_(id) {
  const int on = 1;
  ::setsockopt(socket.get(), IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
  pass(0, sim::inputs::Connect{view().id});
  server_.emplace(static_cast<Reactor&>(*this),
                  net::HttpLimits{.message_bytes = RequestLimits().message_bytes()},
                  static_cast<HttpHandler&>(*this));
  server_->add(net::Channel(std::move(socket)), server_->clients().find(std::string("loopback")),
               net::Seat::kOrdinary, net::Audience::kClients);
}

// The server cancels its calls as it ends, and those that remain hold shares of its budgets.
MemberSocket::~MemberSocket() {
  if (server_->has_socket(net::ConnectionId{1})) ::shutdown(watched_.fd, SHUT_RDWR);  // no GOAWAY
  pass(0, sim::inputs::Disconnect());
  user_->on_stop();
  calls_.clear();
}

void MemberSocket::pass(std::uint64_t call, sim::Input::What what) {
  shared_.inputs.push_back(sim::recording::encode({id_, call, std::move(what)}));
}

// --- The loop ---

Status MemberSocket::watch(int descriptor, std::uint32_t events, Source& source) {
  watched_ = {descriptor, static_cast<short>(events)};
  source_ = &source;
  return {};
}

pollfd MemberSocket::awaited() const {
  if (given_up_at_ != net::kNever) return is_frozen_ ? pollfd{-1} : watched_;
  return {watched_.fd, static_cast<short>((is_frozen_ ? 0 : watched_.events) | POLLRDHUP)};
}

void MemberSocket::on_ready(short events) {
  now_ = read_clock();
  if ((events & (POLLRDHUP | POLLHUP | POLLERR)) != 0) given_up_at_ = now_ + kHalfClosedTime;
  if (is_frozen_) return;
  source_->on_ready(static_cast<std::uint32_t>(events & (watched_.events | POLLHUP | POLLERR)));
}

net::LoopTime MemberSocket::flush(net::LoopTime time, bool freezes) {
  now_ = time;
  if (std::exchange(is_frozen_, freezes) && freezes) return given_up_at_;
  user_->end_round();
  return std::min(given_up_at_, user_->next_deadline());
}

// --- Calls ---

std::optional<net::HttpReply> MemberSocket::handle(net::HttpTicket ticket,
                                                   net::HttpRequest request) {
  if (is_proxy_check(request)) return net::api::text_reply(200, {});
  if (std::ranges::count(kPathsOfProcess, net::path_of(request.target)) > 0)
    return net::error_reply(404, "a simulated member does not have this path: ask a real vesperd");
  return serve(*server_, ticket, std::move(request));
}

service::CallId MemberSocket::open(service::Request&& request, service::CallOptions&& options,
                                   std::unique_ptr<service::Responder> responder) {
  sim::ClientCall call{++shared_.calls, std::move(request)};
  // The simulated connection has the slots. Whether a write has begun is known only at its end.
  responder->on_long_lived();
  const auto* const execute = call.as<service::Execute>();
  if (execute ? execute->access == kv::Access::kWrite : !call.is_stream())
    responder->on_effect(service::Effect::kPossible);
  calls_.emplace(call.id, std::make_shared<Call>(Call{std::move(responder), call.is_stream()}));
  pass(call.id, sim::inputs::Open{std::move(call.request), std::move(options)});
  return service::CallId(call.id);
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
  found.mapped()->responder->on_effect(ending.effect);
  found.mapped()->responder->end(ending);
}

void MemberSocket::on_written(service::CallId id) {
  const std::shared_ptr<Call> found = sim::own_or(calls_, id.value(), {});
  if (found && found->unread_bytes > 0)
    pass(id.value(), sim::inputs::Read{std::exchange(found->unread_bytes, 0)});
}

void MemberSocket::cancel(service::CallId id) {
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
