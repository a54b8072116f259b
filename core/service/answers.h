// Translates the node's answer into an RPC error, and tells whether a write may have taken effect.
#pragma once

#include "core/node/api/requests.h"
#include "core/service/status.h"

namespace vesper::service {

RpcError error_of(kv::Failure failure);
RpcError why_not(const node::Answer& answer, bool has_leader);

using node::is_any_of;

// Whether a write with this answer may have taken effect.
inline Effect effect_of(const node::Answer& answer) {
  const bool is_refused = is_any_of<node::Failed, node::Rejected, node::Elsewhere, node::Overloaded,
                                    node::DiskFull, node::Impossible>(answer);
  return is_refused ? Effect::kNone : Effect::kPossible;
}

// Whether a linearizable read has reached the store, even if RBAC has denied the read there.
inline bool is_read(const node::Answer& answer) {
  return is_any_of<node::Got, node::Called, node::Failed>(answer);
}

}  // namespace vesper::service
