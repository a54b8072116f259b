#include <fmt/core.h>

#include "apps/vesperctl/cluster_client.h"
#include "apps/vesperctl/commands.h"
#include "apps/vesperctl/request.h"

namespace vesper::ctl {

namespace {

int report(const Reply& reply, const std::string& asked, const MoveLeaderOptions& options) {
  if (reply.delivery == Delivery::kBroken) {
    fmt::print(
        stderr,
        "vesperctl: {} received the request but did not answer: check with vesperctl status\n",
        asked);
    return kFail;
  }
  if (reply.delivery == Delivery::kNotSent) {
    fmt::print(stderr, "vesperctl: no node could be reached at {} within {} ms\n", asked,
               options.timeout.count());
    return kUnreachable;
  }
  if (reply.is_success) {
    fmt::print("leader: n{} {}\n", text_of(reply.body, "leader"),
               text_of(reply.body, "leader_address"));
    return kSuccess;
  }
  const std::string error = text_of(reply.body, "error");
  if (!error.empty()) {
    fmt::print(stderr, "vesperctl: {}: {}\n", asked, error);
  } else if (reply.outcome == "unknown") {
    fmt::print(stderr,
               "vesperctl: {} does not know whether another node leads now: see vesperctl status\n",
               asked);
  } else {
    fmt::print(stderr, "vesperctl: no leader was found within {} ms\n", options.timeout.count());
  }
  return kFail;
}

// Whether nothing was started, and a retry may find a leader.
bool may_try_again(const Reply& reply) {
  if (reply.delivery != Delivery::kAnswered) return reply.delivery == Delivery::kNotSent;
  return !reply.is_success && reply.outcome == "rejected" &&
         (reply.status == 200 || reply.status == 503);
}

}  // namespace

int run_move_leader(const MoveLeaderOptions& options) {
  const std::string body = options.to ? JsonObject().add("to", options.to).finish() : "{}";
  ClusterClient client(options.address, options.timeout);
  while (true) {
    const Reply reply = client.send("POST", "/move-leader", body);
    if (!may_try_again(reply) || !client.go_on_after(reply)) {
      return report(reply, client.asked(), options);
    }
  }
}

}  // namespace vesper::ctl
