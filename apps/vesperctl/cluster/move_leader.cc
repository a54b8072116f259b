#include <fmt/format.h>

#include "apps/vesperctl/client/cluster_client.h"
#include "apps/vesperctl/commands.h"
#include "apps/vesperctl/keys/request.h"

namespace vesper::ctl {

namespace {

int report(const Reply& reply, const std::string& asked, const MoveLeaderOptions& options) {
  if (reply.delivery == Delivery::kBroken) {
    return fail(asked + " received the request but did not answer: check with vesperctl status");
  }
  if (reply.delivery == Delivery::kNotSent) {
    return unreachable(
        fmt::format("no node could be reached at {} within {} ms", asked, options.timeout.count()));
  }
  if (reply.is_success && options.json) {
    say(reply.body);
    return kSuccess;
  }
  if (reply.is_success) {
    fmt::print("leader: n{} {}\n", text_of(reply.body, "leader"),
               text_of(reply.body, "leader_address"));
    return kSuccess;
  }
  const std::string error = refusal_in(reply);
  if (!error.empty()) return fail(asked + ": " + error);
  if (reply.outcome == "unknown")
    return fail(asked + " does not know whether another node leads now: see vesperctl status");
  return fail(fmt::format("no leader was found within {} ms", options.timeout.count()));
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
    const Reply reply = client.send_for_leader("POST", "/move-leader", body);
    if (!may_try_again(reply) || !client.go_on_after(reply)) {
      return report(reply, client.asked(), options);
    }
  }
}

}  // namespace vesper::ctl
