#include "net/api/monitor/metrics.h"

#include <fmt/format.h>
#include <numeric>

#include "core/base/version.h"
#include "core/service/health.h"
#include "net/api/monitor/process.h"
#include "net/api/monitor/status.h"
#include "net/disk/room.h"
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
    sample("", "", +value);  // a bool as 0 or 1
  }
  // For etcd's names that break this rule.
  void gauge(std::string_view name, std::uint64_t value, std::string_view help) {
    begin(name, "gauge", help);
    sample("", "", value);
  }
  void counter(std::string_view name, std::uint64_t value, std::string_view help) {
    begin(name, "counter", help);
    sample("", "", value);
  }
  void info(std::string_view name, std::string_view label, std::string_view value,
            std::string_view help) {
    begin(name, "gauge", help);
    sample("", fmt::format(R"({}="{}")", label, value), 1);
  }
  void by_reason(std::string_view name, std::span<const Reason> reasons,
                 std::span<const std::uint64_t> counts, std::string_view help) {
    begin(name, "counter", help);
    for (std::size_t i = 0; i < counts.size(); ++i)
      sample("", fmt::format(R"(reason="{}")", reasons[i].label), counts[i]);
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
  const node::NodeCounts counts = runtime.counts();
  to.number("etcd_server_has_leader", view.leader.has_value(), "Whether this node knows a leader.");
  to.number("etcd_server_is_leader", view.role == node::Role::kLeader,
            "Whether this node is the leader.");
  to.number("etcd_server_is_learner", !view.is_voter,
            "Whether this node is a learner, which has no vote.");
  to.number("etcd_server_leader_changes_seen_total", runtime.vitals().leaders(),
            "Terms in which this node has known a leader.");
  to.gauge("etcd_server_proposals_committed_total", view.commit.value(),
           "The index of the last committed Raft entry.");
  to.gauge("etcd_server_proposals_applied_total", view.applied.value(),
           "The index of the last applied Raft entry.");
  to.number("etcd_server_proposals_pending", view.last.value() - view.applied.value(),
            "Raft entries that are not applied yet.");
  to.number("etcd_server_proposals_failed_total", counts.failed_writes,
            "Writes that timed out, were cancelled, or were lost with their leader.");
  const node::ReasonCounts& reasons = runtime.reasons();
  to.number("vesper_overload_refusals_total",
            std::reduce(reasons.refusals.begin(), reasons.refusals.end()),
            "Requests that the store refused without effect, because of overload.");
  to.by_reason("vesper_refusals_total", node::kOverloads, reasons.refusals,
               "Requests refused because of overload, by the limit that was reached.");
  to.by_reason("vesper_handovers_total", node::kAilments, reasons.handovers,
               "Attempts to give up the leadership that no operator asked for.");
  to.by_reason("vesper_snapshots_total", node::kSnapshotCauses, reasons.snapshots,
               "Snapshots that this node has made, received or loaded.");
  to.number("vesper_write_backlog", counts.backlog,
            "Writes that wait to be admitted to the Raft log.");
  to.number("etcd_server_slow_apply_total", runtime.vitals().slow_applies(),
            "Event loop iterations that applied entries and took more than 100 ms.");
  to.number("etcd_server_heartbeat_send_failures_total", runtime.vitals().peers.late_heartbeats(),
            "Heartbeats sent more than one heartbeat interval late.");
  to.number("etcd_network_client_grpc_received_bytes_total", runtime.vitals().grpc_bytes_received,
            "Bytes of messages received from gRPC clients.");
  to.number("etcd_network_client_grpc_sent_bytes_total", runtime.vitals().grpc_bytes_sent,
            "Bytes of messages sent to gRPC clients.");
  to.gauge("etcd_debugging_mvcc_watch_stream_total", counts.watches.streams, "Open watch streams.");
  to.gauge("etcd_debugging_mvcc_watcher_total", counts.watches.watchers, "Open watchers.");
  to.gauge("etcd_debugging_mvcc_slow_watcher_total", counts.watches.behind,
           "Watchers that lag behind the store.");
  to.number("vesper_disk_full", view.disk_full, "Whether the data volume is full.");
  to.number("vesper_commit_wait_seconds",
            std::chrono::duration<double>(runtime.vitals().commit_wait()).count(),
            "The age of this leader's oldest uncommitted entry.");
  to.number("vesper_disk_wait_seconds",
            std::chrono::duration<double>(runtime.vitals().disk_wait()).count(),
            "How long pending WAL writes have made no progress.");
  to.number("vesper_follower_sick", view.ailment.has_value(),
            "Whether this follower refuses requests because it cannot serve them in time.");
  to.number("vesper_refused_connections_total", runtime.vitals().refused_connections,
            "Connections refused at the connection limit.");
  const Room room = runtime.disk_room().value_or(Room());
  to.number("vesper_disk_free_inodes", room.free_inodes.value_or(UINT32_MAX),
            "Free inodes on the data volume; 4294967295 if they are not limited.");
  to.number("vesper_files_lost", runtime.is_stranded(),
            "Whether data files were deleted, renamed or replaced while this node ran.");
  to.number("vesper_ignored_callers", runtime.links().ignored_callers().size(),
            "Processes that connect as a member, but do not answer at that member's address.");
  to.number("vesper_log_in_doubt", view.doubt.has_value(),
            "Whether the WAL has lost entries that are not repaired yet.");
  to.number("vesper_wal_corruptions_total", runtime.corruptions().count(),
            "How often the disk has corrupted or lost a part of the WAL. Survives a restart.");
  to.number("vesper_wal_corruption_timestamp_seconds", runtime.corruptions().time(),
            "When the last of these corruptions was found; 0 if never.");
  to.number("vesper_state_differences_total", view.differences,
            "Consistency checks in which another member's state differed from this node's.");
}

