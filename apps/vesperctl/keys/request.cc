#include "apps/vesperctl/keys/request.h"

#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <cstdio>

#include "apps/vesperctl/client/api.h"
#include "apps/vesperctl/client/cluster_client.h"
#include "apps/vesperctl/cluster/status.h"
#include "apps/vesperctl/commands.h"
#include "apps/vesperctl/keys/standard_input.h"
#include "core/node/api/advice.h"

namespace vesper::ctl {

namespace {

// Whether a retry is useful and safe.
bool may_try_again(const Reply& reply, bool may_repeat) {
  if (reply.delivery == Delivery::kNotSent) return true;
  // A put that was sent and not answered may have taken effect: repeating it could overwrite a
  // later one.
  if (reply.delivery == Delivery::kBroken) return may_repeat;
  if (reply.is_success) return false;
  // So may a put whose outcome is unknown, whatever else the reply says.
  const bool is_harmless = may_repeat || reply.outcome == "rejected";
  if (reply.redirect && reply.status == 200) return is_harmless;
  const bool is_failed_try = reply.outcome == "rejected" || reply.outcome == "unknown";
  // A full disk may get free space, and a leader with a full disk hands over to another node.
  const bool may_change = reply.status == 200 || reply.status == 503 || reply.status == 507;
  return is_harmless && is_failed_try && may_change;
}

// The server supports only the documented API.
bool has_no_sessions(const Reply& reply) {
  return reply.delivery == Delivery::kAnswered &&
         (reply.status == 404 || reply.status == 405 || reply.status == 501);
}

std::string one_line(std::string body) {
  std::replace(body.begin(), body.end(), '\n', ' ');
  while (!body.empty() && body.back() == ' ') body.pop_back();
  return body;
}

class Requester {
 public:
  explicit Requester(const RequestOptions& options)
      : options_(options), client_(options.address, options.timeout) {}

  int run();

 private:
  Reply ask(const std::function<Reply()>& attempt);
  Reply attempt_put();
  int report(const Reply& reply) const;
  int report_silence(const Reply& reply) const;
  void explain_forming() const;

  const RequestOptions& options_;
  ClusterClient client_;
  // A put was sent, and its outcome is unknown.
  bool may_have_effect_ = false;
  // Whether sending the last request twice has the same effect as once.
  bool may_repeat_ = true;
  // The header Idempotency-Key of the put. Empty: the server has no sessions.
  std::optional<std::string> session_;
  std::optional<Reply> last_answer_;
};

// Repeats `attempt` until the answer is final, or until the timeout.
Reply Requester::ask(const std::function<Reply()>& attempt) {
  while (true) {
    Reply reply = attempt();
    if (reply.delivery == Delivery::kAnswered) last_answer_ = reply;
    if (!may_try_again(reply, may_repeat_) || !client_.go_on_after(reply)) return reply;
  }
}

// A follower forwards a put without a session. So that way is closed once a put in a session may
// have taken effect.
Reply Requester::attempt_put() {
  const bool is_forwarded = client_.is_at_follower() && !may_have_effect_;
  if (!is_forwarded && !session_) {
    may_repeat_ = true;
    const Reply registered = client_.send("POST", "/session", {});
    const auto client = registered.is_success ? client_of(registered.body) : std::nullopt;
    if (!client && !has_no_sessions(registered)) return registered;
    session_ = client ? *client + "/1" : "";
  }
  may_repeat_ = !is_forwarded && !session_->empty();
  const std::string& value = *options_.value;
  Reply reply =
      is_forwarded
          ? as_reply_to_put(
                client_.send("POST", kForwardedPutPath, forwarded_put_body(options_.key, value)))
          : client_.send("PUT", "/request", put_body(options_.key, json_string(value)), *session_);
  may_have_effect_ |= reply.delivery == Delivery::kBroken || reply.outcome == "unknown";
  return reply;
}

int Requester::run() {
  if (options_.value) return report(ask([this] { return attempt_put(); }));
  return report(ask([this] {
    const bool at_follower = options_.at_follower || client_.is_at_follower();
    return client_.send("GET", at_follower ? "/request?read=follower" : "/request",
                        get_body(options_.key));
  }));
}

int Requester::report(const Reply& reply) const {
  if (reply.delivery != Delivery::kAnswered) return report_silence(reply);
  fmt::print("{}\n", one_line(reply.body));
  if (reply.is_success) return kSuccess;
  if (may_have_effect_) {
    fmt::print(stderr, "vesperctl: the put was not committed in time and may still take effect\n");
  } else if (!options_.value && reply.status == 200 && reply.outcome.empty() && !reply.redirect) {
    // Scripts keep their quiet standard error.
    if (::isatty(STDOUT_FILENO) != 0) fail("the key does not exist");
  } else if (!reply.outcome.empty() && !reply.is_denied()) {
    fmt::print(stderr, "vesperctl: no leader answered within {} ms; the request has no effect\n",
               options_.timeout.count());
    if (!reply.redirect) explain_forming();
  }
  return kFail;
}

void Requester::explain_forming() const {
  const NodeStatus asked = ask_status(options_.address, time_left_of(options_.timeout));
  if (asked.awaits_init) {
    fail("the node waits " + node::waits_for_init(options_.address));
  } else if (asked.phase == "forming") {
    fail("the cluster has not bootstrapped yet, which needs all its nodes. vesperctl doctor " +
         options_.address + " names the missing ones");
  }
}

// The last node that was asked did not answer.
int Requester::report_silence(const Reply& reply) const {
  const bool is_reached = reply.delivery == Delivery::kBroken;
  if (may_have_effect_) {
    fmt::print(R"({{"code":"fail"}})"
               "\n");
    return fail(fmt::format(
        "{} {}: the put may or may not have taken effect", client_.asked(),
        is_reached ? "received the request but did not answer" : "could not be reached again"));
  }
  if (last_answer_) {
    // An earlier answer of another node, e.g. a redirect, but not the leader's.
    fmt::print("{}\n", one_line(last_answer_->body));
    return fail(fmt::format("{} {} within {} ms; the request has no effect", client_.asked(),
                            is_reached ? "did not answer" : "could not be reached",
                            options_.timeout.count()));
  }
  const auto ms = options_.timeout.count();
  if (is_reached)
    return unreachable(fmt::format("{} did not answer within {} ms", client_.asked(), ms));
  return unreachable(
      fmt::format("no node could be reached at {} within {} ms", options_.address, ms));
}

}  // namespace

int run_request(const RequestOptions& options) {
  RequestOptions request = options;
  if (request.reads_value) {
    Result<std::string> value = read_value_from_input();
    if (!value.ok()) {
      fail(value.error().message);
      return kBadUsage;
    }
    request.value = std::move(value.value());
    restart_timeout();
  }
  return Requester(request).run();
}

}  // namespace vesper::ctl
