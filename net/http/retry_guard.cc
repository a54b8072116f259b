#include "net/http/retry_guard.h"

#include <nghttp2/nghttp2.h>

#include <algorithm>
#include <array>

#include "net/http/grpc.h"

namespace vesper::net {

namespace {

// clientv3 repeats any call after these texts (retry_interceptor.go and retry.go).
constexpr std::array<std::string_view, 6> kRetriedTexts{"etcdserver: invalid auth token",
                                                        "etcdserver: user name is empty",
                                                        "etcdserver: revision of auth store is old",
                                                        "etcdserver: rpc not supported for learner",
                                                        "there is no address available",
                                                        "there is no connection available"};
// It repeats these writes after any UNAVAILABLE, as if they were reads.
constexpr std::array<std::string_view, 3> kRetriedWrites{"/etcdserverpb.Lease/LeaseGrant",
                                                         "/etcdserverpb.Lease/LeaseRevoke",
                                                         "/etcdserverpb.Maintenance/MoveLeader"};

}  // namespace

GrpcError RetryGuard::status_for(const GrpcError& error, Effect effect, std::string_view method) {
  if (effect == Effect::kNone) return error;
  // Even after the deadline: the client's timer may be late, or the deadline may be a proxy's.
  const bool is_retried = error.code == GrpcCode::kCancelled ||
                          error.code == GrpcCode::kDeadlineExceeded ||
                          std::ranges::count(kRetriedTexts, error.message) > 0;
  GrpcError status = is_retried ? timed_out() : error;
  if (status.code == GrpcCode::kUnavailable && std::ranges::count(kRetriedWrites, method) > 0) {
    status.code = GrpcCode::kUnknown;  // clientv3 still knows the error by its text
  }
  return status;
}

bool RetryGuard::allows_reset(std::uint32_t code, Effect effect) {
  return effect == Effect::kNone || (code != NGHTTP2_REFUSED_STREAM && code != NGHTTP2_CANCEL);
}

bool RetryGuard::admit(std::int32_t stream) {
  if (!is_closed_) last_admitted_ = stream;
  return !is_closed_;
}

std::int32_t RetryGuard::close() {
  is_closed_ = true;
  return last_admitted_;
}

}  // namespace vesper::net
