// Serves etcd's API over gRPC and JSON: passes each request to the node, keeps it while it waits,
// and turns the node's answer into a response or an error. Service owns it.
#pragma once

#include <unordered_map>

#include "net/api/etcd/requests.h"
#include "net/api/etcd/response.h"
#include "net/http/server.h"
#include "net/runtime.h"

namespace vesper::net::etcd {

// Enough for the longest request, with its bytes in base64.
inline constexpr std::size_t kJsonBytes = 3 * 1024 * 1024;

class Calls {
 public:
  explicit Calls(Runtime& runtime) : runtime_(runtime) {}

  static bool has_method(std::string_view grpc_path);
  void on_grpc(const std::shared_ptr<GrpcCall>& call);
  // Nullopt: the reply comes later.
  std::optional<HttpReply> on_json(const Method& method, const HttpRequest& request,
                                   HttpServer& server, HttpTicket ticket);

  // As in Asker.
  void answered(RequestId id, const node::Answer& answer);
  void ended();
  std::size_t waiting() const { return waiting_.size(); }

 private:
  struct JsonClient {
    HttpServer* server;
    HttpTicket ticket;
  };
  using Client = std::variant<JsonClient, std::shared_ptr<GrpcCall>>;

  std::optional<GrpcError> ask(RequestId id, const Method& method, std::string_view protobuf,
                               Client client);
  void reply(const Client& client, const node::Called& called);
  static void fail(const Client& client, const GrpcError& error);

  Runtime& runtime_;
  std::unordered_map<std::uint64_t, Client> waiting_;  // by request
  std::vector<std::byte> operation_;
  std::string text_;
};

}  // namespace vesper::net::etcd
