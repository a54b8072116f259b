// How a call ends. The codes are gRPC's and the texts are etcd's, because clients compare both.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

namespace vesper::service {

enum class Code : std::uint8_t {
  kOk = 0,
  kCancelled = 1,
  kUnknown = 2,
  kInvalidArgument = 3,
  kDeadlineExceeded = 4,
  kNotFound = 5,
  kPermissionDenied = 7,
  kResourceExhausted = 8,
  kFailedPrecondition = 9,
  kOutOfRange = 11,
  kUnimplemented = 12,
  kInternal = 13,
  kUnavailable = 14,
  kDataLoss = 15,
  kUnauthenticated = 16,
};

struct RpcError {
  Code code = Code::kInternal;
  std::string message;
  bool operator==(const RpcError&) const = default;
};

// Whether a call has changed the cluster's state, or may still do so.
enum class Effect : std::uint8_t { kNone, kPossible };

struct Ending {
  std::optional<RpcError> error;
  Effect effect = Effect::kNone;
};

inline RpcError too_many_requests() {
  return {Code::kResourceExhausted, "etcdserver: too many requests"};
}
inline RpcError timed_out() {
  return {Code::kUnavailable, "etcdserver: request timed out"};
}
inline RpcError deadline_exceeded() {
  return {Code::kDeadlineExceeded, "context deadline exceeded"};
}
inline RpcError server_stopped() {
  return {Code::kUnavailable, "etcdserver: server stopped"};
}
inline RpcError no_leader() {
  return {Code::kUnavailable, "etcdserver: no leader"};
}
// etcd's Go client takes this text to mean that the call was never sent, and repeats even a write.
inline RpcError try_elsewhere() {
  return {Code::kUnavailable, "there is no connection available"};
}
inline RpcError wrong_password() {
  return {Code::kInvalidArgument, "etcdserver: authentication failed, invalid user ID or password"};
}
// After this error, a client that has a password continues without logging in.
inline RpcError not_enabled() {
  return {Code::kFailedPrecondition, "etcdserver: authentication is not enabled"};
}

// Adapts an error for a client library that retries by itself. If the call may take effect, the
// result never causes a retry. `is_retried_like_read`: the library retries this method after any
// UNAVAILABLE.
RpcError without_retry_signal(const RpcError& error, Effect effect, bool is_retried_like_read);

}  // namespace vesper::service
