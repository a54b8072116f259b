#include "apps/vesperctl/status.h"

#include <fmt/core.h>
#include <rapidjson/document.h>

#include <algorithm>
#include <cstdio>

#include "apps/vesperctl/api.h"
#include "apps/vesperctl/request.h"

namespace vesper::ctl {

namespace {

// These return an empty value if the member is missing or has another type.
const rapidjson::Value& find(const rapidjson::Value& from, const char* name) {
  static const rapidjson::Value kNone;
  if (!from.IsObject()) return kNone;
  const auto found = from.FindMember(name);
  return found == from.MemberEnd() ? kNone : found->value;
}

std::uint64_t number(const rapidjson::Value& from, const char* name) {
  const rapidjson::Value& value = find(from, name);
  return value.IsUint64() ? value.GetUint64() : 0;
}

std::string text(const rapidjson::Value& from, const char* name) {
  const rapidjson::Value& value = find(from, name);
  return value.IsString() ? value.GetString() : "";
}

std::int64_t ms_since_1970() {
  using namespace std::chrono;
  return duration_cast<milliseconds>(system_clock::now().time_since_epoch()).count();
}

// The node has read its clock between the question and now.
NodeStatus::Machine machine_in(const rapidjson::Value& json, std::int64_t asked_at) {
  const auto time = [&](const char* name) { return static_cast<std::int64_t>(number(json, name)); };
  const rapidjson::Value& minute = find(json, "last_minute");
  const rapidjson::Value& median = find(minute, "sync_median_ms");
  const std::int64_t its = time("time_ms");
  return {.clock_offset_ms = its - std::max(asked_at, std::min(its, ms_since_1970())),
          .disk_free = number(json, "disk_free"),
          .store_size = number(json, "store_size"),
          .store_limit = number(json, "store_limit"),
          .certificate_ends = time("certificate_ends"),
          .authority_ends = time("authority_ends"),
          .syncs = number(minute, "syncs"),
          .sync_median_ms = median.IsNumber() ? median.GetDouble() : 0,
          .leaders = number(minute, "leaders")};
}

NodeStatus::Memory memory_in(const rapidjson::Value& json) {
  NodeStatus::Memory memory{number(json, "limit"), number(json, "resident"),
                            number(json, "usable")};
  for (const char* const name :
       {"keys", "history", "log", "snapshots", "requests", "replies", "watchers"})
    memory.accounts.emplace_back(name, number(find(json, "accounts"), name));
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
  rapidjson::Document json;
  if (reply.delivery == Delivery::kAnswered && reply.status == 200)
    json.Parse<rapidjson::kParseIterativeFlag>(reply.body.data(), reply.body.size());
  return json;
}

NodeStatus node_status_in(const rapidjson::Value& json, const std::string& address,
                          std::int64_t asked_at) {
  NodeStatus status;
  status.address = address;
  if (!json.IsObject()) return status;

  status.is_reachable = true;
  status.id = number(json, "id");
  status.pid = number(json, "pid");
  status.phase = text(json, "phase");
  status.role = text(json, "role");
  status.term = number(json, "term");
  if (find(json, "leader").IsUint64()) status.leader = number(json, "leader");
  status.commit = number(json, "commit");
  status.applied = number(json, "applied");
  status.last = number(json, "last");
  status.keys = number(json, "keys");
  status.cluster = text(json, "cluster");
  status.snapshot = number(json, "snapshot");
  status.snapshot_bytes = number(json, "snapshot_bytes");
  status.is_disk_full = find(json, "disk_full").IsTrue();
  status.lost = text(find(json, "doubt"), "where");
  status.lost_files = text(json, "lost_files");
  status.ailment = text(json, "ailment");
  status.commit_wait_ms = number(json, "commit_wait_ms");
  status.disk_wait_ms = number(json, "disk_wait_ms");
  if (json.HasMember("free_inodes")) status.free_inodes = number(json, "free_inodes");
  status.refused_connections = number(find(json, "last_minute"), "refused_connections");
  status.is_learner = find(json, "voter").IsFalse();
  status.version = text(json, "version");
  if (json.HasMember("highest_version")) {
    status.cluster_version = number(json, "cluster_version");
    status.format = number(json, "format");
    status.highest_version = number(json, "highest_version");
  }
  status.memory = memory_in(find(json, "memory"));
  if (const rapidjson::Value& disk = find(json, "disk"); disk.IsObject()) {
    const rapidjson::Value& accounts = find(disk, "accounts");
    status.disk = {number(disk, "capacity"), number(accounts, "log"), number(accounts, "snapshots"),
                   number(disk, "keys")};
  }
  status.differences = number(json, "differences");
  status.is_current = !find(json, "current").IsFalse();
  status.election_timeout_max = std::chrono::milliseconds(number(json, "election_timeout_max_ms"));
  if (json.HasMember("time_ms")) status.machine = machine_in(json, asked_at);
  const rapidjson::Value& callers = find(json, "ignored_callers");
  for (rapidjson::SizeType i = 0; callers.IsArray() && i < callers.Size(); ++i)
    status.ignored_callers.emplace_back(number(callers[i], "id"), text(callers[i], "address"));
  const rapidjson::Value& nodes = find(json, "nodes");
  for (rapidjson::SizeType i = 0; nodes.IsArray() && i < nodes.Size(); ++i) {
    if (nodes[i].IsString()) status.nodes.emplace_back(nodes[i].GetString());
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
  const rapidjson::Value& members = find(json, "members");
  if (!members.IsArray() || members.Empty()) return all;
  all.clear();
  for (const rapidjson::Value& each : members.GetArray()) {
    all.push_back(number(each, "id") == asked.id
                      ? asked
                      : node_status_in(find(each, "status"), text(each, "address"), asked_at));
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
    fmt::print(stderr, "vesperctl: no node could be reached at {} within {} ms\n", options.address,
               options.timeout.count());
    return kUnreachable;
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
