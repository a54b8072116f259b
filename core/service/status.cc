#include "core/service/status.h"

#include <algorithm>
#include <array>
#include <string_view>

namespace vesper::service {

// etcd's Go client, clientv3, retries any call that fails with one of these messages
// (retry_interceptor.go and retry.go).
constexpr std::array<std::string_view, 6> kRetriedTexts{"etcdserver: invalid auth token",
                                                        "etcdserver: user name is empty",
                                                        "etcdserver: revision of auth store is old",
                                                        "etcdserver: rpc not supported for learner",
                                                        "there is no address available",
                                                        "there is no connection available"};

RpcError without_retry_signal(const RpcError& error, Effect effect, bool is_retried_like_read) {
  if (effect == Effect::kNone) return error;
  // kDeadlineExceeded can cause a retry too: the client's own timer may not have fired yet, or a
  // proxy may have set the deadline.
  const bool is_retried = error.code == Code::kCancelled || error.code == Code::kDeadlineExceeded ||
                          std::ranges::count(kRetriedTexts, error.message) > 0;
  RpcError status = is_retried ? timed_out() : error;
  // Only the code changes, so clientv3 still recognises the error by its message.
  if (status.code == Code::kUnavailable && is_retried_like_read) status.code = Code::kUnknown;
  return status;
}

}  // namespace vesper::service
