// The doctor's look at a cluster. It asks each member at least twice, so that it can tell a
// state that lasts from an election or a burst of writes.
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <thread>

#include "apps/vesperctl/client/api.h"
#include "apps/vesperctl/client/credentials.h"
#include "apps/vesperctl/client/own_cluster.h"
#include "apps/vesperctl/doctor/doctor.h"
#include "apps/vesperctl/doctor/examination.h"
#include "net/api/protected_mode.h"
#include "net/loop/thread_pool.h"
#include "net/peers/member_list.h"

namespace vesper::ctl {

namespace {

constexpr std::chrono::milliseconds kBetweenLooks{1000};

// The status of one member, and whether the given node has relayed it.
std::pair<NodeStatus, bool> status_of(const net::MemberLine& member,
                                      const std::vector<SeenMember>& seen, const NodeStatus& given,
                                      std::chrono::milliseconds timeout) {
  if (member.id.value() == given.id) return {given, false};
  const auto found =
      std::ranges::find(seen, std::optional<std::uint64_t>(member.id.value()), &SeenMember::id);
  const bool is_hidden = is_outside(seen, given);
  if (found == seen.end()) {
    return {is_hidden ? NodeStatus{member.client_address()}
                      : identify(member.client_address(), timeout),
            false};
  }
  if (found->is_direct || !is_hidden) return {found->direct, false};
  return {found->relayed, found->relayed.is_reachable};
}

// `first` is asked where the operator has found it, which may be a tunnel.
void look(std::vector<Patient>& patients, const net::MemberList& list, const NodeStatus& first,
          std::chrono::milliseconds timeout) {
  const NodeStatus given = ask_status(first.address, timeout);
  const std::vector<SeenMember> seen = see_members(given.is_reachable ? given : first, timeout);
  net::ThreadPool threads(patients.size());
  const auto look_at = [&](Patient& node) {
    node.before = std::move(node.now);
    std::tie(node.now, node.is_relayed) =
        status_of(node.member, seen, given.is_reachable ? given : first, timeout);
    if (node.member.id.value() == first.id) node.now = given;
    node.is_foreign =
        node.now.phase == "running" && !list.cluster.empty() && node.now.cluster != list.cluster;
    node.has_foreign_leader = node.is_foreign && node.now.leader && node.now.is_current;
    const auto has_answered = [&](const Patient& each) {
      return each.shares_address_with(node) && node.now.is_reachable &&
             each.member.id.value() == node.now.id;
    };
    const auto is_answering = [&](const net::MemberLine& each) {
      return each.id.value() == node.now.id;
    };
    // Ids only grow, so a lower id that the list lacks was removed.
    const bool is_removed = node.now.phase == "running" && !node.is_foreign &&
                            node.now.id < node.member.id.value() &&
                            std::ranges::none_of(list.members, is_answering);
    node.removed_member = is_removed ? std::optional(node.now.id) : std::nullopt;
    if (node.is_foreign || is_removed || std::ranges::any_of(patients, has_answered))
      node.now = {.address = node.now.address};
  };
  for (Patient& each : patients) threads.post([look_at, &each] { look_at(each); });
}

// A restored node knows only its peers' peer URLs, at which the doctor gets no status.
void mark_foreign_callers(std::vector<Patient>& patients) {
  for (Patient& node : patients) {
    const auto is_called = [&](const Patient& each) {
      return std::ranges::count(each.now.foreign_callers, node.member.id.value()) > 0;
    };
    node.is_foreign |= !node.now.is_reachable && std::ranges::any_of(patients, is_called);
  }
}

bool has_same_leader(const std::vector<Patient>& patients) {
  return std::any_of(patients.begin(), patients.end(), [](const Patient& each) {
    return each.now.role == "leader" && each.before.role == "leader";
  });
}

// The leader's list, or this node's, or another member's. While they form, the ip list.
std::optional<net::MemberList> members_of(const NodeStatus& node,
                                          std::chrono::milliseconds timeout) {
  const auto ask = [&](const std::string& address, const char* path = "/members") {
    const bool is_own =
        address == node.address || identify(address, timeout).is_in_cluster_of(node);
    // A node without data is in no cluster yet, but the members' list still shows what it lacks.
    const bool may_ask = is_own || node.phase == "forming";
    Api api(timeout, is_own ? Api::Password::kSent : Api::Password::kWithheld);
    return net::parse_member_list(may_ask ? api.send(address, "GET", path, {}).body : "");
  };
  std::vector<std::string> addresses = node.nodes;
  addresses.insert(addresses.begin(), node.address);
  for (const std::string& address : addresses) {
    const auto own = ask(address);
    if (!own.ok()) continue;
    if (own.value().is_of_leader() || !own.value().leader) return own.value();
    auto led = ask(own.value().leader_address);
    if (!led.ok() || !led.value().is_of_leader()) led = ask(address, "/members?relay");
    return (led.ok() && led.value().cluster == own.value().cluster ? led : own).value();
  }
  if (node.phase != "forming") return std::nullopt;
  net::MemberList founders;
  // A node that is started by name knows only its own client URL yet.
  const auto first = static_cast<std::uint32_t>(node.nodes.size() == 1 ? node.id : 0);
  for (std::uint32_t id = 0; id < node.nodes.size(); ++id)
    founders.members.push_back({NodeId(first + id), node.nodes[id], "voter"});
  return founders;
}

}  // namespace

void Examination::note_relayed_members() {
  std::vector<std::string> relayed;
  for (const Patient& each : patients_) {
    if (each.is_relayed && each.now.is_reachable && !each.now.is_protected)
      relayed.push_back(fmt::format("{} ({})", each.name(), each.now.address));
  }
  if (relayed.empty()) return;
  notes_.push_back(fmt::format(
      "These members were seen only through {}, because their client URLs do not lead to them from "
      "here: {}. Behind a tunnel or a published port, that is normal. Otherwise check the firewall "
      "and the advertised client URLs.",
      address_, fmt::join(relayed, ", ")));
}

void Examination::note_protected_mode() {
  std::vector<std::string> closed;
  for (const Patient& each : patients_) {
    if (each.now.is_protected) closed.push_back(each.name());
  }
  if (closed.empty()) return;
  notes_.push_back(fmt::format(
      "These members are in protected mode, and serve only clients on their own machines: {}. {}.",
      fmt::join(closed, ", "), net::api::kWaysToOpen));
}

Diagnosis Examination::run() {
  for (const Patient& each : patients_) check_files(each);  // first: a restart would lose data
  if (report_migration()) {
    for (const Patient& each : patients_) {
      if (!each.now.is_reachable) report_silence(each);
    }
    return diagnosis();
  }
  check_forks();
  check_manual_alarms();
  check_majority();
  check_commits();
  for (const Patient& each : patients_) check_own_line(each);
  check_callers();
  check_foreign_callers();
  for (const Patient& each : patients_) {
    if (!each.now.lost_files.empty() || report_replacement(each) || has_stopped_at_fork(each))
      continue;
    if (!each.now.is_reachable) {
      report_silence(each);
      continue;
    }
    if (runs_without_data(each)) {
      report_missing_data(each);
      continue;
    }
    check_membership(each);
    check_service(each);
    check_disk(each);
    check_clock(each);
  }
  check_certificates();
  check_memory();
  check_store();
  check_elections();
  check_releases();
  check_backups();
  check_cluster_version();
  check_completed_replacements();
  note_elections();
  note_corruptions();
  note_retired_folders();
  note_relayed_members();
  note_protected_mode();
  const auto mentions = [this](std::string_view word) {
    return std::ranges::any_of(
        findings_, [word](const Finding& each) { return each.remedy.paragraph().contains(word); });
  };
  if (mentions("NEW_ADDRESS"))
    notes_.emplace_back(
        "NEW_ADDRESS is the address at which the members will reach the new node: with etcd's "
        "flags, its peer URL. "
        "Start that node with an empty --data-dir and your usual options.");
  const auto may_lack_volume = [](const Patient& each) {
    return !each.now.is_reachable || each.now.phase == "forming";
  };
  if (mentions("mount") || (!leader_ && !has_hidden_leader() && count(may_lack_volume) > 0))
    notes_.emplace_back(
        "If a node runs in a container, restart the node after you mount its volume: a container "
        "may not see a later mount.");
  if (were_tls_options_given() && address_.starts_with("https:") && mentions("ctl "))
    notes_.emplace_back(
        "A command that contacts the cluster also needs your --cacert, --cert and --key, before "
        "its other words.");
  return diagnosis();
}

Diagnosis Examination::diagnosis() {
  const std::string state =
      leader_               ? fmt::format("{} leads in term {}", leader_->name(), leader_->now.term)
      : has_hidden_leader() ? "its leader does not answer"
                            : "no leader";
  return {fmt::format("A cluster of {}: {}. {}", patients_.size(), state, releases()),
          std::move(findings_), std::move(notes_)};
}

Result<Diagnosis> examine_cluster(const std::string& address, std::chrono::milliseconds timeout) {
  const NodeStatus first = ask_status(address, timeout);
  if (!first.tls_problem.empty()) {
    return Diagnosis{"The node at " + address, {tls_fails(first)}};
  }
  if (first.is_protected && !first.is_reachable) {
    return Diagnosis{"The node at " + address,
                     {{"The node is in protected mode, and refuses clients on this machine.",
                       Steps("Run the doctor on the node's own machine.")
                           .then(fmt::format("{}.", net::api::kWaysToOpen))}}};
  }
  if (first.is_searching) {
    return Diagnosis{
        "The node at " + address,
        {{"It has an empty data directory, and looks for its cluster.",
          how_to_end_search().then("Run the doctor with the address of another member.")}}};
  }
  if (first.is_overloaded) {
    return Diagnosis{
        "The node at " + address,
        {{"It has too many connections, and refuses the doctor's.", kFewerConnections}}};
  }
  const auto list = first.is_reachable ? members_of(first, timeout) : std::nullopt;
  if (!list) {
    return Error{ErrorCode::kUnavailable,
                 "no node tells the members at " + address +
                     ". If the cluster uses TLS, give --cacert, --cert and --key. Otherwise ask "
                     "another member, and read this node's log. If the node does not run, give the "
                     "doctor its data directory"};
  }
  std::vector<Patient> patients;
  for (const net::MemberLine& each : list->members) patients.push_back({each});
  look(patients, *list, first, timeout);
  // An election is no problem: it is over at the next look.
  for (int looks = 1; looks < 2 || (looks < 4 && !has_same_leader(patients)); ++looks) {
    std::this_thread::sleep_for(kBetweenLooks);
    look(patients, *list, first, timeout);
  }
  mark_foreign_callers(patients);
  return Examination(address, std::move(patients)).run();
}

}  // namespace vesper::ctl
