// Findings about the quorum, and about members that do not take part in replication.
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <cstdlib>
#include <set>

#include "apps/vesperctl/doctor/examination.h"
#include "core/node/api/advice.h"
#include "core/node/members/own_line.h"

namespace vesper::ctl {

namespace {

constexpr std::uint64_t kLongWaitMs = 2000;
constexpr const char* kCheckLinks =
    "Check that the nodes can reach each other's ports, and that they have the same ip list, and "
    "the same secret or authority. Their logs say why a connection is refused.";
constexpr const char* kStartNode = "systemctl start vesperd";
constexpr const char* kMayBeNewer =
    "Either cluster may have newer data, and their writes cannot be merged, so decide first which "
    "cluster to keep. A second cluster comes from a restore, from --force-new-cluster, or from "
    "nodes that have started on empty directories: check --data-dir and the mounts on all nodes, "
    "also on the majority. `vesperctl recover-with-data-loss` makes a kept data directory readable "
    "as a separate cluster.";
constexpr const char* kCheckFounders =
    "Check that all these nodes run and can reach each other's ports, that they have the same list "
    "and the same secret or authority, and that none has the data directory of an earlier cluster. "
    "Their logs name the cause.";

Steps how_to_ask_the_leader() {
  return Steps()
      .run("vesperctl doctor ADDRESS",
           "Before you act on other findings, run this on the leader's machine, with an address at "
           "which the leader listens.")
      .then("Check the firewall and the leader's advertised client URL.");
}

Steps how_to_evict_foreign_node(const Patient& node) {
  Steps steps(kMayBeNewer);
  if (node.has_foreign_leader) {
    steps.run(fmt::format("vesperctl backup {} FILE", node.now.address),
              "Clients may have written to that node.");
  } else {
    steps.then("Clients may have written to that node, so keep its data directory.");
  }
  return steps.then(fmt::format(
      "Stop that node, and start it with the options and the --data-dir of {}.", node.name()));
}

Steps how_to_regain_quorum(std::size_t voters, bool is_any_down) {
  constexpr const char* kBringBack =
      "Bring back the nodes that are named below. Nothing is lost then.";
  Steps steps = is_any_down ? Steps().run(kStartNode, kBringBack) : Steps(kBringBack);
  return steps
      .add(search_for_directories(
          "If a node lacks its data, look for its directory, which may be newer than all others:"))
      .then(
          "Only if their data is gone for good, stop all nodes, and make a new cluster from the "
          "remaining data directories. Writes that only the lost nodes had are then gone:",
          fmt::format("vesperctl recover-with-data-loss DIR... --into NEWDIR --nodes {}", voters));
}

// Returns the finding for a member that does not answer. `leader_at` leads to the leader from here,
// and is empty if the cluster cannot commit a membership change. `join_at` does so from the
// members' network. `replace` says how to replace the member, if that is possible.
Finding explain_silence(const Patient& node, const std::string& leader_at,
                        const std::string& join_at, const Steps& replace) {
  const NodeStatus& now = node.now;
  const auto id = node.member.id.value();
  if (node.is_foreign) {
    return {fmt::format("The node at {} belongs to another cluster.",
                        now.address.empty() ? node.member.address : now.address),
            how_to_evict_foreign_node(node).add(replace)};
  }
  if (node.removed_member) {
    return {fmt::format("The node at {} runs on an old data directory: that of n{}, which the "
                        "cluster has removed. So n{} is down.",
                        now.address, *node.removed_member, id),
            Steps("Stop that node, and keep its directory.")
                .add(search_for_directories(fmt::format(
                    "Check --data-dir and its volume, and find the newer directory of n{}:", id)))
                .then("Start the node on that directory.")
                .add(replace)};
  }
  if (now.is_searching) {
    return {
        fmt::format("The node of n{} has an empty data directory, and looks for its cluster.", id),
        how_to_end_search()};
  }
  if (!now.tls_problem.empty()) return tls_fails(now);
  if (now.is_overloaded) {
    return {fmt::format("n{} has too many connections, and refuses the doctor's.", id),
            kFewerConnections};
  }
  if (!node.member.has_joined() && !leader_at.empty()) {
    const char* const tls =
        leader_at.starts_with("https:") ? " --cacert FILE --cert FILE --key FILE" : "";
    return {fmt::format("n{} was added at {}, but has never started.", id, now.address),
            Steps()
                .run(fmt::format("vesperd {} --join {}{}", id, join_at, tls),
                     "Add an empty --data-dir and the other options of the members. If the members "
                     "use etcd's flags, "
                     "start the node with this peer URL and --initial-cluster-state existing "
                     "instead. If the node already runs, restart it in that way.")
                .then("Or remove the member:",
                      fmt::format("vesperctl member remove {} {}", leader_at, id))};
  }
  return {fmt::format("n{} does not answer at {}.", id,
                      now.address.empty() ? node.member.address : now.address),
          Steps()
              .run(kStartNode, "Start each such node on its machine.")
              .then("If the node runs, read its log, because it may wait for its volume. Check the "
                    "network, and whether the process hangs.")
              .then("If the node ends again, check its data directory:", "vesperctl doctor DIR")
              .add(replace)};
}

}  // namespace

Steps how_to_end_search() {
  return Steps("Read the node's log, which says what the node waits for.")
      .then("If its volume is merely not mounted, mount the volume: the node then starts on it.")
      .then(
          "Otherwise the node needs a quorum of the other members. A new cluster needs all its "
          "initial members, and then vesperctl init.");
}

// Whether the cluster can commit entries. If it cannot, the doctor must not advise changing the
// members or the cluster version.
bool Examination::can_commit() const {
  return leader_ != nullptr && (leader_->now.commit_wait_ms < kLongWaitMs ||
                                leader_->now.commit > leader_->before.commit);
}

std::size_t Examination::voter_count() const {
  return count([](auto& each) { return each.is_voter(); });
}

std::string Examination::replace_command(const std::string& id) const {
  return fmt::format("vesperctl member replace {} {} NEW_ADDRESS",
                     leader_ ? address_for_leader() : "ADDRESS", id);
}

// `id` may be the placeholder "ID", so that several members get the same remedy. `condition` begins
// the sentence.
Steps Examination::how_to_replace(const std::string& condition, const std::string& id) const {
  return Steps().then(condition +
                          " start the node on an empty data directory, and add --auto-replace to "
                          "its usual command. "
                          "To give the member's place to another address instead:",
                      replace_command(id));
}

std::string Examination::restore_command() const {
  return fmt::format("vesperctl restore FILE NEWDIR --nodes {}", voter_count());
}

void Examination::report_missing_data(const Patient& node) {
  Steps remedy(
      "Read the log of each such node. A node that is new needs links to the members, and their "
      "secret or authority.");
  remedy.then(
      "Stop any other, check that its volume is mounted, and start the node with its old "
      "--data-dir.");
  if (can_commit()) remedy.add(how_to_replace("If the node's data is lost,", "ID"));
  add(fmt::format("{} runs with an empty data directory, so it cannot vote.", node.name()), remedy);
}

void Examination::report_silence(const Patient& node) {
  const auto follows_node = [&](auto& each) { return each.now.leader == node.member.id.value(); };
  const bool has_cause = node.is_foreign || node.removed_member || node.now.is_searching ||
                         node.now.is_overloaded || !node.now.tls_problem.empty();
  if (has_hidden_leader() && count(follows_node) > 0 && !has_cause) {
    return add(fmt::format("The leader {} does not answer at {}.", node.name(), node.now.address),
               how_to_ask_the_leader());
  }
  const bool is_one = count([](auto& each) { return !each.now.is_reachable; }) == 1;
  const Steps replace =
      how_to_replace(node.is_foreign ? "If that directory is lost, or the node already runs on it,"
                                     : "If the node's data is lost,",
                     is_one ? std::to_string(node.member.id.value()) : "ID");
  findings_.push_back(explain_silence(node, can_commit() ? address_for_leader() : "",
                                      leader_ ? leader_->member.client_address() : "",
                                      can_commit() ? replace : Steps()));
}

void Examination::check_files(const Patient& node) {
  if (node.now.lost_files.empty()) return;
  const auto rebuild = [&](const std::string& condition) -> Steps {
    if (can_commit() || has_hidden_leader())
      return how_to_replace(condition + " replace the member:",
                            std::to_string(node.member.id.value()));
    return Steps().then(
        condition + (patients_.size() == 1 ? " restore the backup:"
                                           : " replace the member if the other members have a "
                                             "quorum, or else restore the backup:"),
        restore_command());
  };
  Steps remedy;
  remedy.run(fmt::format("vesperctl backup --local {} FILE", node.now.address),
             "Do this before you stop the node.");
  if (node.now.returned_files == "complete") {
    remedy.then("Its files have returned and are complete, so then restart the node.");
  } else if (node.now.returned_files == "outdated") {
    remedy.add(rebuild(
        "The files in its data directory lack its last writes, so do not use them. Instead,"));
  } else {
    remedy.then(
        "If the files were renamed or moved, return them while the node still runs, and run the "
        "doctor again: files from another volume can lack acknowledged writes.");
    remedy.add(rebuild("Unless the doctor then finds them complete,"));
  }
  add(fmt::format("{} has stopped serving: {}. Its memory has all entries up to {}.", node.name(),
                  node.now.lost_files, node.now.applied),
      remedy);
}

// Behind relays, the lists may differ on purpose. So only a line that no other machine can use is a
// finding.
void Examination::check_own_line(const Patient& node) {
  const NodeStatus& now = node.now;
  if (now.differing_dials.empty()) return;
  std::vector<std::string> dials;
  bool is_unusable = false;
  for (const auto& [peer, dialled] : now.differing_dials) {
    dials.push_back(fmt::format("n{} dials it at {}", peer, dialled));
    is_unusable |= node::is_local_alias(now.own_line, dialled);
  }
  const std::string problem =
      fmt::format("The ip lists differ: the own line of {} says {}, but {}.", node.name(),
                  now.own_line, fmt::join(dials, ", and "));
  if (!is_unusable) {
    return notes_.push_back(problem +
                            " The first change of the members records one address for all nodes, "
                            "so make sure that each node can reach the addresses of every list.");
  }
  add(problem, fmt::format("In each such line, write the address that the other nodes dial, and "
                           "restart one node at a time. {}.",
                           node::advice_on_bind(now.own_line)));
}

void Examination::check_callers() {
  std::set<std::pair<std::uint64_t, std::string>> callers;
  for (const Patient& each : patients_)
    callers.insert(each.now.ignored_callers.begin(), each.now.ignored_callers.end());
  for (const auto& [id, url] : callers) {
    // A caller reports its own line of the ip list, which other machines may be unable to dial.
    const auto is_known_elsewhere = [caller = url](const Patient& each) {
      return node::is_local_alias(caller, each.member.address);
    };
    const bool is_unusable =
        node::is_wildcard_url(url) || std::ranges::any_of(patients_, is_known_elsewhere);
    Steps remedy;
    if (is_unusable) {
      remedy.then(
          fmt::format("Its own line of the ip list says {}, which other machines cannot dial: "
                      "write its address there. {}.",
                      url, node::advice_on_bind(url)));
    }
    remedy
        .then(
            "If it is a copy of the machine, stop it. If two machines have each other's volume, "
            "swap them back.")
        .then("If the member has moved:",
              fmt::format("etcdctl --endpoints {} member update {:x} --peer-urls {}",
                          leader_ ? leader_->now.address : "ITS_NEW_CLIENT_URL", id + 1,
                          is_unusable ? "ITS_NEW_PEER_URL" : url),
              "Then change its line in each ip list.")
        .then(fmt::format(
            "If the cluster has no leader, give every member the line with its id's number in each "
            "ip list, and start it with that id, as in `vesperd {} LIST`.",
            id))
        .then("If that is its address, check that the others can reach it there.");
    add(fmt::format("A second process calls as n{} from {}. It is ignored, because it does not "
                    "answer at that member's address.",
                    id, url),
        remedy);
  }
}

// Reports the callers that are not among this cluster's members, as after --force-new-cluster.
void Examination::check_foreign_callers() {
  std::set<std::uint64_t> callers;
  for (const Patient& each : patients_)
    callers.insert(each.now.foreign_callers.begin(), each.now.foreign_callers.end());
  for (const Patient& each : patients_) callers.erase(each.member.id.value());
  if (callers.empty()) return;
  add(fmt::format("Nodes of another cluster take this cluster's nodes for their members: n{}.",
                  fmt::join(callers, ", n")),
      Steps()
          .run("vesperctl doctor ADDRESS",
               "Give the address of one of those nodes. If they have a quorum, clients may write "
               "to both clusters.")
          .then(kMayBeNewer)
          .then("Back up the cluster that you give up, stop its nodes, and keep their data "
                "directories."));
}

void Examination::report_vanished_quorum(std::size_t missing_votes) {
  const std::size_t complete =
      count([](auto& each) { return each.is_voter() && each.now.returned_files == "complete"; });
  Steps remedy;
  remedy.run("vesperctl backup --local ADDRESS FILE", "Back up each member in this way.")
      .then(
          "Unless a quorum gets complete files back, stop all nodes, and restore the backup with "
          "the highest entry:",
          restore_command());
  if (complete > 0 && complete >= missing_votes)
    remedy = "Restart the nodes whose files are complete.";
  add("Without these nodes there is no leader. Reads and writes fail.", remedy);
}

void Examination::check_majority() {
  const std::size_t voters = voter_count();
  const std::size_t needed = voters / 2 + 1;
  const std::size_t able = count([this](auto& each) {
    return each.is_voter() && each.now.is_reachable && each.now.lost.empty() &&
           each.now.lost_files.empty() && !is_cut_off(each) && !runs_without_data(each);
  });
  if (is_forming() && count([](auto& each) { return each.now.awaits_init; }) > 0) {
    add("The nodes that answer have empty data directories, and serve nothing.",
        "Each waits " + node::waits_for_init(address_));
  } else if (is_forming()) {
    add("The cluster has not bootstrapped yet: that needs every node of the ip list, or of "
        "--initial-cluster.",
        std::string(able < voters ? "Start the nodes that are named below." : kCheckFounders));
  } else if (const Patient* const witness = witness_of_fork_without_quorum()) {
    report_fork_without_quorum(*witness);
  } else if (has_hidden_leader()) {
    add("The cluster has a leader, but the doctor cannot reach it. It knows little without it.",
        how_to_ask_the_leader());
  } else if (is_beyond_repair()) {
    add("Too many disks have lost a part of the log, so there can be no leader. Reads and writes "
        "fail, and waiting does not help.",
        Steps("Stop all nodes.")
            .then("Restore a backup:", restore_command())
            .then("Or keep what is intact:",
                  fmt::format("vesperctl recover-with-data-loss DIR... --accept-damaged --into "
                              "NEWDIR --nodes {}",
                              voters)));
  } else if (!leader_ && count([](auto& each) { return !each.now.lost_files.empty(); }) > 0) {
    report_vanished_quorum(needed - std::min(able, needed));
  } else if (!leader_ &&
             count([](auto& each) { return each.is_voter() && each.is_foreign; }) >= needed) {
    add("Most of the members' addresses belong to another cluster, so this one has no leader.",
        Steps()
            .run("vesperctl doctor ADDRESS", "Give the client address of one of those nodes.")
            .then(kMayBeNewer)
            .then("To join their cluster, keep this node's data directory, which may have writes "
                  "that their cluster lacks, and start the node on an empty one with "
                  "--auto-replace."));
  } else if (!leader_ && able < needed) {
    add(fmt::format("There is no quorum: it takes {} of the {} voters, and {} can vote. Reads "
                    "and writes fail.",
                    needed, voters, able),
        how_to_regain_quorum(voters, count([](auto& each) {
                                       return each.is_voter() && !each.now.is_reachable;
                                     }) > 0));
  } else if (!leader_) {
    add("A quorum answers the doctor, but it has no leader. Reads and writes fail.", kCheckLinks);
  } else if (able <= needed) {
    report_no_spare_voter(able, needed);
  }
}

void Examination::report_no_spare_voter(std::size_t able, std::size_t needed) {
  Steps remedy;
  remedy.run(fmt::format("vesperctl member add {} NEW_ADDRESS", address_),
             "Add nodes until there are three voters.");
  if (patients_.size() >= 3) remedy = "Make voters of the learners that are named below.";
  if (able < voter_count() || !can_commit())
    remedy = "Mend the nodes that are named below, before any other work on the cluster.";
  if (count([this](auto& each) { return has_stopped_at_fork(each); }) > 0)
    remedy = "First choose between the two histories, as described above.";
  add(fmt::format(
          "One more failure would stop the cluster: it takes {} of the {} voters, and {} can vote.",
          needed, voter_count(), able),
      remedy);
}

void Examination::check_commits() {
  if (leader_ == nullptr || leader_->now.commit_wait_ms < kLongWaitMs) return;
  const NodeStatus& now = leader_->now;
  std::string unreached;
  for (const Patient& each : patients_) {
    if (each.now.is_reachable && !each.now.is_disk_full &&
        each.now.disk_wait_ms < kLongWaitMs / 2 && each.now.last < leader_->before.last)
      unreached += (unreached.empty() ? "" : ", ") + each.name();
  }
  add(fmt::format("{}: {} entries wait at the leader {}, the oldest for {} s.",
                  now.commit == leader_->before.commit ? "Nothing commits" : "Commits are late",
                  now.last - now.commit, leader_->name(), now.commit_wait_ms / 1000),
      unreached.empty() ? "Check the disks of the voters, and the nodes that are named below."
                        : fmt::format("The entries do not reach {}. Check the links from {}: "
                                      "their bandwidth, packet loss and MTU, and any proxy.",
                                      unreached, leader_->name()));
}

void Examination::check_service(const Patient& node) {
  const NodeStatus& now = node.now;
  if (now.disk_wait_ms >= kLongWaitMs && !now.is_disk_full) {
    Steps remedy("Check its volume and the kernel's log.");
    if (can_commit()) {
      remedy.add(how_to_replace("If the disk has failed, stop the node and replace the member:",
                                std::to_string(node.member.id.value())));
    }
    add(fmt::format("The disk of {} has completed no write for {} s.", node.name(),
                    now.disk_wait_ms / 1000),
        remedy);
  } else if (!now.ailment.empty()) {
    add(fmt::format("{} sends its clients away: {}.", node.name(), now.ailment),
        "Check its link to the leader (bandwidth, packet loss, MTU), its disk and its CPU.");
  }
  if (now.refused_connections > 0) {
    add(fmt::format("{} is at its limit of connections: it has refused {} in the last minute.",
                    node.name(), now.refused_connections),
        kFewerConnections);
  }
}

void Examination::check_membership(const Patient& node) {
  const NodeStatus& now = node.now;
  if (!now.lost.empty()) {
    add(fmt::format("{} is in doubt, and does not vote: its disk has lost a part of the log ({}).",
                    node.name(), now.lost),
        is_beyond_repair() ? "See above. Check its disk before you use it again."
                           : "Keep it running: it is repaired as soon as it hears from a leader. "
                             "Check its disk, because it may lose more.");
  }
  if (is_cut_off(node)) {
    add(fmt::format("{} runs, but does not hear from the leader.", node.name()), kCheckLinks);
  } else if (leader_ && node.before.is_reachable && now.applied < leader_->before.commit) {
    add(fmt::format("{} lags: it lacks {} entries, some of them for more than a second.",
                    node.name(), leader_->now.commit - std::min(now.applied, leader_->now.commit)),
        now.applied > node.before.applied ? "It makes progress, so wait. If the lag stays, its "
                                            "disk or its network is too slow for the load."
                                          : "Check its disk and its network. After a long "
                                            "absence, wait: it may be receiving a snapshot.");
  } else if (can_commit() && !node.is_voter()) {
    add(fmt::format("{} has caught up, but is still a learner: it does not count for the quorum.",
                    node.name()),
        fmt::format("Unless you want that: vesperctl member promote {} {}", address_,
                    node.member.id.value()));
  }
  if (now.differences > 0) {
    add(fmt::format("{} has met a node whose state differs from its own.", node.name()),
        Steps("Its log names that node after STATE DIFFERS. A node that a majority contradicts has "
              "stopped: replace it.")
            .then("Then restart this one to end the report."));
  }
}

}  // namespace vesper::ctl
