#include "net/api/monitor/health.h"

#include <fmt/format.h>

#include "core/node/api/advice.h"
#include "core/service/answers.h"
#include "core/service/health.h"
#include "net/http/query.h"
#include "net/json/json.h"

namespace vesper::net::api {

namespace {

// Indexed by the enum Check. kNoSpace needs no name, because only /health runs that check, and the
// reply of /health does not name its checks.
constexpr std::string_view kCheckNames[] = {"", "data_corruption", "serializable_read",
                                            "linearizable_read", "non_learner"};

std::string read_failure(const service::RpcError& error) {
  return error == too_many_requests() ? "RANGE ERROR:" + error.message : "RAFT NO LEADER";
}

HttpReply unhealthy_json(const std::string& why) {
  return {503, JsonBody().add("health", "false").add("reason", why).finish()};
}

}  // namespace

HttpReply text_reply(int status, std::string text) {
  return {.status = status, .body = std::move(text), .content_type = "text/plain; charset=utf-8"};
}

// A failed liveness probe (/livez, /health?serializable=true) gets the node restarted. A restart
// cannot repair another node or clear an alarm, so liveness probes depend neither on other nodes
// nor on alarms.
std::optional<CheckHealth> CheckHealth::parse(std::string_view target) {
  const std::string_view path = path_of(target);
  CheckHealth probe{.is_json = path == "/health"};
  if (probe.is_json) {
    if (has_parameter(target, "serializable", "true")) return probe;
    probe.checks[kNoSpace] = !has_parameter(target, "exclude", "NOSPACE");
    probe.checks[kCorruption] = !has_parameter(target, "exclude", "CORRUPT");
    probe.checks[kLinearizableRead] = true;
    return probe;
  }
  const std::string_view root = path.substr(0, path.find('/', 1));
  if (root != "/livez" && root != "/readyz") return std::nullopt;
  probe.is_readiness = root == "/readyz";
  probe.is_verbose = has_parameter(target, "verbose");
  for (std::size_t check = kCorruption; check < kChecks; ++check) {
    if (root == "/livez" && check != kLocalRead) continue;
    probe.checks[check] = path == root ? !has_parameter(target, "exclude", kCheckNames[check])
                                       : path.substr(root.size() + 1) == kCheckNames[check];
  }
  if (path != root) return probe.checks.any() ? std::optional(probe) : std::nullopt;
  if (has_parameter(target, "serializable", "true")) probe.checks[kLinearizableRead] = false;
  return probe;
}

// The check kLocalRead needs no actual read: this code runs on the thread that owns the in-memory
// store, so any reply shows that the node is alive.
HttpReply CheckHealth::reply(const service::Replica& node,
                             const std::optional<service::RpcError>& read_error,
                             const Causes& causes) const {
  std::array<std::string, kChecks> failures;
  for (const kv::Alarm& each : service::alarms_of(node)) {
    failures[each.kind == kv::AlarmKind::kNoSpace ? kNoSpace : kCorruption] =
        fmt::format("{} {}", is_json ? "ALARM" : "alarm activated:", kv::describe(each.kind));
  }
  if (node.is_stranded()) failures[kCorruption] += ": the files of its data directory are gone";
  if (!causes.corruption.empty()) failures[kCorruption] += ": " + causes.corruption;
  if (read_error) {
    failures[kLinearizableRead] = read_failure(*read_error);
    if (!causes.no_leader.empty()) failures[kLinearizableRead] += ": " + causes.no_leader;
  }
  if (const auto ailment = node.view().ailment) failures[kLinearizableRead] = describe(*ailment);
  if (is_readiness && node.store() != nullptr && !node.view().is_current) {
    failures[kLocalRead] = node.view().is_migrating
                               ? std::string("the member ") + vesper::node::kWaitsForMigration
                               : "the member has not caught up since its restart";
  }
  if (!node.view().is_voter) {
    const bool is_forming = node.store() == nullptr && !causes.no_leader.empty();
    failures[kVoter] = is_forming ? causes.no_leader : "not supported for learner";
  }

  std::string lines;
  bool has_failed = false;
  for (std::size_t check = 0; check < kChecks; ++check) {
    if (!checks[check]) continue;
    const std::string& why = failures[check];
    has_failed |= !why.empty();
    if (is_json && has_failed) return unhealthy_json(why);
    lines += why.empty() ? fmt::format("[+]{} ok\n", kCheckNames[check])
                         : fmt::format("[-]{} failed: {}\n", kCheckNames[check], why);
  }
  if (has_failed) return text_reply(503, lines);
  return is_verbose ? text(200, lines + "ok") : healthy();
}

HttpReply CheckHealth::reply(const node::Answer& answer, const AddressBook& /*addresses*/) const {
  if (service::is_read(answer)) return healthy();
  const std::string why = read_failure(service::why_not(answer, false));
  return is_json ? unhealthy_json(why) : text(503, why);
}

HttpReply CheckHealth::healthy() const {
  return is_json ? HttpReply{200, R"({"health":"true","reason":""})"} : text(200, "ok");
}

}  // namespace vesper::net::api
