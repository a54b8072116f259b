// HTTP requests and replies as plain values, the interfaces for handlers and upgraded connections,
// and the server's limits. Shared by the server, the routes and their tests.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "core/base/bytes.h"
#include "core/base/result.h"
#include "core/service/status.h"
#include "net/http/audience.h"
#include "net/http/client_address.h"
#include "net/http/head.h"
#include "net/http/long_reply.h"

namespace vesper::net {

class ServerStream;
class TlsPeer;

// Who a client says it is.
struct Credentials {
  std::string authorization;  // the header, or gRPC's token; not checked yet
  std::string certificate;    // the user that its certificate names (TlsPeer::user)
  std::uint64_t client = 0;   // a hash of its address or its user, not 0
  ClientAddress address = {};
};

struct HttpRequest {
  std::string method;
  std::string target;  // path and query, not decoded
  std::string body;
  std::optional<std::string> idempotency_key;  // the header, if there was one
  std::string upgrade;       // the protocol that the client wants to switch to; empty: none
  std::string upgrade_host;  // the header Host, only if `upgrade` is set
  Credentials credentials;
  bool needs_leader = false;     // as GrpcCall::needs_leader
  const TlsPeer* tls = nullptr;  // of its connection; valid until HttpHandler::handle returns
  std::optional<std::chrono::nanoseconds> timeout;  // as in HttpHead
  std::string proof;                                // as in HttpHead
  Audience audience = Audience::kAll;
  std::optional<std::string> websocket_key;  // as in HttpHead
  bool offers_bearer = false;                // the same
  // `body` is empty, and the stream of the reply gets the requests (HttpHandler::takes_open_body).
  bool is_body_open = false;
  // As in HttpHead.
  std::optional<std::string> if_match;
  std::optional<std::string> if_none_match;
  std::optional<std::string> last_event_id;
  bool has_json_body = false;
  BodyCoding body_coding = BodyCoding::kPlain;
};

// Counts the connections of a server, from 1.
enum class ConnectionId : std::uint64_t {};

// Identifies a request. Its connection may be closed before the reply is ready.
struct HttpTicket {
  ConnectionId connection{};
  std::uint64_t request = 0;  // counts the connection's requests, from 1
  auto operator<=>(const HttpTicket&) const = default;
};

// Receives a connection's bytes after it was upgraded from HTTP.
class ByteStream {
 public:
  // When bytes of a trusted sender arrive, it gets one byte back, but only once in this time.
  static constexpr std::chrono::milliseconds kReceiptInterval{1000};

  virtual ~ByteStream() = default;
  // Returns how many bytes it consumed from the front. The others are passed again, together with
  // the next bytes. Errors: the connection is closed.
  virtual Result<std::size_t> take(std::string_view bytes) = 0;
  // Whether the sender has shown that it may send. Until then it has only HttpLimits::peer_time.
  virtual bool is_trusted() const { return true; }
};

struct HttpReply {
  int status = 200;
  std::string body;
  std::vector<std::pair<std::string, std::string>> headers;
  const char* content_type = "application/json";
  std::shared_ptr<ByteStream> stream;  // for status 101: receives all further bytes
  // A long value. Replies share it instead of copying it. The reply's text is `body`, `value`,
  // `rest`, in this order.
  SharedBytes value;
  std::string rest;
  std::shared_ptr<LongReply> long_body;     // instead of `body`, `value` and `rest`
  std::shared_ptr<ServerStream> websocket;  // for status 101: gets the messages
  std::string limit;                        // of the server, for which it refuses the request

  // Other replies have neither Content-Type nor Content-Length (RFC 9110 section 8.6).
  bool has_content() const { return status != 101 && status != 304; }
  // Requires: the length of `long_body`, if there is one, is known.
  const char* final_content_type() const {
    const char* const found = long_body ? long_body->content_type() : nullptr;
    return found != nullptr ? found : content_type;
  }
};

// Keeps caches from storing the reply, and proxies from compressing it, which would change its ETag
// and hold back events. A second call changes nothing.
void forbid_caching(HttpReply& reply);
// {"code":"fail","error":why}, which no cache may keep.
HttpReply error_reply(int status, std::string_view why);
inline constexpr std::string_view kTooManyConnections = "too many connections";
// 503: nothing was done; the client may retry after a second.
HttpReply overloaded_reply(std::string_view why);
// The headers with which a browser lets a page of `origin` send a request, and read the reply.
std::vector<std::pair<std::string, std::string>> cors_headers(std::string_view origin);
// The words after a status.
const char* reason_of(int status);
// The target without its query.
std::string_view path_of(std::string_view target);

class GrpcCall;

class HttpHandler {
 public:
  virtual ~HttpHandler() = default;
  // Whether only other nodes request this path. The server reserves connections for them.
  virtual bool is_from_peer(std::string_view path) const = 0;
  // The maximum size of a body for this target. A longer one gets 413.
  virtual std::size_t body_bytes_max(std::string_view target) const = 0;
  // Called for each request when its body is complete. If it returns a reply, the server sends it
  // and does not handle the request.
  virtual std::optional<HttpReply> refusal(const HttpHead& /*head*/) { return std::nullopt; }
  // The same, for a handler that tells its listeners apart.
  virtual std::optional<HttpReply> refusal_at(const HttpHead& head, Arrival /*arrival*/) {
    return refusal(head);
  }
  // The value of Access-Control-Allow-Origin in the reply; empty: no such header. The text must
  // live as long as the handler.
  virtual std::string_view allowed_origin(const HttpHead& /*head*/, Arrival /*arrival*/) const {
    return {};
  }
  // The user that these prove without waiting; empty: none. It gets a client's share of the limits.
  virtual std::string user_of(const Credentials& /*credentials*/) { return {}; }
  // Called before a long body is read. If it returns a reply, the server sends it without reading
  // the body and closes the connection. nullopt: the body is needed.
  virtual std::optional<HttpReply> reply_without_body(std::string_view /*method*/,
                                                      std::string_view /*target*/,
                                                      std::size_t /*bytes*/) {
    return std::nullopt;
  }
  // Whether a long body for this target may wait beyond HttpLimits::answer_time under overload. It
  // then waits for two thirds of its Grpc-Timeout, and at most for HttpLimits::idle_time.
  virtual bool is_patient(std::string_view /*target*/) const { return false; }
  // Whether such a request is handled before the end of a body of unknown length (open_body.h). The
  // handler must then reply or begin a stream at once.
  virtual bool takes_open_body(const HttpHead& /*head*/) const { return false; }
  // The server has refused a connection or a request by itself, for one of its limits.
  virtual void on_refusal(std::string_view /*why*/, const ClientAddress& /*client*/) {}
  // nullopt: the reply comes later, through HttpServer::answer. Must not block the loop's thread.
  virtual std::optional<HttpReply> handle(HttpTicket ticket, HttpRequest request) = 0;

