#include <fmt/format.h>

#include "apps/vesperctl/client/cluster_client.h"
#include "apps/vesperctl/commands.h"
#include "apps/vesperctl/keys/request.h"

namespace vesper::ctl {

// Raising the cluster version is idempotent, so a request with an unknown outcome is retried.
int run_raise_version(const RaiseVersionOptions& options) {
  ClusterClient client(options.address, options.timeout);
  while (true) {
    const Reply reply = client.send_for_leader("POST", "/raise-version", "{}");
    if (reply.is_success) {
      say(options.json ? reply.body : "cluster version: " + text_of(reply.body, "cluster_version"));
      return kSuccess;
    }
    if (reply.delivery == Delivery::kAnswered && reply.status != 200 && reply.status != 503) {
      return fail(fmt::format("{}: {}", client.asked(), refusal_in(reply)));
    }
    if (client.go_on_after(reply)) continue;
    fmt::print(stderr,
               "vesperctl: no leader confirmed the raise within {} ms (last asked: {}): check with "
               "vesperctl doctor\n",
               options.timeout.count(), client.asked());
    return reply.delivery == Delivery::kNotSent ? kUnreachable : kFail;
  }
}

}  // namespace vesper::ctl
