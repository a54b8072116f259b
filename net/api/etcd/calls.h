// Serves etcd's API over gRPC and JSON: passes each request to the node, keeps it while it waits,
// and turns the node's answer into a response or an error. Service owns it.
#pragma once

#include <map>
#include <unordered_map>

#include "net/api/etcd/requests.h"
#include "net/api/etcd/response.h"
#include "net/api/etcd/timers.h"
#include "net/api/relay.h"
#include "net/auth/gate.h"
#include "net/histogram.h"
#include "net/http/server.h"

namespace vesper::net {
class Runtime;
}

namespace vesper::net::etcd {

// Enough for the longest request, with its bytes in base64.
inline constexpr std::size_t kJsonBytes = 3 * 1024 * 1024;
// Clients choose their ways by it. Kubernetes asks for progress only from 3.5.13 on.
inline constexpr std::string_view kEtcdVersion = "3.5.13";

// To etcd's clients, the member id 0 means none.
inline std::uint64_t member_id(NodeId node) {
  return node.value() + 1;
}

class Calls : private EventLoop::User {
 public:
  Calls(Runtime& runtime, auth::Gate& gate);

  static bool has_method(std::string_view grpc_path);
  // Nullptr: the method is a plain call.
  std::shared_ptr<Dialog> open_dialog(const GrpcCall& call);
  void on_grpc(const std::shared_ptr<GrpcCall>& call);
  // Nullopt: the reply comes later.
  std::optional<HttpReply> on_json(const Method& method, const HttpRequest& request,
                                   HttpServer& server, HttpTicket ticket);

  struct Total {
    std::uint64_t started = 0;
    std::array<std::uint64_t, kGrpcCodes> by_code{};
    Histogram times;
  };
  using Totals = std::map<const Method*, Total>;
  void on_grpc_end(const GrpcCall& call);
  const Totals& totals() const { return totals_; }

  // As in Asker.
  void answered(RequestId id, const node::Answer& answer);
  void after_turn();
  void ended();
  std::size_t waiting() const { return waiting_.size(); }

  // --- For conversations ---
  using Then = std::function<void(const node::Answer&)>;
  // `if_over` gets the answer instead of `then` if the conversation is over by then.
  RequestId ask_for(Conversation& asker, const node::Request& request, Then then, Then if_over);
  Timers& timers() { return timers_; }
  // The node has just started, and has not yet found a leader and applied its log.
  bool is_starting() const;
  api::Relay& relay() { return relay_; }
  // Valid until the next call.
  std::string_view encoded(const kv::Operation& operation);
  Responder responder() const;
  Runtime& runtime() { return runtime_; }
  auth::Gate& gate() { return gate_; }

 private:
  struct Step {
    std::weak_ptr<Conversation> conversation;
    Then then;
    Then if_over;
  };
  struct JsonClient {
    HttpServer* server;
    HttpTicket ticket;
    LoopTime began;
    LoopTime deadline = kNever;
    std::shared_ptr<Timers::Timer> timer;  // for that deadline
  };
  using Client = std::variant<JsonClient, std::shared_ptr<GrpcCall>>;

  bool lacks_leader() const;
  void follow_start();
  void admit(const Method& method, std::string_view protobuf, const Credentials& credentials,
             Client client);
  void ask(const Method& method, std::string_view protobuf, kv::Caller caller, Client client);
  void converse(const Method& method, const HttpRequest& request, JsonClient client);
  void reply_json(const JsonClient& client, const HttpReply& reply);
  void reply(const Client& client, const node::Called& called);
  void fail(const Client& client, const GrpcError& error);

  void end_round() override;
  LoopTime next_deadline() const override { return timers_.next_deadline(); }
  void on_stop() override {}

  Runtime& runtime_;
  auth::Gate& gate_;
  Timers timers_;
  LoopTime starts_until_ = kNever;                     // set in the node's first turn
  std::unordered_map<std::uint64_t, Client> waiting_;  // by request
  std::unordered_map<std::uint64_t, Step> steps_;      // by request
  // They go on after the node's turn, because they may ask it again.
  std::vector<std::pair<Step, node::Answer>> due_;
  api::Relay relay_;
  Totals totals_;
  std::vector<std::byte> operation_;
  std::string text_;
};

}  // namespace vesper::net::etcd
