#include "apps/vesperctl/backup/next_steps.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <cstdio>
#include <vector>

#include "apps/vesperctl/cluster/printed_id.h"
#include "apps/vesperctl/doctor/layout.h"
#include "core/base/shell_word.h"
#include "net/json/json.h"

namespace vesper::ctl {

namespace {

constexpr const char* kStopOldNodes =
    "Stop all nodes of the old cluster. Keep their files, but never start a node on them again.";

void print_steps(const Steps& steps) {
  std::fflush(stdout);
  fmt::print(stderr, "\nNext steps:\n{}", steps.lay_out("", width_of_terminal()));
}

void print_summary(const Restored& made) {
  if (!made.revision_gap) {
    fmt::print(stderr,
               "The first leader will raise the revision by its clock, and compact "
               "all earlier revisions.\n");
  } else if (*made.revision_gap > 0) {
    fmt::print(stderr, "The revision was raised by {}, and earlier revisions are compacted.\n",
               *made.revision_gap);
  } else {
    fmt::print(
        stderr,
        "The revision stays, so the new cluster may repeat revisions of the old one. Restart "
        "the clients that cache or watch.\n");
  }
  fmt::print("cluster {:016x} of {} nodes, from {}\n", made.cluster.value(), made.nodes,
             made.source);
}

void add_summary(const Restored& made, net::JsonBody& json) {
  json.add("cluster", hash_digits(made.cluster.value())).add("nodes", made.nodes);
  json.add("source", made.source).add("bump_revision", made.revision_gap);
}

std::string initial_cluster_text(const std::vector<node::InitialMember>& members) {
  raft::Urls pairs;
  for (const node::InitialMember& each : members) {
    for (const std::string& url : each.peer_urls) pairs.push_back(each.name + '=' + url);
  }
  return raft::joined(pairs);
}

// The flags that vesperd and `vesperctl restore` share. `directory` is already quoted.
std::string flags_of_member(const node::InitialMember& member, const std::string& directory,
                            const std::vector<node::InitialMember>& all) {
  return fmt::format(
      "--name {} --data-dir {} --initial-advertise-peer-urls {} --initial-cluster {}",
      shell_word(member.name), directory, shell_word(raft::joined(member.peer_urls)),
      shell_word(initial_cluster_text(all)));
}

class ClusterReport {
 public:
  ClusterReport(const Restored& made, const OldCluster& old)
      : made_(made), old_(old), placement_(place_nodes(old, made.nodes)) {
    for (std::size_t id = 0; id < made.nodes; ++id) members_.push_back(new_member(id));
  }

  void print_json(const Steps& first) const {
    net::JsonBody json;
    add_summary(made_, json);
    json.add("retired_addresses", placement_.retired_addresses).array("members");
    for (std::size_t id = 0; id < made_.nodes; ++id) {
      const std::optional<raft::Member>& old = placement_.nodes[id];
      json.object().add("name", fmt::format("n{}", id)).add("directory", made_.directories[id]);
      json.add("old_id", old ? std::optional(old->id.value()) : std::nullopt);
      json.add("address", has_address(old) ? std::optional(old->address) : std::nullopt);
      json.add("start_command", start_command(id)).end();
    }
    fmt::print("{}\n", json.finish());
    warn_of_retired_addresses();
    if (first != Steps()) print_steps(first);
  }

  void print_text(Steps steps) const {
    print_summary(made_);
    for (std::size_t id = 0; id < made_.nodes; ++id)
      fmt::print("n{}  {}\n", id, made_.directories[id]);
    std::fflush(stdout);
    warn_of_retired_addresses();
    steps.then(kStopOldNodes).add(copy_step());
    if (!placement_.is_named) steps.add(ip_list_step());
    steps.add(start_step()).then("Check the new cluster:", "vesperctl doctor " + client_address());
    print_steps(steps);
  }

 private:
  static bool has_address(const std::optional<raft::Member>& old) {
    return old && !old->address.empty();
  }
  bool knows_members() const { return !old_.members.members().empty(); }
  bool is_recovery() const { return !old_.survivors.empty(); }
  bool have_members_changed() const {
    return old_.members.next_id().value() != old_.members.members().size();
  }

  // The member gets a placeholder if its address is unknown.
  node::InitialMember new_member(std::size_t id) const {
    const std::optional<raft::Member>& old = placement_.nodes[id];
    if (!old) return {fmt::format("NAME_{}", id), {fmt::format("ADDRESS_{}", id)}};
    const std::string name = name_or_id(old->profile, old->id);
    return {name, has_address(old) ? old->peer_urls() : raft::Urls{fmt::format("ADDRESS_{}", id)}};
  }

  std::string start_command(std::size_t id) const {
    const std::string directory = shell_word(made_.directories[id]);
    return placement_.is_named ? "vesperd " + flags_of_member(members_[id], directory, members_)
                               : fmt::format("vesperd {} nodes --data-dir {}", id, directory);
  }

  std::string client_address() const {
    for (const std::optional<raft::Member>& old : placement_.nodes) {
      if (!has_address(old) || (is_recovery() && !raft::has(old_.survivors, old->id))) continue;
      if (!placement_.is_named) return shell_word(old->address);
      if (!old->profile.client_urls.empty()) return shell_word(old->profile.client_urls.front());
    }
    return "ADDRESS";
  }

