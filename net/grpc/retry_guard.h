// Keeps clients from automatically retrying a call that may take effect. For such a call, the
// server sends none of the signals that trigger a retry (net/PROTOCOLS.md lists
// them). Handlers only say what a call may have done (Effect). GrpcCall consults RetryGuard about
// every status, and GrpcFramer about every stream reset and GOAWAY.
#pragma once

#include <cstdint>

#include "core/service/status.h"

namespace vesper::net {

using service::Effect;

struct CallHead;

class RetryGuard {
 public:
  // The status that the client gets for this error.
  static service::RpcError status_for(const service::RpcError& error, Effect effect,
                                      const CallHead& head);
  // Whether the status may be sent without response headers before it ("Trailers-Only"). gRPC's
  // retry policies apply only to such responses.
  static bool allows_trailers_only(Effect effect) { return effect == Effect::kNone; }
  // Whether a stream may be reset with `code`, the error code of RST_STREAM.
  static bool allows_reset(std::uint32_t code, Effect effect);

  // False: a GOAWAY excludes this new stream, so its call must not begin.
  bool admit(std::int32_t stream);
  // Admits no more streams. Returns the id of the last admitted stream, for the GOAWAY frame.
  std::int32_t close();
  bool is_closed() const { return is_closed_; }
  bool allows_goaway(std::int32_t last_stream) const { return last_stream >= last_admitted_; }

 private:
  std::int32_t last_admitted_ = 0;
  bool is_closed_ = false;
};

}  // namespace vesper::net