void add_replacement_metrics(const Runtime& runtime, MetricsText& to) {
  const node::ReplacementReport replacements = runtime.replacements();
  to.number("vesper_substitute_timestamp_seconds", runtime.substitute_since(),
            "When this node's data directory began as an automatic replacement; 0: it did not.");
  to.number("vesper_replacements_total", replacements.completed,
            "Automatic replacements of a member that this node has seen complete.");
  to.number("vesper_replacements_pending",
            replacements.waiting.size() + (replacements.running ? 1 : 0),
            "Automatic replacements that are in progress, or that this node has just refused.");
}

void add_latency_metrics(const Runtime& runtime, MetricsText& to) {
  to.begin("etcd_disk_wal_fsync_duration_seconds", "histogram",
           "The latency of an fsync of the WAL.");
  to.buckets("", runtime.log_syncs());
  to.begin("etcd_disk_backend_commit_duration_seconds", "histogram",
           "The latency of an fsync of a snapshot, or of a new WAL segment.");
  to.buckets("", runtime.file_syncs());
  to.begin("vesper_commit_duration_seconds", "histogram",
           "The time from a leader's append of entries to their commit.");
  to.buckets("", runtime.vitals().commits());
  to.begin("vesper_request_duration_seconds", "histogram",
           "The latency of client requests on all APIs, excluding streams.");
  to.buckets("", runtime.vitals().requests());
}

