#include "net/grpc/retry_guard.h"

#include <nghttp2/nghttp2.h>

#include <algorithm>
#include <array>

#include "net/grpc/call_head.h"

namespace vesper::net {

namespace {

// etcd's Go client (clientv3) retries these writes after any UNAVAILABLE, as if they were reads.
// Other clients need that code to fail over to another member.
constexpr std::array<std::string_view, 4> kRetriedWrites{
    "/etcdserverpb.Maintenance/Alarm", "/etcdserverpb.Lease/LeaseGrant",
    "/etcdserverpb.Lease/LeaseRevoke", "/etcdserverpb.Maintenance/MoveLeader"};

}  // namespace

service::RpcError RetryGuard::status_for(const service::RpcError& error, Effect effect,
                                         const CallHead& head) {
  return service::without_retry_signal(
      error, effect, head.is_of_go_client && std::ranges::count(kRetriedWrites, head.method) > 0);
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
