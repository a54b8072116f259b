#include "apps/vesperd/peer_listener.h"

#include "net/api/monitor/health.h"
#include "net/api/monitor/status.h"
#include "net/api/replies.h"
#include "net/peers/stream.h"

namespace vesper {

PeerListener::PeerListener(Endpoint endpoint, net::Secret secret, const VesperdOptions& options,
                           net::Callers& callers)
    : endpoint_(std::move(endpoint)),
      own_{.id = {},
           .address = {},
           .secret = std::move(secret),
           .tls = endpoint_.peer_tls.get(),
           .timeouts = {}},
      callers_(callers),
      server_(loop_, options.http, *this) {}

// No port takes gRPC connections, so etcd's clients go to another member.
Status PeerListener::start(bool answers_clients) {
  if (!answers_clients)
    std::erase_if(endpoint_.ports, [](const Port& port) { return !has_peers(port.audience); });
  if (endpoint_.ports.empty()) return {};
  for (Port& port : endpoint_.ports)
    port.audience = has_peers(port.audience) ? net::Audience::kPeers : net::Audience::kHttpClients;
  for (net::NodeTls* const tls : {endpoint_.peer_tls.get(), endpoint_.client_tls.get()}) {
    if (tls != nullptr) tls->attach(loop_);
  }
  endpoint_.hand_over(server_);
  VESPER_TRY(server_.serve());
  return loop_.start("vesper-listen");
}

void PeerListener::set_reason(std::string reason) {
  loop_.post([this, reason = std::move(reason)] { reason_ = reason; });
}

// A client's ordinary request gets the refusal below, and not one for its size.
std::size_t PeerListener::body_bytes_max(std::string_view /*target*/) const {
  return limits::kFrameBytes;
}

std::optional<net::HttpReply> PeerListener::handle(net::HttpTicket /*ticket*/,
                                                   net::HttpRequest request) {
  if (request.target == "/livez") return net::api::text_reply(200, "ok\n");
  const Result<net::PeerCall> call = net::parse_peer_target(request.target);
  const bool lacks_tls = own_.tls != nullptr && request.tls == nullptr;
  if (request.upgrade != net::kPeerProtocol || !call.ok() || lacks_tls ||
      !has_peers(request.audience)) {
    net::HttpReply refusal = net::error_reply(
        503, net::api::kLooksForCluster + (reason_.empty() ? "" : ". Its log says: " + reason_));
    return net::api::with_outcome(std::move(refusal), false);  // so a client may retry a put
  }
  net::OwnIdentity called = own_;
  called.id = call.value().to;
  const auto deliver = [this, at = call.value().at](const SharedBytes& frame) {
    callers_.add(at, frame);
  };
  return net::answer_call(called, request,
                          {.meet = [](const net::PeerCall& /*call*/) {}, .deliver = deliver});
}

}  // namespace vesper