void add_activity_metrics(const Runtime& runtime, MetricsText& to) {
  const Vitals& vitals = runtime.vitals();
  to.counter("etcd_server_health_success", vitals.health_successes,
             "Requests for /health that found this node healthy.");
  to.counter("etcd_server_health_failures", vitals.health_failures,
             "Requests for /health that found this node unhealthy.");
  to.number("etcd_server_slow_read_indexes_total", vitals.timed_out_reads,
            "Reads of etcd's API that timed out at this node, or found no leader.");
  to.number("etcd_server_read_indexes_failed_total", vitals.failed_read_indexes,
            "Requests for a read index that Raft gave up, as after the loss of a leader.");
  to.number("etcd_debugging_mvcc_events_total", vitals.watch_events, "Events sent to watchers.");
  to.gauge("etcd_debugging_mvcc_pending_events_total", vitals.pending_watch_events,
           "Events queued on watch streams whose output is not completely sent yet.");
  to.number("etcd_debugging_lease_granted_total", vitals.leases_granted,
            "Lease grants that this node has applied.");
  to.number("etcd_debugging_lease_renewed_total", vitals.leases_renewed,
            "Lease renewals by clients of this node.");
  to.number("etcd_debugging_lease_revoked_total", vitals.leases_revoked,
            "Lease revocations that this node has applied, including expiries.");
  to.number("etcd_debugging_server_lease_expired_total", vitals.leases_expired,
            "Leases that expired while this node was the leader.");
  to.begin("etcd_debugging_snap_save_total_duration_seconds", "histogram",
           "The time to write a snapshot of this node's state to disk.");
  to.buckets("", runtime.snapshot_saves());
}

std::string hex_member_id(NodeId node) {
  return fmt::format("{:x}", service::member_id(node));
}

void add_peer_metrics(const Runtime& runtime, MetricsText& to) {
  const auto& peers = runtime.vitals().peers.all();
  const auto label = [](std::string_view name, NodeId id) {
    return fmt::format(R"({}="{}")", name, hex_member_id(id));
  };
  to.begin("etcd_network_peer_sent_bytes_total", "counter", "Bytes sent to each peer.");
  for (const auto& [id, peer] : peers) to.sample("", label("To", id), peer.bytes_sent);
  if (peers.empty()) to.sample("", "", runtime.vitals().bytes_sent);
  to.begin("etcd_network_peer_received_bytes_total", "counter", "Bytes received from each peer.");
  for (const auto& [id, peer] : peers) to.sample("", label("From", id), peer.bytes_received);
  if (peers.empty()) to.sample("", "", runtime.vitals().bytes_received);
  to.begin("etcd_network_peer_round_trip_time_seconds", "histogram",
           "The time from this leader's heartbeat to each peer's reply.");
  for (const auto& [id, peer] : peers) to.buckets(label("To", id), peer.round_trips);
  to.begin("etcd_network_peer_sent_failures_total", "counter",
           "How often messages to each peer were dropped.");
  for (const auto& [id, peer] : peers) {
    const PeerLanes* const link = runtime.links().link_to(id);
    to.sample("", label("To", id), link == nullptr ? 0 : link->failures());
  }
  to.begin("etcd_network_active_peers", "gauge",
           "Whether this member (Local) is connected to another (Remote). A follower that knows a "
           "leader omits unconnected followers.");
  const node::NodeView& view = runtime.view();
  for (const auto& [id, peer] : peers) {
    const PeerLanes* const link = runtime.links().link_to(id);
    const bool is_open = link != nullptr && link->is_open();
    // Followers need no connection to each other.
    if (is_open || !view.leader || view.leader == view.id || view.leader == id)
      to.sample("", label("Local", view.id) + ',' + label("Remote", id), is_open ? 1 : 0);
  }
}

void add_thread_metrics(const ThreadLoads& threads, std::size_t connections, MetricsText& to) {
  using Seconds = std::chrono::duration<double>;
  constexpr std::string_view kLoop = R"(thread="loop")";
  const auto label = [](std::size_t i) { return fmt::format(R"(thread="io-{}")", i); };
  to.begin("vesper_thread_cpu_seconds_total", "counter",
           "CPU time of the event loop and of each I/O thread. A rate near 1 means that the thread "
           "is saturated.");
  to.sample("", kLoop, Seconds(threads.event_loop).count());
  for (std::size_t i = 0; i < threads.io.size(); ++i)
    to.sample("", label(i), Seconds(threads.io[i].cpu_time).count());
  to.begin("vesper_thread_connections", "gauge",
           "Open connections, by the thread that has their socket.");
  for (std::size_t i = 0; i < threads.io.size(); ++i) {
    to.sample("", label(i), threads.io[i].connections);
    connections -= threads.io[i].connections;
  }
  to.sample("", kLoop, connections);
}

