#include "net/api/metrics.h"

#include <fmt/core.h>

#include "core/base/version.h"
#include "net/api/status.h"
#include "net/runtime.h"

namespace vesper::net::api {

namespace {

// By GrpcCode.
constexpr std::string_view kCodeNames[kGrpcCodes] = {
    "OK",       "Canceled",       "Unknown",          "InvalidArgument",   "DeadlineExceeded",
    "NotFound", "AlreadyExists",  "PermissionDenied", "ResourceExhausted", "FailedPrecondition",
    "Aborted",  "OutOfRange",     "Unimplemented",    "Internal",          "Unavailable",
    "DataLoss", "Unauthenticated"};

struct MetricsText {
  std::string text;
  std::string_view family;

  void begin(std::string_view name, std::string_view type, std::string_view help) {
    text += fmt::format("# HELP {0} {1}\n# TYPE {0} {2}\n", family = name, help, type);
  }
  void sample(std::string_view suffix, std::string_view labels, auto value) {
    text += labels.empty() ? fmt::format("{}{} {}\n", family, suffix, value)
                           : fmt::format("{}{}{{{}}} {}\n", family, suffix, labels, value);
  }
  // Prometheus requires that counters, and only they, end in _total.
  void number(std::string_view name, auto value, std::string_view help) {
    begin(name, name.ends_with("_total") ? "counter" : "gauge", help);
    sample("", "", static_cast<std::uint64_t>(value));
  }
  void buckets(const std::string& labels, const Histogram& times) {
    std::uint64_t count = 0;
    const Histogram::Counts counts = times.counts();
    for (std::size_t i = 0; i <= Histogram::kBounds; ++i) {
      const std::chrono::duration<double> bound = Histogram::bound(i);
      const std::string le = i < Histogram::kBounds ? fmt::format("{}", bound.count()) : "+Inf";
      sample("_bucket", labels + (labels.empty() ? "le=\"" : ",le=\"") + le + '"',
             count += counts.of[i]);
    }
    sample("_sum", labels, times.seconds());
    sample("_count", labels, count);
  }
};

void add_node_metrics(const Runtime& runtime, MetricsText& to) {
  const node::NodeView& view = runtime.view();
  to.number("etcd_server_has_leader", view.leader.has_value(), "Whether this node knows a leader.");
  to.number("etcd_server_is_leader", view.role == node::Role::kLeader, "Whether it is the leader.");
  to.number("etcd_server_is_learner", !view.is_voter, "Whether it has no vote.");
  to.number("etcd_server_leader_changes_seen_total", runtime.vitals().leaders(),
            "Terms in which it has known a leader.");
  to.number("etcd_server_proposals_committed_total", view.commit.value(), "Committed entries.");
  to.number("etcd_server_proposals_applied_total", view.applied.value(), "Applied entries.");
  to.number("etcd_server_proposals_pending", view.last.value() - view.applied.value(),
            "Entries that are not applied yet.");
  to.number("etcd_network_peer_sent_bytes_total", runtime.vitals().bytes_sent, "To other nodes.");
  to.number("etcd_network_peer_received_bytes_total", runtime.vitals().bytes_received,
            "From other nodes.");
  to.number("vesper_disk_full", view.disk_full, "Whether its disk has refused space.");
  to.number("vesper_log_in_doubt", view.doubt.has_value(),
            "Whether its disk has lost entries that are not repaired yet.");
  to.number("vesper_state_differences_total", view.differences,
            "How often another node had a different state.");
  to.begin("etcd_disk_wal_fsync_duration_seconds", "histogram", "The time of a sync of the log.");
  to.buckets("", runtime.log_syncs());
  to.begin("vesper_commit_duration_seconds", "histogram",
           "From a leader's append of entries to their commit.");
  to.buckets("", runtime.vitals().commits());
  to.begin("vesper_request_duration_seconds", "histogram",
           "From a client's request to its reply, on all APIs; without streams.");
  to.buckets("", runtime.vitals().requests());
}

void add_machine_metrics(const Runtime& runtime, MetricsText& to) {
  to.begin("vesper_build_info", "gauge", "The version of vesperd.");
  to.sample("", fmt::format(R"(version="{}")", kVesperVersion), 1);
  to.begin("process_cpu_seconds_total", "counter", "User and system time.");
  to.sample("", "", static_cast<double>(std::clock()) / CLOCKS_PER_SEC);
  to.number("vesper_disk_free_bytes", free_bytes(runtime.data_directory()),
            "Free space for the data directory.");
  const auto ends = runtime.certificate_ends();
  if (!ends) return;
  to.number("vesper_certificate_expiry_timestamp_seconds", std::min(ends->own, ends->authority),
            "When this node's certificate or its authority expires.");
}

void add_memory_metrics(const MemoryReport& memory, MetricsText& to) {
  to.number("process_resident_memory_bytes", memory.resident, "The memory in use.");
  to.number("vesper_memory_limit_bytes", memory.node.limit, "The memory that this node may use.");
  to.begin("vesper_memory_bytes", "gauge", "What counts against that limit.");
  for (const auto& [name, bytes] : memory.accounts)
    to.sample("", fmt::format(R"(account="{}")", name), bytes);
}

void add_store_metrics(const kv::Store& store, std::uint64_t limit, MetricsText& to) {
  to.number("etcd_server_quota_backend_bytes", limit, "The limit of the store's size.");
  to.number("etcd_mvcc_db_total_size_in_bytes", store.memory(), "What counts against the limit.");
  to.number("etcd_mvcc_db_total_size_in_use_in_bytes", store.memory(),
            "The same: nothing needs defragmenting.");
  to.number("etcd_debugging_mvcc_current_revision", store.keys().revision(), "The revision.");
  to.number("etcd_debugging_mvcc_compact_revision", store.keys().compacted(),
            "The oldest revision that can be read.");
  to.number("vesper_keys", store.size(), "The number of keys.");
  to.number("vesper_history_bytes", store.keys().history_memory(), "The size of old versions.");
}

std::string labels_of(const etcd::Method& method) {
  const std::size_t slash = method.grpc_path.rfind('/');
  constexpr std::string_view kTypes[] = {"unary", "unary", "server_stream", "bidi_stream"};
  return fmt::format(R"(grpc_method="{}",grpc_service="{}",grpc_type="{}")",
                     method.grpc_path.substr(slash + 1), method.grpc_path.substr(1, slash - 1),
                     kTypes[static_cast<std::size_t>(method.shape)]);
}

void add_call_metrics(const etcd::Calls::Totals& calls, MetricsText& to) {
  to.begin("grpc_server_started_total", "counter", "gRPC calls that have begun.");
  for (const auto& [method, total] : calls) to.sample("", labels_of(*method), total.started);
  to.begin("grpc_server_handled_total", "counter", "gRPC calls that have ended.");
  for (const auto& [method, ended] : calls) {
    for (std::size_t code = 0; code < kGrpcCodes; ++code) {
      // Zeros too: Prometheus does not see the step from nothing to one.
      to.sample("", fmt::format(R"(grpc_code="{}",{})", kCodeNames[code], labels_of(*method)),
                ended.by_code[code]);
    }
  }
  to.begin("grpc_server_handling_seconds", "histogram", "From a call's start to its end.");
  for (const auto& [method, ended] : calls) to.buckets(labels_of(*method), ended.times);
}

}  // namespace

HttpReply metrics_reply(const Runtime& runtime, const etcd::Calls::Totals& calls,
                        std::size_t connections, const MemoryReport& memory) {
  MetricsText to;
  add_node_metrics(runtime, to);
  add_machine_metrics(runtime, to);
  if (runtime.store()) add_store_metrics(*runtime.store(), memory.node.keys_max, to);
  add_memory_metrics(memory, to);
  to.number("vesper_connections", connections, "Open connections from clients and other nodes.");
  add_call_metrics(calls, to);
  return {.body = std::move(to.text), .content_type = "text/plain; version=0.0.4; charset=utf-8"};
}

}  // namespace vesper::net::api
