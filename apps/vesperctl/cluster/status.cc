#include "apps/vesperctl/cluster/status.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdio>

#include "apps/vesperctl/client/api.h"
#include "apps/vesperctl/commands.h"
#include "apps/vesperctl/keys/request.h"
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

void print_row(const NodeStatus& node) {
  if (!node.is_reachable) {
    fmt::print("{:<5} {:<28} unreachable\n", "-", node.address);
    return;
  }
  const bool is_learner = node.is_learner && node.role == "follower";
  const std::string role = node.phase != "running" ? node.phase
                           : is_learner            ? "learner"
                                                   : node.role;
  const std::string leader = node.leader ? fmt::format("n{}", *node.leader) : "-";
  const std::string lost = node.lost.empty() ? "" : "  in doubt: " + node.lost;
  fmt::print("{:<5} {:<28} {:<13} {:>6} {:>9} {:>9} {:>9} {:>8} {:>8}{}{}\n",
             fmt::format("n{}", node.id), node.address, role, node.term, node.commit, node.applied,
             node.last, node.keys, leader, node.is_disk_full ? "  disk full" : "", lost);
}

// Null: there is no such reply.
rapidjson::Document document_in(const Reply& reply) {
  return reply.status == 200 ? net::parse_json(reply.body) : rapidjson::Document();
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
  status.role = json.text("role");
  status.term = json.whole("term");
  if (json["leader"].IsUint64()) status.leader = json.whole("leader");
  status.commit = json.whole("commit");
  status.applied = json.whole("applied");
  status.last = json.whole("last");
  status.keys = json.whole("keys");
  status.cluster = json.text("cluster");
  status.snapshot = json.whole("snapshot");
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
  if (value.HasMember("highest_version")) {
    status.cluster_version = json.whole("cluster_version");
    status.format = json.whole("format");
    status.highest_version = json.whole("highest_version");
  }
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
  for (const rapidjson::Value& node : json.list("nodes")) {
    if (node.IsString()) status.nodes.emplace_back(node.GetString());
  }
  return status;
}

// Client URLs may not lead to their members from here, as when all advertise 127.0.0.1. Then the
// asked node collects the statuses through the peer URLs.
std::vector<NodeStatus> statuses_of_all(const NodeStatus& asked,
                                        std::chrono::milliseconds timeout) {
  std::vector<NodeStatus> all;
  for (const std::string& address : asked.nodes) all.push_back(ask_status(address, timeout));
  const auto is_asked = [&](const NodeStatus& node) {
    return node.is_reachable && node.id == asked.id;
  };
  if (std::ranges::count_if(all, is_asked) == 1) return all;
  const std::int64_t asked_at = ms_since_1970();
  const rapidjson::Document json =
      document_in(Api(3 * timeout).send(asked.address, "GET", "/cluster", ""));
  const auto members = JsonFields(json).list("members");
  if (members.empty()) return all;
  all.clear();
  for (const JsonFields each : members) {
    all.push_back(each.whole("id") == asked.id
                      ? asked
                      : node_status_in(each["status"], each.text("address"), asked_at));
  }
  return all;
}

}  // namespace

NodeStatus ask_status(const std::string& address, std::chrono::milliseconds timeout) {
  const std::int64_t asked_at = ms_since_1970();
  const Reply reply = Api(timeout).send(address, "GET", "/status", "");
  NodeStatus status = node_status_in(document_in(reply), address, asked_at);
  status.tls_problem = reply.tls_problem;
  status.is_overloaded = reply.status == 503;
  return status;
}

int run_status(const StatusOptions& options) {
  const NodeStatus asked = ask_status(options.address, options.timeout);
  if (!asked.is_reachable) {
    return unreachable(fmt::format("no node could be reached at {} within {} ms", options.address,
                                   options.timeout.count()));
  }
  fmt::print("{:<5} {:<28} {:<13} {:>6} {:>9} {:>9} {:>9} {:>8} {:>8}\n", "node", "address", "role",
             "term", "commit", "applied", "last", "keys", "follows");
  const NodeStatus* leader = nullptr;
  const std::vector<NodeStatus> all = statuses_of_all(asked, options.timeout);
  for (const NodeStatus& node : all) {
    print_row(node);
    const bool leads = node.is_reachable && node.role == "leader";
    if (leads && (leader == nullptr || node.term > leader->term)) leader = &node;
  }
  if (leader == nullptr) {
    fmt::print("no leader\n");
    return kFail;
  }
  fmt::print("leader: n{} {} in term {}\n", leader->id, leader->address, leader->term);
  return kSuccess;
}

}  // namespace vesper::ctl