void add_machine_metrics(const Runtime& runtime, MetricsText& to) {
  to.info("vesper_build_info", "version", kVesperVersion, "The version of vesperd.");
  to.info("etcd_server_version", "server_version", etcd::kEtcdVersion,
          "The version of etcd that this node reports.");
  to.info("etcd_cluster_version", "cluster_version",
          etcd::kEtcdVersion.substr(0, etcd::kEtcdVersion.rfind('.')),
          "The major and minor version of etcd that this node reports.");
  to.info("etcd_server_id", "server_id", hex_member_id(runtime.view().id),
          "This node's member id.");
  to.number("process_start_time_seconds",
            std::chrono::system_clock::to_time_t(runtime.vitals().started),
            "The start time of the process, in seconds since 1970.");
  if (const auto count = open_descriptors())
    to.number("process_open_fds", *count, "Open file descriptors.");
  to.number("process_max_fds", descriptors_max(), "The limit on open file descriptors.");
  to.begin("process_cpu_seconds_total", "counter", "User and system CPU time of the process.");
  to.sample("", "", static_cast<double>(std::clock()) / CLOCKS_PER_SEC);
  to.number("vesper_disk_free_bytes", free_bytes(runtime.disk_room()),
            "Free space for the data directory.");
  to.number("vesper_backup_timestamp_seconds", runtime.vitals().last_backup.time,
            "When a scheduled backup was last reported to this node; 0 if never.");
  to.number("vesper_backup_interval_seconds", runtime.vitals().last_backup.interval_seconds,
            "How soon the next scheduled backup must follow the last; 0 without a schedule.");
  const auto ends = runtime.certificate_ends();
  if (!ends) return;
  to.number("vesper_certificate_expiry_timestamp_seconds", std::min(ends->own, ends->authority),
            "When this node's certificate or its authority expires.");
}

void add_memory_metrics(const MemoryReport& memory, MetricsText& to) {
  to.number("process_resident_memory_bytes", memory.resident,
            "The resident memory of the process.");
  to.number("process_virtual_memory_bytes", memory.address_space,
            "The virtual memory of the process.");
  to.number("vesper_memory_limit_bytes", memory.node.limit, "The memory that this node may use.");
  to.begin("vesper_memory_bytes", "gauge",
           "The memory that counts against the memory limit, by account.");
  for (const auto& [name, bytes] : memory.accounts)
    to.sample("", fmt::format(R"(account="{}")", name), bytes);
}

void add_disk_metrics(const node::DiskUse& disk, MetricsText& to) {
  if (disk.capacity == 0) return;
  to.number("vesper_disk_capacity_bytes", disk.capacity,
            "The free space of the data volume, plus the size of this node's files.");
  to.begin("vesper_disk_bytes", "gauge",
           "The disk space that this node uses or reserves, by account.");
  to.sample("", R"(account="log")", disk.log);
  to.sample("", R"(account="snapshots")", disk.snapshots);
  to.sample("", R"(account="next_snapshot")", disk.next_snapshot);
  to.number("vesper_early_snapshots_total", disk.early_snapshots,
            "Snapshots made early for lack of disk space.");
}

