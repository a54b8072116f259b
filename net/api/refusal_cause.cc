#include "net/api/refusal_cause.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

#include "core/node/api/advice.h"
#include "core/service/answers.h"
#include "core/service/health.h"
#include "net/api/replies.h"
#include "net/runtime.h"

namespace vesper::net::api {

namespace {

constexpr const char* kAdviceOnFork =
    "Keep all data directories, and choose a side with the help of vesperctl doctor";

// Empty: there is no unsettled fork.
std::string fork_cause(const kv::StateMachine& machine) {
  std::vector<std::string> names;
  for (const kv::Fork& each : unsettled_forks(machine)) names.push_back(name_of(each.member));
  if (names.empty()) return {};
  return fmt::format(
      "the history has forked, so the alarm CORRUPT stops all writes: the cluster lacks entries of "
      "{}. {}",
      fmt::join(names, ", "), kAdviceOnFork);
}

std::string why_leaderless(const Runtime& runtime) {
  const node::NodeView& view = runtime.view();
  if (runtime.awaits_init())
    return "this node waits " + node::waits_for_init(runtime.addresses().client_line_of(view.id));
  if (view.phase == node::Phase::kForming) {
    return "this node has no data yet, and waits for other nodes to bootstrap a cluster, or to add "
           "the node to theirs. Its log and vesperctl doctor name those nodes";
  }
  if (view.leader || runtime.machine() == nullptr) return {};
  if (!runtime.has_fork_without_quorum()) return fork_cause(*runtime.machine());
  return fmt::format(
      "the history has forked, because members run on old copies of their directories, and neither "
      "side has a quorum. {}",
      kAdviceOnFork);
}

}  // namespace

std::vector<kv::Fork> unsettled_forks(const kv::StateMachine& machine) {
  std::vector<kv::Fork> forks;
  for (const auto& [member, fork] : machine.terms().forks()) {
    if (machine.store().alarms().raised().contains(kv::corrupt_alarm_of(member)))
      forks.push_back(fork);
  }
  return forks;
}

bool has_manual_alarm(const kv::StateMachine& machine, kv::AlarmKind kind) {
  const auto raised = std::ranges::count(machine.store().alarms().raised(), kind, &kv::Alarm::kind);
  return raised > (kind == kv::AlarmKind::kCorrupt ? std::ssize(unsettled_forks(machine)) : 0);
}

std::string cause_of_refusal(const service::RpcError& error, const Runtime& runtime) {
  if (error == service::no_leader() || error == service::timed_out() ||
      error == service::try_elsewhere() || error == service::deadline_exceeded())
    return why_leaderless(runtime);
  const kv::StateMachine* const machine = runtime.machine();
  if (machine == nullptr) return {};
  if (error == service::error_of(kv::Failure::kCorrupt)) {
    if (!unsettled_forks(*machine).empty()) return fork_cause(*machine);
    if (!has_manual_alarm(*machine, kv::AlarmKind::kCorrupt)) return {};
    return "the alarm CORRUPT stops all writes. It was raised by hand, and lasts until etcdctl "
           "alarm disarm";
  }
  if (error != service::error_of(kv::Failure::kNoSpace)) return {};
  if (has_manual_alarm(*machine, kv::AlarmKind::kNoSpace)) {
    return "the alarm NOSPACE stops all puts. It was raised by hand, and lasts until etcdctl alarm "
           "disarm";
  }
  if (runtime.view().disk_full) return kDiskIsFull;
  // A write to a full disk gets the same error as one to a full store.
  const service::StoreSizes sizes = service::store_sizes(runtime);
  if (sizes.keys + 2 * runtime.config().store.request_limits().bytes >= sizes.keys_max) return {};
  return "the leader's store or a member's disk is full: ask vesperctl doctor";
}

}  // namespace vesper::net::api
