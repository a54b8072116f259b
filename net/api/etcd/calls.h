// Connects calls of etcd's API, over gRPC and JSON, to the service (core/service/service.h). It
// decodes, encodes and counts them, and decides nothing. ClientApi owns it.
#pragma once

#include <map>

#include "net/api/backend.h"
#include "net/api/etcd/replies.h"
#include "net/api/etcd/requests.h"
#include "net/api/log/observed_responder.h"
#include "net/server/server.h"
#include "net/vitals.h"

namespace vesper::net::etcd {

// Enough for the longest request, with its bytes in base64.
inline constexpr std::size_t kJsonBytes = 2 * limits::kRequestBytes;
constexpr std::size_t json_bytes(RequestLimits most) {
  return std::max(2 * most.bytes, kJsonBytes);
}

class Calls {
 public:
  Calls(Backend& backend, Vitals& vitals, const CallObservers& observers, RequestLimits most)
      : backend_(backend), vitals_(vitals), observers_(observers), limits_(most) {
    for (const Method* const each : all_methods()) totals_.try_emplace(each);
  }

  // As in HttpHandler.
  static bool has_method(std::string_view grpc_path);
  std::shared_ptr<ServerStream> open_stream(const GrpcCall& call);
  void on_grpc(const std::shared_ptr<GrpcCall>& call);
  void on_grpc_end(const GrpcCall& call);
  void on_grpc_received(std::size_t bytes) { vitals_.grpc_bytes_received += bytes; }
  void on_grpc_sent(std::size_t bytes) { vitals_.grpc_bytes_sent += bytes; }
  // For a POST or a WebSocket. Nullopt: the reply comes later.
  std::optional<HttpReply> on_json(const Method& method, const HttpRequest& request,
                                   HttpServer& server, HttpTicket ticket);

  struct Total {
    std::uint64_t started = 0;
    std::uint64_t messages_received = 0;
    std::uint64_t messages_sent = 0;
    std::array<std::uint64_t, kGrpcCodes> by_code{};
    Histogram times;
  };
  using Totals = std::map<const Method*, Total>;
  const Totals& totals() const { return totals_; }

 private:
  class GrpcResponder;
  class JsonResponder;
  class Stream;

  CallOrigin origin_of(const Method& method, const Credentials& credentials, LoopTime began) const;
  service::CallId open(service::Request&& request, service::CallOptions&& options,
                       std::unique_ptr<ObservedResponder> responder);
  // Nullptr: the message is in text_.
  std::unique_ptr<LongReply> encode(const service::Reply& reply, Encoding encoding,
                                    bool is_in_stream = false);

  Backend& backend_;
  Vitals& vitals_;
  const CallObservers& observers_;
  const RequestLimits limits_;
  Totals totals_;
  std::string text_;
  const std::shared_ptr<EventTexts> event_texts_ = std::make_shared<EventTexts>();
};

}  // namespace vesper::net::etcd
