// The interface through which ClientApi (client_api.h) passes calls to a member. In vesperd, Router
// (router.h) implements it with the node's own service. In `vesper-sim serve`, the implementation
// is a simulated connection to a member.
#pragma once

#include "core/service/service.h"
#include "net/api/monitor/health.h"

namespace vesper::net {

class Backend {
 public:
  virtual ~Backend() = default;

  // The next five functions have the contracts of the functions of the same names in
  // service::Service (core/service/service.h).
  virtual service::CallId open(service::Request&& request, service::CallOptions&& options,
                               std::unique_ptr<service::Responder> responder) = 0;
  virtual void on_message(service::CallId id, const service::Message& message) = 0;
  virtual void on_half_close(service::CallId id) = 0;
  virtual void on_written(service::CallId id) = 0;
  virtual void cancel(service::CallId id) = 0;
  // Cancels the call if the client of `ticket` leaves. A simulated member lets the call continue,
  // as a member behind a proxy may.
  virtual void cancel_if_abandoned(HttpTicket /*ticket*/, service::CallId /*id*/) {}

  // Says which request of /kv, /txn or /watch the next open() serves, for the reports of a
  // simulated member.
  virtual void name_next_call(const HttpRequest& /*request*/) {}

  // Why a client that was allowed to open this stream may no longer send on it. Nullopt: it may.
  virtual std::optional<service::RpcError> refusal_of_message(std::string_view /*grpc_path*/,
                                                              const ClientAddress& /*client*/) {
    return std::nullopt;
  }

  // Why the member has ended a call with this error (refusal_cause.h). Empty: nothing to add.
  virtual std::string cause_of(const service::RpcError& /*error*/) const { return {}; }

  virtual const node::NodeView& view() const = 0;
  virtual HttpReply health(const api::CheckHealth& check,
                           const std::optional<service::RpcError>& read_error) const = 0;
  // Charges the reply to the member's memory. `outcome`: the result that the reply encodes, or
  // null.
  virtual std::unique_ptr<LongReply> count(std::unique_ptr<LongReply> reply,
                                           const std::shared_ptr<kv::Outcome>& outcome) = 0;
};

}  // namespace vesper::net
