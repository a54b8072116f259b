#include "apps/vesperctl/cluster/status.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdio>

#include "apps/vesperctl/client/api.h"
#include "apps/vesperctl/client/own_cluster.h"
#include "apps/vesperctl/commands.h"
#include "apps/vesperctl/keys/request.h"
#include "core/base/text.h"
#include "core/node/api/advice.h"
#include "net/api/monitor/status.h"
#include "net/api/protected_mode.h"
#include "net/json/fields.h"

namespace vesper::ctl {

namespace {

using net::JsonFields;

std::int64_t ms_since_1970() {
  using namespace std::chrono;
  return duration_cast<milliseconds>(system_clock::now().time_since_epoch()).count();
}

// The node has read its clock between the question and now.
NodeStatus::Machine machine_in(JsonFields json, std::int64_t asked_at) {
  const auto time = [&](const char* name) { return static_cast<std::int64_t>(json.whole(name)); };
  const JsonFields minute = json["last_minute"];
  const std::int64_t its = time("time_ms");
  return {.clock_offset_ms = its - std::max(asked_at, std::min(its, ms_since_1970())),
          .disk_free = json.whole("disk_free"),
          .store_size = json.whole("store_size"),
          .store_limit = json.whole("store_limit"),
          .certificate_ends = time("certificate_ends"),
          .authority_ends = time("authority_ends"),
          .syncs = minute.whole("syncs"),
          .sync_median_ms = minute.number("sync_median_ms"),
          .leaders = minute.whole("leaders")};
}

NodeStatus::Memory memory_in(JsonFields json) {
  NodeStatus::Memory memory{json.whole("limit"), json.whole("resident"), json.whole("usable")};
  for (const char* const name :
       {"keys", "history", "log", "snapshots", "requests", "replies", "watchers"})
    memory.accounts.emplace_back(name, json.object("accounts").whole(name));
  return memory;
}

// A member in the report. An unreachable member has an id only if the asked node has told it.
struct StatusRow {
  NodeStatus node;
  std::optional<std::uint64_t> id;
};

std::string shown_role(const NodeStatus& node) {
  if (node.phase != "running") return node.phase;
  return node.is_learner && node.role == "follower" ? "learner" : node.role;
}

// `digits`: the width of a column of log indexes.
void print_row(const StatusRow& row, std::size_t digits) {
  const NodeStatus& node = row.node;
  const std::string name = row.id ? fmt::format("n{}", *row.id) : "-";
  if (!node.is_reachable) {
    fmt::print("{:<5} {:<28} {}\n", name, node.address,
               node.is_searching ? "empty, looks for its cluster" : "unreachable");
    return;
  }
  const std::string leader = node.leader ? fmt::format("n{}", *node.leader) : "-";
  const std::string lost = node.lost.empty() ? "" : "  in doubt: " + node.lost;
  fmt::print("{:<5} {:<28} {:<13} {:>6} {:>{}} {:>{}} {:>{}} {:>8} {:>8}  {}{}{}\n", name,
             node.address, shown_role(node), node.term, node.commit, digits, node.applied, digits,
             node.last, digits, node.keys, leader, escape_unprintable(node.version),
             node.is_disk_full ? "  disk full" : "", lost);
}

void print_status_table(const std::vector<StatusRow>& all, const NodeStatus* leader) {
  std::size_t digits = 9;  // a restore raises the indexes far beyond this
  for (const StatusRow& row : all) digits = std::max(digits, std::to_string(row.node.last).size());
  fmt::print("{:<5} {:<28} {:<13} {:>6} {:>{}} {:>{}} {:>{}} {:>8} {:>8}  release\n", "node",
             "address", "role", "term", "commit", digits, "applied", digits, "last", digits, "keys",
             "follows");
  for (const StatusRow& row : all) print_row(row, digits);
  if (leader == nullptr) return fmt::print("no leader\n");
  fmt::print("leader: n{} {} in term {}\n", leader->id, leader->address, leader->term);
}

void print_status_json(const std::vector<StatusRow>& all, const NodeStatus* leader) {
  net::JsonBody json;
  if (leader == nullptr) {
    json.add("leader", RawJson{"null"});
  } else {
    json.object("leader").add("id", leader->id).add("address", leader->address);
    json.add("term", leader->term).end();
  }
  json.array("nodes");
  for (const auto& [node, id] : all) {
    json.object().add("id", id).add("address", node.address).add("reachable", node.is_reachable);
    if (node.is_reachable) {
      json.add("role", shown_role(node)).add("term", node.term).add("commit", node.commit);
      json.add("applied", node.applied).add("last", node.last).add("keys", node.keys);
      json.add("follows", node.leader).add("disk_full", node.is_disk_full);
      json.add("in_doubt", null_if_empty(node.lost)).add("release", node.version);
    }
    json.end();
  }
  say(json.finish());
}

// Null: there is no such reply.
rapidjson::Document document_in(const Reply& reply) {
  return reply.status == 200 ? net::parse_json(reply.body) : rapidjson::Document();
}

void read_past_events(const JsonFields& json, NodeStatus& status) {
  const JsonFields corruptions = json.object("corruptions");
  status.corruptions = {corruptions.whole("count"), std::chrono::seconds(corruptions.whole("age")),
                        corruptions.text("where")};
  if (const JsonFields backup = json.object("last_backup"); backup["age"].IsUint64())
    status.last_backup = {backup.whole("age"), backup.whole("interval")};
  for (const JsonFields each : json.list("retired_folders"))
    status.retired_folders[each.text("name")] = each.whole("bytes");
  for (const JsonFields each : json.list("leaders")) {
    status.leaders.push_back({each.whole("term"), each.whole("id"),
                              std::chrono::seconds(each.whole("age")), each.text("cause"),
                              each.text("why"), each.whole("pause_ms")});
  }
  status.has_forgotten_leaders = json.whole("leaders_seen") > status.leaders.size();
  status.uptime = std::chrono::duration<double>(json.number("uptime"));
}

void read_alarms(const JsonFields& json, NodeStatus& status) {
  status.has_fork_without_quorum = json["fork_without_quorum"].IsTrue();
  status.is_store_full = json["store_full"].IsTrue();
  for (const rapidjson::Value& each : json.list("manual_alarms")) {
    if (each.IsString()) status.manual_alarms.emplace_back(each.GetString());
  }
  for (const JsonFields each : json.list("forks")) {
    status.forks.push_back(
        {NodeId(static_cast<std::uint32_t>(each.whole("id"))),
         {Index(each.whole("common")), static_cast<kv::Revision>(each.whole("common_revision"))},
         Index(each.whole("last"))});
  }
}

NodeStatus node_status_in(const rapidjson::Value& value, const std::string& address,
                          std::int64_t asked_at) {
  NodeStatus status;
  status.address = address;
  if (!value.IsObject()) return status;
  const JsonFields json(value);

  status.is_reachable = true;
  status.id = json.whole("id");
  status.pid = json.whole("pid");
  status.phase = json.text("phase");
  status.awaits_init = json["awaits_init"].IsTrue();
  status.role = json.text("role");
  status.term = json.whole("term");
  if (json["leader"].IsUint64()) status.leader = json.whole("leader");
  status.commit = json.whole("commit");
  status.applied = json.whole("applied");
  status.last = json.whole("last");
  status.keys = json.whole("keys");
  status.revision = static_cast<kv::Revision>(json.whole("revision"));
  status.cluster = json.text("cluster");
  status.snapshot_bytes = json.whole("snapshot_bytes");
  status.is_disk_full = json["disk_full"].IsTrue();
  status.lost = json.object("doubt").text("where");
  status.lost_files = json.text("lost_files");
  status.returned_files = json.text("returned_files");
  status.ailment = json.text("ailment");
  status.commit_wait_ms = json.whole("commit_wait_ms");
  status.disk_wait_ms = json.whole("disk_wait_ms");
  if (value.HasMember("free_inodes")) status.free_inodes = json.whole("free_inodes");
  status.refused_connections = json.object("last_minute").whole("refused_connections");
  status.is_learner = json["voter"].IsFalse();
  status.version = json.text("version");
  status.is_protected = json["protected"].IsTrue();
  status.cluster_version = json.whole("cluster_version");
  status.format = json.whole("format");
  status.highest_version = json.whole("highest_version");
  status.memory = memory_in(json["memory"]);
  if (const JsonFields disk = json["disk"]; json["disk"].IsObject()) {
    const JsonFields accounts = disk["accounts"];
    status.disk = {disk.whole("capacity"), accounts.whole("log"), accounts.whole("snapshots"),
                   disk.whole("keys")};
  }
  status.differences = json.whole("differences");
  status.is_current = !json["current"].IsFalse();
  status.election_timeout_max = std::chrono::milliseconds(json.whole("election_timeout_max_ms"));
  if (value.HasMember("time_ms")) status.machine = machine_in(json, asked_at);
  for (const JsonFields each : json.list("ignored_callers"))
    status.ignored_callers.emplace_back(each.whole("id"), each.text("address"));
  status.own_line = json.text("own_line");
  for (const JsonFields each : json.list("differing_dials"))
    status.differing_dials[each.whole("id")] = each.text("address");
  for (const rapidjson::Value& each : json.list("foreign_callers")) {
    if (each.IsUint64()) status.foreign_callers.push_back(each.GetUint64());
  }
  for (const JsonFields each : json.list("replacements")) {
    if (!each.text("waits").empty())
      status.waiting_replacements[each.whole("lost")] = each.text("waits");
  }
  status.completed_replacements = json.whole("replaced");
  if (json["substitute_age"].IsUint64())
    status.substitute_age = std::chrono::seconds(json.whole("substitute_age"));
  read_past_events(json, status);
  read_alarms(json, status);
  for (const rapidjson::Value& node : json.list("nodes")) {
    if (node.IsString()) status.nodes.emplace_back(node.GetString());
  }
  return status;
}

// The given node's own status counts even if its client URL leads elsewhere.
std::vector<StatusRow> statuses_of_all(const NodeStatus& given,
                                       const std::vector<SeenMember>& seen) {
  std::vector<StatusRow> all;
  for (const SeenMember& each : seen) {
    const auto is_its_own = [&](const NodeStatus& node) {
      return node.is_reachable && node.id == each.id.value_or(node.id) &&
             (node.cluster == given.cluster || node.phase == "forming" || given.phase == "forming");
    };
    NodeStatus node{.address = each.direct.address, .is_searching = each.direct.is_searching};
    if (each.is_direct) {
      node = each.direct;
    } else if (each.id == given.id) {
      node = given;
    } else if (is_outside(seen, given) && is_its_own(each.relayed)) {
      node = each.relayed;
    }
    all.push_back({std::move(node), each.id});
  }
  return all;
}

}  // namespace

NodeStatus ask_status(const std::string& address, std::chrono::milliseconds timeout) {
  Api api(timeout);
  return ask_status(api, address);
}

NodeStatus ask_status(Api& api, const std::string& address) {
  const std::int64_t asked_at = ms_since_1970();
  const Reply reply = api.send(address, "GET", "/status", "");
  NodeStatus status = node_status_in(document_in(reply), address, asked_at);
  status.tls_problem = reply.tls_problem;
  if (reply.delivery == Delivery::kAnswered && !status.is_reachable)
    status.refusal = text_of(reply.body, "error");
  status.is_searching = status.refusal.starts_with(net::api::kLooksForCluster);
  status.is_protected |= status.refusal.starts_with(net::api::kProtectedNode);
  status.is_overloaded = reply.status == 503 && !status.is_searching && !status.is_protected;
  return status;
}

std::map<std::uint64_t, NodeStatus> ask_statuses_through(const std::string& address,
                                                         std::chrono::milliseconds timeout) {
  // The node may answer with statuses that it has collected for an earlier request.
  constexpr std::int64_t kOldestStatusMs = 2000;
  const std::int64_t asked_at = ms_since_1970() - kOldestStatusMs;
  const rapidjson::Document json = document_in(Api(timeout).send(address, "GET", "/cluster", ""));
  std::map<std::uint64_t, NodeStatus> all;
  for (const JsonFields each : JsonFields(json).list("members"))
    all[each.whole("id")] = node_status_in(each["status"], each.text("address"), asked_at);
  return all;
}

int run_status(const StatusOptions& options) {
  const NodeStatus asked = ask_status(options.address, time_left_of(options.timeout));
  if (!asked.refusal.empty())
    return unreachable(
        fmt::format("{} answers: {}", options.address, escape_unprintable(asked.refusal)));
  if (!asked.is_reachable) {
    return unreachable(fmt::format("no node could be reached at {} within {} ms", options.address,
                                   options.timeout.count()));
  }
  const NodeStatus* leader = nullptr;
  const std::vector<SeenMember> seen = see_members(asked, time_left_of(options.timeout));
  const std::vector<StatusRow> all = statuses_of_all(asked, seen);
  for (const auto& [node, id] : all) {
    const bool leads = node.is_reachable && node.role == "leader";
    if (leads && (leader == nullptr || node.term > leader->term)) leader = &node;
  }
  options.json ? print_status_json(all, leader) : print_status_table(all, leader);
  const auto has_data = [is_hidden = is_outside(seen, asked)](const SeenMember& each) {
    return each.relayed.phase == "running" || (!is_hidden && each.direct.phase == "running");
  };
  if (asked.awaits_init && std::ranges::none_of(seen, has_data)) {
    std::fflush(stdout);
    fail("the node waits " + node::waits_for_init(options.address));
  }
  if (leader == nullptr && asked.leader && time_left_of(options.timeout) < options.timeout / 2) {
    fmt::print(stderr,
               "vesperctl: {} follows a leader that was not seen in time. On a slow link, raise "
               "--timeout\n",
               options.address);
  }
  return leader == nullptr ? kFail : kSuccess;
}

}  // namespace vesper::ctl
