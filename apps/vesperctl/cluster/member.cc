#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <cstdio>

#include "apps/typed_address.h"
#include "apps/vesperctl/client/operator.h"
#include "apps/vesperctl/cluster/printed_id.h"
#include "apps/vesperctl/commands.h"
#include "apps/vesperctl/keys/request.h"
#include "core/base/shell_word.h"

namespace vesper::ctl {

namespace {

using net::MemberLine;
using net::MemberList;

// How many members the start command of a new node names, because some may be down.
constexpr std::size_t kNamedMembers = 3;

int fail_with(const Error& error) {
  return error.code == ErrorCode::kIo ? unreachable(error.message) : fail(error.message);
}

std::string number_or_dash(const std::optional<std::uint64_t>& number) {
  return number ? std::to_string(*number) : "-";
}

raft::Urls peer_urls_of(const MemberLine& member) {
  raft::Urls urls = member.more_addresses;
  urls.insert(urls.begin(), member.address);
  return urls;
}

void print_table(const MemberList& list) {
  fmt::print("{:<8} {:<28} {:<9} {:<16} {:>9} {:>9}{}\n", "node", "address", "standing",
             "incarnation", "match", "lag", list.has_names() ? "  name and client URLs" : "");
  for (const MemberLine& member : list.members) {
    const std::string incarnation = !member.incarnation.empty() ? member.incarnation
                                    : member.has_joined()       ? "-"
                                                                : "not joined yet";
    const auto& [given, urls] = member.profile;
    fmt::print("{:<8} {:<28} {:<9} {:<16} {:>9} {:>9}{}\n", name_of(member.id),
               raft::joined(peer_urls_of(member)), member.standing, incarnation,
               number_or_dash(member.match), number_or_dash(list.lag(member)),
               given.empty() ? "" : "  " + given + " " + raft::joined(urls));
  }
  fmt::print("cluster {}, members of entry {}{}{}\n", list.cluster, list.index,
             list.is_joint ? ", joint" : "", list.is_committed ? "" : ", not committed yet");
  if (list.leader) {
    fmt::print("leader: {} {}\n", name_of(*list.leader), list.leader_address);
  } else {
    fmt::print("no leader\n");
  }
}

bool is_gone(const MemberList& list, const std::vector<std::uint32_t>& ids) {
  return std::none_of(ids.begin(), ids.end(),
                      [&](std::uint32_t id) { return list.find(NodeId(id)) != nullptr; });
}

bool is_voter(const MemberList& list, std::uint32_t id) {
  const MemberLine* member = list.find(NodeId(id));
  return member != nullptr && member->standing == "voter";
}

bool are_voters(const MemberList& list, const std::vector<std::uint32_t>& ids) {
  return std::all_of(ids.begin(), ids.end(), [&](std::uint32_t id) { return is_voter(list, id); });
}

std::string start_flags(const MemberList& list, const MemberLine& added) {
  raft::Urls pairs;
  for (const MemberLine& member : list.members) {
    // A substitute repeats the address of the member that it replaces.
    if (member.id != added.id && list.find_at(member.address) != &member) continue;
    const std::string known = name_or_id(member.profile, member.id);
    pairs.push_back((member.id == added.id ? "NAME" : known) + "=" + member.address);
  }
  const std::string members = raft::joined(pairs);
  const bool is_plain = std::ranges::all_of(list.members, [](const MemberLine& each) {
    return !each.profile.is_named() || shell_word(each.profile.name) == each.profile.name;
  });
  return fmt::format(
      "--name NAME --initial-advertise-peer-urls {} --initial-cluster {} "
      "--initial-cluster-state existing",
      added.address, is_plain ? members : shell_word(members));
}

std::string start_command(const MemberList& list, const MemberLine& added) {
  std::vector<std::string> named;
  for (const MemberLine& member : list.members) {
    if (named.size() < kNamedMembers && member.has_joined() && member.id != added.id) {
      named.push_back(member.address);
    }
  }
  const bool is_tls = added.address.starts_with("https:");
  return fmt::format("vesperd {} --join {}{}", added.id.value(), fmt::join(named, ","),
                     is_tls ? " --cacert FILE --cert FILE --key FILE" : "");
}

// Also says how to start the node, unless the node has joined.
void report_added(const MemberOptions& options, const MemberList& list, const MemberLine& added) {
  const std::string start =
      list.has_names() ? start_flags(list, added) : start_command(list, added);
  if (options.json) {
    net::JsonBody json;
    json.add("id", added.id).add("standing", added.standing).add("address", added.address);
    if (!added.has_joined()) json.add(list.has_names() ? "start_flags" : "start_command", start);
    return say(json.finish());
  }
  say(fmt::format("{} is a {} at {}", name_of(added.id), added.standing, added.address));
  if (!added.has_joined())
    say((list.has_names() ? "start it like the others, with: " : "start it with: ") + start);
}

// `standing` is "voter" or "removed".
void report_standing(const MemberOptions& options, NodeId id, std::string_view standing) {
  say(options.json ? JsonObject().add("id", id).add("standing", standing).finish()
                   : name_of(id) + (standing == "voter" ? " is a voter" : " is removed"));
}

// Peers may use another scheme than clients, so the certificates of this process do not decide.
std::string with_scheme_of_peers(const std::string& address, const MemberList& list) {
  const auto has_tls = [](const MemberLine& each) { return each.address.starts_with("https:"); };
  return app::with_scheme(address, std::ranges::any_of(list.members, has_tls) ? "https" : "http");
}

// Adds a learner at this address unless a member is there. Sets its id, and returns the list.
Result<MemberList> with_learner(Operator& cluster, const std::string& address, NodeId& id) {
  auto before = cluster.list();
  if (!before.ok()) return before.error();
  const auto is_there = [&](const MemberList& list) { return list.find_at(address) != nullptr; };
  if (!is_there(before.value())) {
    VESPER_TRY(cluster.change(JsonObject().add("add", address).finish(), is_there));
  }
  auto after = cluster.list();
  if (!after.ok()) return after.error();
  const MemberLine* added = after.value().find_at(address);
  if (added == nullptr) {
    return Error{ErrorCode::kUnavailable,
                 "another operator removed the node that was added at " + address};
  }
  id = added->id;
  return after;
}

// Waits until each has joined and has some of the log. The leader decides how far behind it may be,
// but if the log is short, even an empty member is not far behind.
Status wait_until_joined(Operator& cluster, const std::vector<std::uint32_t>& ids) {
  while (true) {
    const auto list = cluster.list();
    if (!list.ok()) return list.error();
    std::string missing;
    for (const std::uint32_t id : ids) {
      const MemberLine* member = list.value().find(NodeId(id));
      if (member == nullptr) {
        return Error{ErrorCode::kInvalid, name_of(NodeId(id)) + " is not a member of this cluster"};
      }
      if (!member->has_joined()) {
        missing = name_of(member->id) + " has not joined yet";
      } else if (member->match == 0U) {
        missing = name_of(member->id) + " has not received any entries yet";
      }
    }
    if (missing.empty()) return {};
    if (!cluster.wait_for(missing)) return cluster.out_of_time();
  }
}

// The leader promotes some learners by itself, such as a substitute. Then it refuses the request,
// although the result is what the operator has asked for.
Status promote(Operator& cluster, const std::vector<std::uint32_t>& ids,
               const std::vector<std::uint32_t>& remove) {
  VESPER_TRY(wait_until_joined(cluster, ids));
  const auto is_made = [&](const MemberList& list) {
    return are_voters(list, ids) && is_gone(list, remove);
  };
  const Status changed =
      cluster.change(JsonObject().add("promote", ids).add("remove", remove).finish(), is_made);
  if (changed.ok() || changed.error().code != ErrorCode::kInvalid) return changed;
  const auto list = cluster.settled_list();
  return list.ok() && is_made(list.value()) ? Status() : changed;
}

Status remove(Operator& cluster, const std::vector<std::uint32_t>& ids) {
  return cluster.change(JsonObject().add("remove", ids).finish(),
                        [&](const MemberList& list) { return is_gone(list, ids); });
}

}  // namespace

int run_member_list(const MemberOptions& options) {
  const auto list = Operator(options.address, options.timeout).list_of_anyone();
  if (!list.ok()) return fail_with(list.error());
  if (options.json) {
    fmt::print("{}\n", net::to_json(list.value()));
  } else {
    print_table(list.value());
  }
  return kSuccess;
}

int run_member_add(const MemberOptions& options) {
  Operator cluster(options.address, options.timeout);
  const auto before = cluster.list();
  if (!before.ok()) return fail_with(before.error());
  const std::string new_address = with_scheme_of_peers(options.new_address, before.value());
  if (const MemberLine* there = before.value().find_at(new_address)) {
    return fail_with(
        {ErrorCode::kInvalid, name_of(there->id) + " is already a member at " + new_address});
  }
  NodeId id;
  const auto list = with_learner(cluster, new_address, id);
  if (!list.ok()) return fail_with(list.error());
  report_added(options, list.value(), *list.value().find(id));
  return kSuccess;
}

int run_member_promote(const MemberOptions& options) {
  Operator cluster(options.address, options.timeout);
  const auto before = cluster.list();
  if (!before.ok()) return fail_with(before.error());
  std::vector<std::uint32_t> learners = options.ids;
  std::erase_if(learners, [&](std::uint32_t id) { return is_voter(before.value(), id); });
  if (!learners.empty()) {
    const Status promoted = promote(cluster, learners, {});
    if (!promoted.ok()) return fail_with(promoted.error());
  }
  for (const std::uint32_t id : options.ids) report_standing(options, NodeId(id), "voter");
  return kSuccess;
}

int run_member_remove(const MemberOptions& options) {
  Operator cluster(options.address, options.timeout);
  const Status removed = remove(cluster, options.ids);
  if (!removed.ok()) return fail_with(removed.error());
  for (const std::uint32_t id : options.ids) report_standing(options, NodeId(id), "removed");
  return kSuccess;
}

int run_member_replace(const MemberOptions& options) {
  Operator cluster(options.address, options.timeout);
  const NodeId old(options.ids.front());
  // An earlier run of this command may have been interrupted.
  auto list = cluster.settled_list();
  if (!list.ok()) return fail_with(list.error());
  if (old.value() >= list.value().next_id) {
    return fail_with(
        {ErrorCode::kInvalid, name_of(old) + " is not a member of this cluster, and never was"});
  }
  const std::string new_address = with_scheme_of_peers(options.new_address, list.value());
  // If both use the same address, the old node must leave first, to tell them apart.
  const MemberLine* leaving = list.value().find(old);
  const MemberLine* there = list.value().find_at(new_address);
  if (leaving != nullptr && there != nullptr && there != leaving && there->standing == "voter") {
    return fail(fmt::format(
        "{0} is already a voter at {1}, so the cluster would lose a member. Check NEW_ADDRESS. If "
        "{0} is the replacement, remove {2} with vesperctl member remove",
        name_of(there->id), new_address, name_of(old)));
  }
  if (leaving != nullptr && leaving == there) {
    const Status removed = remove(cluster, {old.value()});
    if (!removed.ok()) return fail_with(removed.error());
    report_standing(options, old, "removed");
  }
  NodeId id;
  list = with_learner(cluster, new_address, id);
  if (!list.ok()) return fail_with(list.error());
  const MemberLine added = *list.value().find(id);
  const bool leaves = list.value().find(old) != nullptr;
  report_added(options, list.value(), added);

  const std::vector<std::uint32_t> to_remove =
      leaves ? std::vector<std::uint32_t>{old.value()} : std::vector<std::uint32_t>{};
  Status changed;
  if (added.standing == "learner") {
    changed = promote(cluster, {id.value()}, to_remove);
  } else if (leaves) {
    changed = remove(cluster, to_remove);
  }
  if (!changed.ok()) return fail_with(changed.error());
  say(options.json
          ? JsonObject().add("id", id).add("standing", "voter").add("replaces", old).finish()
          : fmt::format("{} is a voter, {} is removed", name_of(id), name_of(old)));
  return kSuccess;
}

}  // namespace vesper::ctl
