#include "net/api/health.h"

#include <fmt/core.h>

#include "core/service/health.h"

namespace vesper::net::api {

namespace {

// By Check. Only /health has the first.
constexpr std::string_view kCheckNames[] = {"", "data_corruption", "serializable_read",
                                            "linearizable_read", "non_learner"};

// Without `value`, any value counts.
bool has_parameter(std::string_view target, std::string_view name,
                   std::optional<std::string_view> value = {}) {
  for (target.remove_prefix(path_of(target).size()); !target.empty();) {
    const std::string_view pair = target.substr(1, target.find('&', 1) - 1);
    target.remove_prefix(1 + pair.size());
    if (value ? pair == fmt::format("{}={}", name, *value) : pair.substr(0, pair.find('=')) == name)
      return true;
  }
  return false;
}

}  // namespace

HttpReply text_reply(int status, std::string text) {
  return {.status = status, .body = std::move(text), .content_type = "text/plain; charset=utf-8"};
}

// A probe that restarts the node depends neither on other nodes nor on alarms.
std::optional<CheckHealth> CheckHealth::parse(std::string_view target) {
  const std::string_view path = path_of(target);
  CheckHealth probe;
  if (path == "/health") {
    probe.is_json_ = true;
    if (has_parameter(target, "serializable", "true")) return probe;
    probe.checks_[kNoSpace] = !has_parameter(target, "exclude", "NOSPACE");
    probe.checks_[kCorruption] = !has_parameter(target, "exclude", "CORRUPT");
    probe.checks_[kLinearizableRead] = true;
    return probe;
  }
  const std::string_view root = path.substr(0, path.find('/', 1));
  if (root != "/livez" && root != "/readyz") return std::nullopt;
  probe.is_verbose_ = has_parameter(target, "verbose");
  for (std::size_t check = kCorruption; check < kChecks; ++check) {
    if (root == "/livez" && check != kLocalRead) continue;
    probe.checks_[check] = path == root ? !has_parameter(target, "exclude", kCheckNames[check])
                                        : path.substr(root.size() + 1) == kCheckNames[check];
  }
  if (path != root) return probe.checks_.any() ? std::optional(probe) : std::nullopt;
  if (has_parameter(target, "serializable", "true")) probe.checks_[kLinearizableRead] = false;
  return probe;
}

// The thread that answers has the store in its memory, so each reply shows that a local read works.
HttpReply CheckHealth::reply(const service::Replica& node,
                             const std::optional<service::RpcError>& read_error) const {
  std::array<std::string, kChecks> failures;
  for (const kv::Alarm& each : service::alarms_of(node)) {
    failures[each.kind == kv::AlarmKind::kNoSpace ? kNoSpace : kCorruption] =
        fmt::format("{} {}", is_json_ ? "ALARM" : "alarm activated:", kv::describe(each.kind));
  }
  if (read_error) {
    failures[kLinearizableRead] =
        read_error == too_many_requests() ? "RANGE ERROR:" + read_error->message : "RAFT NO LEADER";
  }
  if (!node.view().is_voter) failures[kVoter] = "not supported for learner";

  std::string lines;
  bool has_failed = false;
  for (std::size_t check = 0; check < kChecks; ++check) {
    if (!checks_[check]) continue;
    const std::string& why = failures[check];
    has_failed |= !why.empty();
    if (is_json_ && has_failed) return {503, R"({"health":"false","reason":")" + why + "\"}"};
    lines += why.empty() ? fmt::format("[+]{} ok\n", kCheckNames[check])
                         : fmt::format("[-]{} failed: {}\n", kCheckNames[check], why);
  }
  if (is_json_) return {200, R"({"health":"true","reason":""})"};
  return has_failed ? text_reply(503, lines) : text_reply(200, (is_verbose_ ? lines : "") + "ok\n");
}

}  // namespace vesper::net::api
