#include "net/api/status.h"

#include <fmt/format.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include <iterator>

#include "core/base/version.h"
#include "net/api/replies.h"
#include "net/json/json.h"
#include "net/runtime.h"

namespace vesper::net::api {

namespace {

const char* phase_name(node::Phase phase) {
  switch (phase) {
    case node::Phase::kForming:
      return "forming";
    case node::Phase::kRunning:
      return "running";
    case node::Phase::kStopped:
      return "stopped";
  }
  VESPER_UNREACHABLE();
}

// A node's id, or null.
std::string node_text(const std::optional<NodeId>& id) {
  return id ? std::to_string(id->value()) : "null";
}

// What the node's disk has lost, until it is repaired.
void append_doubt(const std::optional<node::DoubtView>& doubt, std::string& body) {
  body += R"(,"doubt":)";
  if (!doubt) {
    body += "null";
    return;
  }
  fmt::format_to(std::back_inserter(body), R"({{"term":{},"first":{},"last":{},"where":)",
                 doubt->term.value(), doubt->first.value(), doubt->last.value());
  append_json_string(doubt->where, body);
  body += '}';
}

// What vesperctl doctor needs to know about the machine.
void append_machine(const Runtime& runtime, std::string& body) {
  using namespace std::chrono;
  auto out = std::back_inserter(body);
  const Vitals& vitals = runtime.vitals();
  const Vitals::Period minute = vitals.period(std::min<std::size_t>(60, vitals.seconds()));
  fmt::format_to(out, R"(,"time_ms":{},"disk_free":{},"store_limit":{})",
                 duration_cast<milliseconds>(system_clock::now().time_since_epoch()).count(),
                 free_bytes(runtime.data_directory()), runtime.memory().keys_max);
  fmt::format_to(out, R"(,"last_minute":{{"syncs":{},"sync_median_ms":{:.2f},"leaders":{}}})",
                 minute.syncs.all(), minute.syncs.quantile_ms(0.5), minute.leaders);
  const auto ends = runtime.certificate_ends();
  if (!ends) return;
  fmt::format_to(out, R"(,"certificate_ends":{},"authority_ends":{})", ends->own, ends->authority);
}

void append_memory(const MemoryReport& memory, std::string& body) {
  auto out = std::back_inserter(body);
  fmt::format_to(out,
                 R"(,"history_limit":{},"memory":{{"limit":{},"usable":{},"cluster_limit":{},)"
                 R"("resident":{},"accounts":{{)",
                 memory.node.history_max, memory.node.limit, memory.node.usable,
                 memory.node.cluster_limit, memory.resident);
  for (const auto& [name, bytes] : memory.accounts)
    fmt::format_to(out, R"({}"{}":{})", body.ends_with('{') ? "" : ",", name, bytes);
  body += "}}";
}

// For each second, oldest first: the requests, and their median and p99 in ms.
void append_recent(const Vitals& vitals, std::string& body) {
  body += R"(,"recent":[)";
  for (std::size_t ago = vitals.seconds(); ago-- > 0;) {
    const Histogram::Counts times = vitals.period(1, ago).requests;
    fmt::format_to(std::back_inserter(body), "[{},{:.2f},{:.2f}]{}", times.all(),
                   times.quantile_ms(0.5), times.quantile_ms(0.99), ago > 0 ? "," : "");
  }
  body += ']';
}

}  // namespace

std::uint64_t free_bytes(const std::string& directory) {
  struct statvfs space {};
  if (::statvfs(directory.c_str(), &space) != 0) return 0;
  // For a file system without a size. Every reader of JSON holds this number exactly.
  constexpr std::uint64_t kUnlimited = std::uint64_t{1} << 53;
  return space.f_blocks == 0 ? kUnlimited : space.f_bavail * space.f_frsize;
}

HttpReply status_reply(const StatusFacts& facts) {
  const node::NodeView& view = facts.runtime.view();
  const AddressBook& book = facts.runtime.addresses();
  HttpReply reply;
  auto out = std::back_inserter(reply.body);
  fmt::format_to(out, R"({{"id":{},"address":)", view.id.value());
  append_address(book.client_line_of(view.id), reply.body);
  fmt::format_to(out, R"(,"phase":"{}","role":"{}","term":{},"vote":{},"leader":{})",
                 phase_name(view.phase), node::role_name(view.role), view.term.value(),
                 node_text(view.vote), node_text(view.leader));
  reply.body += R"(,"leader_address":)";
  append_address(book.client_line_of(view.leader), reply.body);
  fmt::format_to(out, R"(,"commit":{},"applied":{},"last":{},"durable":{})", view.commit.value(),
                 view.applied.value(), view.last.value(), view.durable.value());
  fmt::format_to(out, R"(,"base":{},"snapshot":{},"restored":{},"keys":{},"sessions":{})",
                 view.base.value(), view.snapshot.value(), view.restored, view.keys, view.sessions);
  fmt::format_to(out, R"(,"configuration":{},"joint":{},"voter":{})", view.configuration.value(),
                 view.is_joint, view.is_voter);
  fmt::format_to(out, R"(,"lease_reads":{},"follower_reads":{})", view.lease_reads,
                 view.follower_reads);
  fmt::format_to(out, R"(,"disk_full":{},"log_room":{},"snapshot_bytes":{})", view.disk_full,
                 view.log_room, view.snapshot_bytes);
  fmt::format_to(out, R"(,"checks":{},"differences":{})", view.checks, view.differences);
  if (const kv::Store* store = facts.runtime.store()) {
    fmt::format_to(out, R"(,"revision":{},"compacted":{},"store_size":{},"history_size":{})",
                   store->keys().revision(), store->keys().compacted(), store->memory(),
                   store->keys().history_memory());
    fmt::format_to(out, R"(,"auth":{})", store->users().is_enabled());
  }
  const node::Versions versions = facts.runtime.versions();
  fmt::format_to(out, R"(,"cluster_version":{},"format":{},"highest_version":{})",
                 versions.cluster ? fmt::to_string(versions.cluster->value()) : "null",
                 versions.format.value(), kNewestVersion.value());
  fmt::format_to(out, R"(,"current":{},"election_timeout_max_ms":{})", view.is_current,
                 facts.runtime.config().raft.election_timeout_max.nanoseconds() / 1'000'000);
  append_doubt(view.doubt, reply.body);
  append_machine(facts.runtime, reply.body);
  append_memory(facts.memory, reply.body);
  if (facts.with_recent) append_recent(facts.runtime.vitals(), reply.body);
  fmt::format_to(out, R"(,"state_hash":"{:016x}","cluster":"{:016x}","incarnation":"{:016x}")",
                 view.state_hash, view.cluster.value(), view.incarnation.value());
  fmt::format_to(out, R"(,"version":"{}","pid":{},"uptime":{:.3f},"connections":{},"nodes":[)",
                 kVesperVersion, ::getpid(), facts.uptime_seconds, facts.connections);
  for (const std::string& node : book.client_lines()) {
    if (!reply.body.ends_with('[')) reply.body += ',';
    append_json_string(node, reply.body);
  }
  reply.body += "]}";
  return reply;
}

}  // namespace vesper::net::api
