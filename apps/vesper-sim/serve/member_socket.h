// One TCP connection to a simulated member. It turns the client's calls into inputs of the run, and
// the run's replies into bytes. Each has a server of its own and is that server's loop, so that a
// fault can freeze it alone, with its timers and its answers to pings.
#pragma once

#include <poll.h>

#include "net/api/client_api.h"
#include "net/api/own_names.h"
#include "sim/serve/inputs.h"
#include "sim/service/server.h"

namespace vesper::app {

// What all sockets of a run share.
struct SocketContext {
  const net::AddressBook addresses;
  net::OwnNames names{{"127.0.0.1"}};
  net::Vitals vitals;
  std::deque<std::string> inputs;  // encoded; the run has not taken them yet
  std::uint64_t calls = 0;
};

class MemberSocket final : net::Reactor, net::ClientApi {
 public:
  // Requires: the member runs. It and the context outlive this.
  MemberSocket(SocketContext& shared, const sim::Server& member, std::uint64_t id,
               net::FileDescriptor socket);
  ~MemberSocket() override;

  // --- From the run ---
  void on_reply(std::uint64_t call, const service::Reply& reply);
  void on_end(std::uint64_t call, const service::Ending& ending);
  NodeId member() const { return view_.id; }
  void go_away() { server_->go_away(); }

  // --- From the loop ---
  pollfd awaited() const;
  void on_ready(short events);
  // Sends what it has, and runs its timers. Returns when it wants the next call at the latest.
  // `freezes`: after that it does nothing, until a call without it.
  net::LoopTime flush(net::LoopTime time, bool freezes);
  bool is_over() { return !server_->has_socket(net::ConnectionId{1}) || now_ >= given_up_at_; }

 private:
  struct Call {
    std::unique_ptr<service::Responder> responder;
    bool is_stream = false;
    std::uint64_t unread_bytes = 0;
  };
  void pass(std::uint64_t call, sim::Input::What what);

  void add(User& user) override { user_ = &user; }
  Status watch(int descriptor, std::uint32_t events, Source& source) override;
  void change(int /*descriptor*/, std::uint32_t events, Source& /*source*/) override {
    watched_.events = static_cast<short>(events);
  }
  net::LoopTime now() const override { return now_; }
  net::LoopTime read_clock() const override { return std::chrono::steady_clock::now(); }

  bool is_from_peer(std::string_view /*path*/) const override { return false; }
  std::optional<net::HttpReply> refusal(const net::HttpHead& head) override {
    return shared_.names.refusal(head);
  }
  std::optional<net::HttpReply> handle(net::HttpTicket ticket, net::HttpRequest request) override;

  service::CallId open(service::Request&& request, service::CallOptions&& options,
                       std::unique_ptr<service::Responder> responder) override;
  void on_message(service::CallId id, const service::Message& message) override {
    pass(id.value(), message);
  }
  void on_half_close(service::CallId id) override { pass(id.value(), sim::inputs::HalfClose()); }
  void on_written(service::CallId id) override;
  void cancel(service::CallId id) override;
  const node::NodeView& view() const override;
  net::HttpReply health(const net::api::CheckHealth& check,
                        const std::optional<service::RpcError>& read_error) const override;
  std::unique_ptr<net::LongReply> count(std::unique_ptr<net::LongReply> reply,
                                        const std::shared_ptr<kv::Outcome>& /*outcome*/) override {
    return reply;
  }

  SocketContext& shared_;
  const sim::Server& member_;
  const std::uint64_t id_;
  mutable node::NodeView view_;  // the last one: a reply may outlive its member
  std::map<std::uint64_t, std::shared_ptr<Call>> calls_;
  User* user_ = nullptr;
  Source* source_ = nullptr;
  pollfd watched_{};
  net::LoopTime now_ = read_clock();
  net::LoopTime given_up_at_ = net::kNever;
  bool is_frozen_ = false;
  std::optional<net::HttpServer> server_;
};

}  // namespace vesper::app