void add_store_metrics(const kv::Store& store, service::StoreSizes sizes, MetricsText& to) {
  to.number("etcd_server_quota_backend_bytes", sizes.database_max(),
            "The size limit for keys, plus the present size of the history (dbSizeQuota). Subtract "
            "dbSize for the free room.");
  const std::uint64_t size = sizes.database;
  to.number("etcd_mvcc_db_total_size_in_bytes", size,
            "The size of the keys and their history (dbSize).");
  to.number("etcd_mvcc_db_total_size_in_use_in_bytes", size,
            "Equal to dbSize, because nothing needs defragmenting.");
  to.number("etcd_mvcc_range_total", store.counts().ranges,
            "Range reads that this node has executed.");
  to.number("etcd_mvcc_put_total", store.counts().puts, "Puts that this node has applied.");
  to.number("etcd_mvcc_delete_total", store.counts().deletes,
            "Deletes that this node has applied.");
  to.number("etcd_mvcc_txn_total", store.counts().transactions,
            "Transactions that this node has executed.");
  to.gauge("etcd_debugging_mvcc_keys_total", store.size(), "The number of keys.");
  to.number("etcd_debugging_mvcc_current_revision", store.keys().revision(),
            "The current revision of the store.");
  to.number("etcd_debugging_mvcc_compact_revision", store.keys().compacted(),
            "The oldest revision that can be read.");
  to.number("etcd_debugging_mvcc_db_compaction_keys_total", store.keys().freed_changes(),
            "Changes of keys that compaction has removed from the history.");
  to.number("vesper_leases", store.lease_count(), "The number of leases.");
  to.number("vesper_keys", store.size(), "The number of keys.");
  to.number("vesper_history_bytes", store.keys().history_memory(),
            "The memory that old versions of keys take.");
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
  to.begin("grpc_server_msg_received_total", "counter", "Messages received from gRPC clients.");
  for (const auto& [method, total] : calls)
    to.sample("", labels_of(*method), total.messages_received);
  to.begin("grpc_server_msg_sent_total", "counter", "Messages sent to gRPC clients.");
  for (const auto& [method, total] : calls) to.sample("", labels_of(*method), total.messages_sent);
  to.begin("grpc_server_handled_total", "counter", "gRPC calls that have ended.");
  for (const auto& [method, ended] : calls) {
    const std::string labels = labels_of(*method);
    for (std::size_t code = 0; code < kGrpcCodes; ++code) {
      // Zeros too: Prometheus does not see the step from nothing to one.
      to.sample("", fmt::format(R"(grpc_code="{}",{})", kCodeNames[code], labels),
                ended.by_code[code]);
    }
  }
  to.begin("grpc_server_handling_seconds", "histogram", "The duration of gRPC calls.");
  for (const auto& [method, ended] : calls) {
    // These wait by design, as for a lock, and would raise the alert etcdGRPCRequestsSlow.
    if (method->shape == etcd::Shape::kLongUnary) continue;
    if (ended.started > 0) to.buckets(labels_of(*method), ended.times);
  }
}

}  // namespace

HttpReply metrics_reply(const Runtime& runtime, const etcd::Calls::Totals& calls,
                        std::size_t connections, const MemoryReport& memory,
                        const ThreadLoads& threads) {
  MetricsText to;
  add_node_metrics(runtime, to);
  add_replacement_metrics(runtime, to);
  add_latency_metrics(runtime, to);
  add_activity_metrics(runtime, to);
  add_peer_metrics(runtime, to);
  add_machine_metrics(runtime, to);
  add_thread_metrics(threads, connections, to);
  if (runtime.store()) add_store_metrics(*runtime.store(), service::store_sizes(runtime), to);
  add_memory_metrics(memory, to);
  add_disk_metrics(runtime.disk_use(), to);
  to.number("vesper_connections", connections, "Open connections from clients and other nodes.");
  to.number("vesper_audit_lines_dropped_total", runtime.vitals().audit_lines_dropped,
            "Lines that the audit log could not take.");
  add_call_metrics(calls, to);
  return {.body = std::move(to.text), .content_type = "text/plain; version=0.0.4; charset=utf-8"};
}

}  // namespace vesper::net::api
