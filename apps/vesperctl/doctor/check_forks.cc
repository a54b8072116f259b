// Findings about a member that has stopped because it has entries that the cluster's history lacks
// (core/node/old_copies/fork_alarm.h). Either way on loses the writes of one side, so each
// remedy first saves that side.
#include <fmt/format.h>

#include "apps/vesperctl/backup/ancestry.h"
#include "apps/vesperctl/doctor/examination.h"
#include "core/base/shell_word.h"
#include "core/node/log/divergence_note.h"

namespace vesper::ctl {

Steps how_to_settle_fork(const ForkPlaces& at) {
  return Steps()
      .run(fmt::format("vesperctl backup {} FILE", at.cluster),
           "This saves the running cluster's writes. The two sides cannot be merged, so then take "
           "only one "
           "of the three ways below. Do not empty or overwrite the stopped member's data directory "
           "meanwhile.")
      .then(fmt::format(
          "Check the other members' volumes, which are probably old copies. If their newest "
          "directories still exist, you can give up the running cluster's writes, and return to "
          "those directories. To do so, stop all nodes, move the old copies to a safe place, put "
          "the "
          "newest directories back, delete the file `{}` in the stopped member's directory, and "
          "start all nodes.",
          node::kDivergenceNote))
      .then(
          "Or keep the running cluster's side, which gives up the stopped member's writes. Move "
          "that member's data directory to a safe place, and start its node on an empty one with "
          "--auto-replace. When the node votes again, let clients write:",
          fmt::format("etcdctl --endpoints {} alarm disarm", at.cluster))
      .then(
          "Or keep the stopped member's side, which gives up the running cluster's writes. Stop "
          "all "
          "nodes, keep their directories, and make a new cluster:",
          fmt::format("vesperctl recover-with-data-loss {} --into NEWDIR --nodes {}", at.directory,
                      at.nodes),
          "In that command, also name the directory of each other member that has stopped "
          "likewise, "
          "or that has been down since the old copies started. Name no directory of the running "
          "cluster.")
      .then(
          "To copy keys from the side that you give up, recover or restore that side as a second "
          "cluster at other addresses.");
}

// The leader's status is the newest, but the forks stay known without a leader.
const NodeStatus* Examination::status_with_forks() const {
  if (leader_ != nullptr) return &leader_->now;
  const NodeStatus* newest = nullptr;
  for (const Patient& each : patients_) {
    if (each.now.is_reachable && (newest == nullptr || each.now.applied > newest->applied))
      newest = &each.now;
  }
  return newest;
}

bool Examination::has_stopped_at_fork(const Patient& node) const {
  const NodeStatus* const status = status_with_forks();
  return status != nullptr && !node.now.is_reachable &&
         std::ranges::count(status->forks, node.member.id, &kv::Fork::member) > 0;
}

void Examination::check_forks() {
  const NodeStatus* const status = status_with_forks();
  if (status == nullptr) return;
  const std::string address = shell_word(address_for_leader());
  for (const kv::Fork& fork : status->forks) {
    const std::string name = name_of(fork.member);
    const std::string parting =
        fork.common.index == Index()
            ? "The entry at which the two histories part is unknown."
            : fmt::format("Both sides have the entries up to {}{}.", fork.common.index.value(),
                          fork.common.revision == 0
                              ? ""
                              : fmt::format(" (revision {})", fork.common.revision));
    const std::string problem = fmt::format(
        "{0} has stopped because its history differs from the cluster's, and a CORRUPT alarm "
        "refuses all writes. {1} After that, the data directory of {0} has its own {2}, and the "
        "running cluster its own {3}. Clients may have seen writes of both sides succeed.",
        name, parting, describe_entries_after(fork.common, fork.last, 0),
        describe_entries_after(fork.common, Index(status->applied), status->revision));
    const bool is_member = count([&](auto& each) { return each.member.id == fork.member; }) > 0;
    if (is_member) {
      add(problem, how_to_settle_fork({address, "DIR", std::to_string(voter_count())}));
      continue;
    }
    add(problem,
        Steps()
            .run(
                "vesperctl doctor DIR",
                fmt::format(
                    "{} is no longer a member. Keep its old data directory DIR, which has the only "
                    "copy of its side. This command shows what that directory has.",
                    name))
            .then("To go on without those writes:",
                  fmt::format("etcdctl --endpoints {} alarm disarm", address)));
  }
}

}  // namespace vesper::ctl