  void warn_of_retired_addresses() const {
    const char* const list = placement_.is_named ? "--initial-cluster" : "ip list";
    if (!placement_.retired_addresses.empty()) {
      fmt::print(
          stderr,
          "vesperctl: warning: the cluster had retired {}, which an old {} still names. "
          "Replace that list on every machine, or a member comes back at a retired address\n",
          fmt::join(placement_.retired_addresses, " and "), list);
    } else if (have_members_changed() && old_.ip_lists.empty()) {
      fmt::print(stderr,
                 "vesperctl: warning: the cluster had removed members, so an old {} may name a "
                 "retired address. Replace that list on every machine\n",
                 list);
    }
  }

  std::string destination_of(std::size_t id) const {
    const std::optional<raft::Member>& old = placement_.nodes[id];
    const std::string& address = members_[id].peer_urls.front();
    if (!old) return address + ", a machine of your choice";
    const bool may_be_gone = is_recovery() && !raft::has(old_.survivors, old->id);
    return fmt::format("{}, where {}{} ran{}", address,
                       old->standing == raft::Standing::kLearner ? "the learner " : "",
                       members_[id].name, may_be_gone ? " (no survivor: it may be gone)" : "");
  }

  Step copy_step() const {
    Step step{
        "Copy each directory to its machine, and give it to the user of vesperd. To keep a "
        "node's --data-dir, move the old files into a folder retired-NAME inside it, and the new "
        "files into their place (apps/manual/operate/backup.md has the commands)."};
    if (knows_members() && std::ranges::any_of(placement_.nodes, has_address)) {
      step.text += is_recovery() ? " If a machine is gone, use another address for it below."
                                 : " These are the members at the time of the backup. If one has "
                                   "moved or was replaced since, use today's address below.";
    }
    for (std::size_t id = 0; id < made_.nodes; ++id)
      step.lines.push_back(fmt::format("{}  to {}", made_.directories[id], destination_of(id)));
    for (const raft::Member& each : placement_.left_out) {
      step.lines.push_back(
          fmt::format("none for {}{}, because of --nodes {}", name_or_id(each.profile, each.id),
                      each.address.empty() ? "" : " at " + each.address, made_.nodes));
    }
    return step;
  }

  Step ip_list_step() const {
    const bool has_all = std::ranges::all_of(placement_.nodes, has_address);
    if (!has_all && !have_members_changed() && old_.members.members().size() == made_.nodes)
      return {"Keep the old cluster's ip list, which the commands below call nodes."};
    std::string command = "printf '%s\\n'";
    for (const node::InitialMember& each : members_)
      command += ' ' + shell_word(each.peer_urls.front());
    return {fmt::format("Write this ip list on every machine, in place of any old one{}:",
                        has_all ? "" : ". Fill in each ADDRESS as host:port"),
            {command + " > nodes"}};
  }

  Step start_step() const {
    Step step{placement_.is_named
                  ? "Start each node with these flags in place of its old ones. Add its other "
                    "flags, such as those for listening and TLS:"
                  : "Start each node with this id and list, and without --join. Add its other "
                    "options, such as its secret or certificates:"};
    if (!knows_members()) {
      step.text.insert(0, fmt::format("Nodes with etcd's flags need no ip list: give each any one "
                                      "directory, and an --initial-cluster of {} members. ",
                                      made_.nodes));
    }
    for (std::size_t id = 0; id < made_.nodes; ++id) step.lines.push_back(start_command(id));
    return step;
  }

  const Restored& made_;
  const OldCluster& old_;
  const Placement placement_;
  std::vector<node::InitialMember> members_;  // by new id
};

}  // namespace

void report_new_cluster(const Restored& made, const OldCluster& old, bool as_json,
                        const Steps& first) {
  const ClusterReport report(made, old);
  as_json ? report.print_json(first) : report.print_text(first);
}

void report_new_member(const Restored& made, const NewMember& member, const std::string& restore,
                       bool as_json) {
  const std::vector<node::InitialMember>& all = member.cluster.members();
  const node::InitialMember& own = all[member.id.value()];
  const std::string token = " --initial-cluster-token " + shell_word(member.cluster.token());
  const std::string start =
      "vesperd " + flags_of_member(own, shell_word(member.directory), all) + token;
  std::vector<std::string> restores;
  for (const node::InitialMember& each : all) {
    if (each != own)
      restores.push_back(fmt::format("{} {}{}", restore, flags_of_member(each, "DIR", all), token));
  }
  if (as_json) {
    net::JsonBody json;
    add_summary(made, json);
    json.add("restore_commands", restores).array("members").object();
    json.add("name", own.name).add("directory", member.directory);
    json.add("address", own.peer_urls.front()).add("start_command", start);
    fmt::print("{}\n", json.finish());
    return;
  }
  print_summary(made);
  fmt::print("{}  {}\n", own.name, member.directory);
  Steps steps(kStopOldNodes);
  if (!restores.empty()) {
    steps.add(Step{
        fmt::format("Restore each other member once, on its machine and from the same backup. DIR "
                    "is its data directory. Each run must print cluster {:016x}:",
                    made.cluster.value()),
        restores});
  }
  steps.then(
      "Give the directory to the user of vesperd. Start this member with these flags, "
      "and add its other flags, such as those for listening and TLS:",
      start);
  steps.then("When all members run, check the cluster:", "vesperctl doctor CLIENT_URL");
  print_steps(steps);
}

}  // namespace vesper::ctl