  // gRPC (net/grpc/call.h). on_call gets only the methods that exist. It answers at once or later.
  virtual bool has_method(std::string_view /*path*/) const { return false; }
  // Why this client may not call the method at all. Nullopt: the call goes on.
  virtual std::optional<service::RpcError> refusal_of_call(std::string_view /*path*/,
                                                           const ClientAddress& /*client*/) {
    return std::nullopt;
  }
  // Nullptr: the call has one request and one reply, and goes to on_call.
  virtual std::shared_ptr<ServerStream> open_stream(const GrpcCall& /*call*/) { return nullptr; }
  virtual void on_call(const std::shared_ptr<GrpcCall>& /*call*/) {}
  // Whether clients should use another member. A call that fails with UNAVAILABLE then ends its
  // connection, and new connections are slow to begin (net/grpc/connection.h).
  virtual bool sends_clients_away() const { return false; }
  // The text of the trailer vesper-cause, for a call that ends with this error. Empty: none.
  virtual std::string cause_of_call_error(const service::RpcError& /*error*/) const { return {}; }
  // For every call, also for streams and unknown methods.
  virtual void on_call_end(const GrpcCall& /*call*/) {}
  // The bytes of messages, as they travel.
  virtual void on_grpc_received(std::size_t /*bytes*/) {}
  virtual void on_grpc_sent(std::size_t /*bytes*/) {}
};

// What clients use together. One address or user gets at most 8/9 of each (core/base/budget.h).
struct HttpLimits {
  // Open connections. A further one replaces an idle one of a client that has many. If there is
  // none, it gets 503 and is closed.
  std::size_t connections = std::size_t{16} * 1024;
  // Additional connections for other nodes, so that clients cannot cut a node off from its cluster.
  // One that does not upgrade within peer_time is closed, and so is one that gets any other reply.
  // A further one takes the place of the oldest that has not proved itself.
  std::size_t peer_connections = 64;
  std::chrono::milliseconds peer_time{1000};
  // Requests that wait for their reply (HttpServer::may_wait).
  std::size_t requests = 4096;
  // Body bytes received for all client requests in progress, and for other nodes. Beyond the limit:
  // 503 and closed.
  std::size_t body_bytes = std::size_t{256} * 1024 * 1024;
  std::size_t peer_body_bytes = std::size_t{128} * 1024 * 1024;
  // Reply bytes not sent yet; a long value counts once, however many clients read it. Beyond the
  // limit, 503 replaces a reply with a long value, and a client that reads too slowly is closed.
  std::size_t reply_bytes = std::size_t{256} * 1024 * 1024;
  // One gRPC message (RequestLimits::message_bytes). Longer: its call fails.
  std::size_t message_bytes = std::size_t{2} * 1024 * 1024;
  // Request line and headers. Longer: 431 and closed.
  std::size_t head_bytes = 32 * 1024;
  // From a request's first byte to the end of its head. Later: 408 and closed. A handshake of TLS
  // has as much time.
  std::chrono::milliseconds head_time{10'000};
  // The target time for a reply. The server reads only as many long bodies at a time as it can
  // answer in half of this time (long_bodies.h has the maximum). The others wait; after three
  // quarters of this time they get 503 and are closed. An earlier refusal makes clients repeat more
  // requests, which costs more than it saves.
  std::chrono::milliseconds answer_time{800};
  // Time to receive the body. Later: 408 and closed.
  std::chrono::milliseconds body_time{30'000};
  // Time for a client to receive a reply. Later: closed. It outlasts ordinary outages, because a
  // client without a network does not learn of that. stall_time guards the memory.
  std::chrono::milliseconds write_time{300'000};
  // Between two requests. Later: closed.
  std::chrono::milliseconds idle_time{300'000};
  // While half of reply_bytes is in use, a client that has read nothing for so long loses its call.
  std::optional<std::chrono::milliseconds> stall_time;
  // An HTTP/2 client that has sent nothing for ping_interval gets a PING. If it then stays silent
  // for ping_timeout: closed. Nullopt: no pings.
  std::optional<std::chrono::nanoseconds> ping_interval = {};
  std::chrono::nanoseconds ping_timeout = std::chrono::seconds(20);
};

}  // namespace vesper::net
