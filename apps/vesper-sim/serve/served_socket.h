// Serves one TCP connection of a live run (live.h). Each ServedSocket has its own HttpServer and
// acts as that server's event loop. So a fault can freeze one connection, including its timers and
// its answers to pings, while the others go on.
#pragma once

#include <poll.h>

#include "apps/vesper-sim/serve/served_port.h"
#include "net/api/client_api.h"
#include "net/api/own_names.h"
#include "sim/remarks/http_call.h"
#include "sim/serve/inputs.h"

namespace vesper::app {

// What all sockets of a run share.
struct SocketContext {
  const net::AddressBook addresses;
  net::OwnNames names{{"127.0.0.1"}};
  net::Vitals vitals;
  std::deque<std::string> inputs;  // encoded inputs that the simulation has not consumed yet
  std::uint64_t calls = 0;
  // The request line of each open call that serves /kv or /watch, such as "PUT /kv/a".
  std::map<std::uint64_t, std::string> rest_calls;
  // The calls that came as HTTP requests, until the simulation opens them.
  std::map<std::uint64_t, sim::HttpCall> http_calls;
  bool has_met_tls = false;  // a client has tried TLS on a plaintext port
};

struct Accepted {
  SocketContext& shared;  // outlives the socket
  std::shared_ptr<ServedPort> port;
  std::uint64_t id = 0;
};

class ServedSocket : public net::Reactor {
 public:
  explicit ServedSocket(const Accepted& accepted)
      : shared_(accepted.shared), port_(accepted.port), id_(accepted.id) {}

  // --- Called by the simulation ---
  virtual void on_reply(std::uint64_t /*call*/, const service::Reply& /*reply*/) {}
  virtual void on_end(std::uint64_t call, const service::Ending& ending) = 0;
  std::optional<NodeId> member() const { return port_->member; }
  void go_away() { server_->go_away(); }

  // --- Called by the poll loop ---
  pollfd awaited() const;
  void on_ready(short events);
  // Sends pending output and runs the timers. Returns the time by which flush() must run again.
  // With `freezes`, the socket then does nothing until flush() is called without `freezes`.
  net::LoopTime flush(net::LoopTime time, bool freezes);
  bool is_over() {
    return !server_->has_socket(net::ConnectionId{1}) || now_ >= given_up_at_ || port_->is_gone;
  }

 protected:
  // A subclass calls start() in its constructor, and hang_up() in its destructor.
  void start(net::HttpHandler& handler, net::Channel channel);
  void hang_up();
  void pass(std::uint64_t call, sim::Input::What what);

  SocketContext& shared_;
  const std::shared_ptr<ServedPort> port_;
  std::optional<net::HttpServer> server_;

 private:
  void add(User& user) override { user_ = &user; }
  Status watch(int descriptor, std::uint32_t events, Source& source) override;
  void forget(int /*descriptor*/) override { VESPER_UNREACHABLE(); }  // there are no I/O threads
  void change(int /*descriptor*/, std::uint32_t events, Source& /*source*/) override {
    watched_.events = static_cast<short>(events);
  }
  net::LoopTime now() const override { return now_; }
  net::LoopTime read_clock() const final { return std::chrono::steady_clock::now(); }

  const std::uint64_t id_;
  User* user_ = nullptr;
  Source* source_ = nullptr;
  pollfd watched_{};
  net::LoopTime now_ = read_clock();
  net::LoopTime given_up_at_ = net::kNever;
  bool is_frozen_ = false;
  bool is_new_ = true;
};

}  // namespace vesper::app
