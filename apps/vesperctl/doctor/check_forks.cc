// Findings about forks of the history (core/node/old_copies/fork_alarm.h), and about other alarms
// that stop writes. After a fork, either way on loses the writes of one side, so each remedy first
// saves that side.
#include <fmt/format.h>

#include "apps/vesperctl/backup/ancestry.h"
#include "apps/vesperctl/doctor/examination.h"
#include "core/base/shell_word.h"
#include "core/base/text.h"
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

// The leader's status is the newest, but forks and alarms stay known without a leader.
const NodeStatus* Examination::newest_status() const {
  if (leader_ != nullptr) return &leader_->now;
  const NodeStatus* newest = nullptr;
  for (const Patient& each : patients_) {
    if (each.now.is_reachable && (newest == nullptr || each.now.applied > newest->applied))
      newest = &each.now;
  }
  return newest;
}

bool Examination::has_stopped_at_fork(const Patient& node) const {
  const NodeStatus* const status = newest_status();
  return status != nullptr && !node.now.is_reachable &&
         std::ranges::count(status->forks, node.member.id, &kv::Fork::member) > 0;
}

// Null: the cluster has a leader, or no member has met another history.
const Patient* Examination::witness_of_fork_without_quorum() const {
  if (leader_ != nullptr || has_hidden_leader()) return nullptr;
  const auto found = std::ranges::find_if(
      patients_, [](const Patient& each) { return each.now.has_fork_without_quorum; });
  return found == patients_.end() ? nullptr : &*found;
}

void Examination::report_fork_without_quorum(const Patient& witness) {
  Steps remedy(
      "Keep all data directories: each side may have the only copy of acknowledged writes, and the "
      "sides cannot be merged. Check the members' volumes, because some are old copies.");
  if (count([](auto& each) { return each.is_voter() && !each.now.is_reachable; }) > 0) {
    remedy.then(
        "Start the members that are down, and run the doctor again. Once one side has a quorum, "
        "the other side stops with its data intact, and the doctor says where the histories part.");
  }
  remedy.then(
      "If no side gets a quorum, stop all nodes, and name all their directories in this command. "
      "It lists each side's writes, and prints the command that keeps that side:",
      fmt::format("vesperctl recover-with-data-loss DIR... --into NEWDIR --nodes {}",
                  voter_count()));
  add(fmt::format("The history has forked, and neither side has a quorum: {} refuses its vote to a "
                  "member with another history, which its log names. Reads and writes fail.",
                  witness.name()),
      remedy);
}

void Examination::check_manual_alarms() {
  const NodeStatus* const status = newest_status();
  if (status == nullptr) return;
  Steps remedy("Find out why the alarm was raised. An audit log (--audit-log) shows by whom.");
  // `etcdctl alarm disarm` ends all alarms, including the alarm of a fork.
  if (status->forks.empty()) {
    remedy.then("Then let clients write again:", fmt::format("etcdctl --endpoints {} alarm disarm",
                                                             shell_word(address_for_leader())));
  } else {
    remedy.then("Disarm no alarm before you have chosen between the two histories.");
  }
  for (const std::string& kind : status->manual_alarms) {
    add(fmt::format("The alarm {} was raised by hand, so the cluster refuses {}.",
                    escape_unprintable(kind),
                    kind == "NOSPACE" ? "writes that put a key or grant a lease" : "all writes"),
        remedy);
  }
}

void Examination::check_forks() {
  const NodeStatus* const status = newest_status();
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
