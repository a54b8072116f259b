// etcd's errors. Its clients compare both the code and the text.
#pragma once

#include "core/node/requests.h"
#include "net/http/grpc.h"

namespace vesper::net::etcd {

GrpcError error_of(kv::Failure failure);
GrpcError why_not(const node::Answer& answer, bool has_leader);
GrpcError no_leader();
using net::timed_out;
GrpcError wrong_password();
// A client that has a password goes on without it after this error.
GrpcError not_enabled();
HttpReply json_error(const GrpcError& error);
// Of a write with this answer.
Effect effect_of(const node::Answer& answer);

// Whether a linearizable read has reached the store, even if the rules have denied it there.
inline bool is_read(const node::Answer& answer) {
  return std::holds_alternative<node::Got>(answer) ||
         std::holds_alternative<node::Called>(answer) ||
         std::holds_alternative<node::Failed>(answer);
}

}  // namespace vesper::net::etcd
