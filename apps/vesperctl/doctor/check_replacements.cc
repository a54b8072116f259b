// Findings about members that `vesperd --auto-replace` replaces, or waits to replace.
#include <fmt/format.h>

#include "apps/vesperctl/doctor/examination.h"

namespace vesper::ctl {

// Returns why the replacement of `lost` has to wait, or "" if no member reports a reason. The
// leader's reason is preferred, because a follower can only report that it is not the leader.
std::string Examination::why_replacement_waits(const Patient& lost) const {
  std::string why;
  for (const Patient& each : patients_) {
    const auto found = each.now.waiting_replacements.find(lost.member.id.value());
    if (found != each.now.waiting_replacements.end() && (why.empty() || &each == leader_))
      why = found->second;
  }
  return why;
}

bool Examination::report_replacement(const Patient& node) {
  const std::string why = node.now.is_reachable ? "" : why_replacement_waits(node);
  if (!why.empty()) {
    add(fmt::format(
            "The node of {} has an empty data directory, and waits to replace that member: {}.",
            node.name(), why),
        std::string("If its volume is merely not mounted, mount the volume: the node then starts "
                    "on it. ") +
            (leader_ != nullptr || has_hidden_leader()
                 ? "Otherwise leave the node running: it asks again by itself. Check that its data "
                   "directory is on a persistent volume."
                 : "Without a quorum, no member can be replaced."));
    return true;
  }
  const auto other = std::ranges::find_if(
      patients_, [&](const Patient& each) { return each.shares_address_with(node); });
  if (other == patients_.end()) return false;
  if (node.member.id < other->member.id) return !node.now.is_reachable;

  const std::string problem =
      fmt::format("{} is replacing {} automatically", node.name(), other->name());
  if (other->now.is_reachable) {
    add(fmt::format("{}, but {} is back with its data.", problem, other->name()),
        fmt::format("Wait: the leader removes {} by itself.", node.name()));
  } else if (node.now.is_reachable) {
    add(problem + ", and does not vote yet.",
        "Wait: the node votes as soon as it has caught up with a leader. If it makes no progress, "
        "read its log.");
    check_disk(node);
  } else {
    Steps remedy("Start that node with its usual command.");
    if (can_commit()) {
      remedy.add(Step{"If its machine is gone for good:",
                      {fmt::format("vesperctl member remove {} {}", address_for_leader(),
                                   node.member.id.value()),
                       replace_command(std::to_string(other->member.id.value()))}});
    }
    add(fmt::format("{}, but does not answer at {}. Other replacements wait for this one.", problem,
                    node.member.address),
        remedy);
  }
  return true;
}

// Disks do not fail on most machines within hours, but a rollout can give each a wrong path. The
// alert VesperMajorityReplaced has the same rule.
void Examination::check_completed_replacements() {
  constexpr std::chrono::hours kRecent{6};
  const auto is_recent = [&](const Patient& each) {
    return each.is_voter() && each.now.substitute_age && *each.now.substitute_age < kRecent;
  };
  if (const std::size_t replaced = count(is_recent); 2 * replaced > voter_count()) {
    return add(
        fmt::format("{} of the {} voters have replaced a member within {} hours, because their "
                    "data directories were empty.",
                    replaced, voter_count(), kRecent.count()),
        Steps()
            .run(fmt::format("vesperctl backup {} FILE", address_),
                 "The directories that are in use now have the newest data, so save it first.")
            .then("Unless you have changed their machines or disks, check each node's --data-dir, "
                  "and that its volume is mounted there. If all paths are right, this finding ends "
                  "by itself.")
            .then("Correct one node at a time: stop it, correct its path or mount, and start it. "
                  "If it exits with status 3, follow its log. Go on with the next node only when "
                  "this one votes."));
  }
  std::uint64_t most = 0;
  for (const Patient& each : patients_) most = std::max(most, each.now.completed_replacements);
  if (most == 0) return;
  notes_.push_back(
      fmt::format("Members that lost their data and were replaced automatically: {}. The nodes' "
                  "logs name them.",
                  most));
}

}  // namespace vesper::ctl
