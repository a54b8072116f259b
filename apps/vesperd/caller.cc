#include "apps/vesperd/caller.h"

#include <sys/socket.h>
#include <unistd.h>

#include <future>
#include <utility>

#include "net/peers/stream.h"
#include "net/server/server.h"

namespace vesper {

namespace {

// Answers a call for any id, and drops its frames.
class CallHandler final : public net::HttpHandler {
 public:
  explicit CallHandler(net::OwnIdentity own) : own_(std::move(own)) {}
  std::future<std::string> first_caller() { return caller_.get_future(); }

  bool is_from_peer(std::string_view path) const override { return path == "/peer"; }
  std::size_t body_bytes_max(std::string_view /*target*/) const override { return 0; }
  std::optional<net::HttpReply> handle(net::HttpTicket /*ticket*/,
                                       net::HttpRequest request) override {
    const auto call = net::parse_peer_target(request.target);
    if (request.upgrade != net::kPeerProtocol || !call.ok())
      return net::error_reply(503, "this node is not in a cluster yet");
    own_.id = call.value().to;
    const auto meet = [this](const net::PeerCall& by) {
      if (!std::exchange(is_called_, true)) caller_.set_value(by.at);
    };
    return net::answer_call(own_, request, {.meet = meet, .deliver = [](const SharedBytes&) {}});
  }

 private:
  net::OwnIdentity own_;
  std::promise<std::string> caller_;
  bool is_called_ = false;
};

}  // namespace

Result<std::string> wait_for_caller(const std::vector<Port>& ports, const net::OwnIdentity& own,
                                    Duration time) {
  CallHandler handler(own);
  std::future<std::string> caller = handler.first_caller();
  net::EventLoop loop;
  net::HttpServer server(loop, {}, handler);
  for (const Port& port : ports) {
    // Early clients wait in the backlog. The server that takes the port reports a failure.
    ::listen(port.socket.get(), SOMAXCONN);
    if (!has_peers(port.audience)) continue;
    server.use(net::FileDescriptor(::dup(port.socket.get())), port.audience);
    if (port.is_tls) server.use(*own.tls);
  }
  VESPER_TRY(server.serve());
  VESPER_TRY(loop.start());
  const std::future_status waited = caller.wait_for(std::chrono::nanoseconds(time.nanoseconds()));
  loop.stop();
  return waited == std::future_status::ready ? caller.get() : std::string();
}

}  // namespace vesper
