// Defines the table [cluster] of a scenario. Each key except the knobs (knobs.h) has one visit()
// call here. That call gives the key's name, meaning and bounds, the field that holds its value,
// and the WorldConfig field that it sets. The parser, the serializer, drawn(),
// apps/manual/reference/scenario-keys.md and world_config_of all derive from these calls.
#pragma once

#include <variant>

#include "sim/scenario/bounds.h"
#include "sim/scenario/knobs.h"

namespace vesper::sim {

// The options of a node that nobody has changed, which are those of vesperd.
const node::NodeConfig& usual_node();

// The keys of [cluster] that configure the store. Most of them set a field of node::StoreOptions.
struct StoreSpec {
  Range<std::uint64_t> bytes_max = limits::kStoreMemory;
  Range<std::uint64_t> history_bytes_max = limits::kHistoryMemory;
  Range<Duration> history_time = usual_node().store.history_time;
  Range<std::uint64_t> slice_keys = limits::kSliceKeys;
  Range<Duration> slice_pause = Duration::milliseconds(1);
  Range<std::uint64_t> memory_limit = 0;
  Range<std::uint64_t> memory_step = 0;
  Range<std::uint64_t> memory_swing = 0;
  Range<std::uint64_t> history_revisions = 0;
  Range<Duration> revision_count_interval = usual_node().store.revision_count_interval;
  Range<Duration> progress_interval;
  Range<Duration> lease_checkpoint_interval;
  Range<std::uint64_t> quota = 0;
  Range<std::uint64_t> request_bytes_max = limits::kRequestBytes;
  Range<std::uint64_t> transaction_operations_max = limits::kTransactionOperations;
  bool is_history_time_own = true;

  // Requires: the ranges are drawn.
  RequestLimits request_limits() const {
    return {static_cast<std::size_t>(request_bytes_max.value()),
            static_cast<std::size_t>(transaction_operations_max.value())};
  }
  bool operator==(const StoreSpec&) const = default;
};

struct ClusterSpec {
  Range<std::uint64_t> nodes = 5;
  // Machines that may join later; their ids follow those of the nodes.
  Range<std::uint64_t> spares = 0;
  std::vector<std::string> regions;
  Range<Duration> election_timeout_min = usual_node().raft.election_timeout_min;
  Range<Duration> election_timeout_max = usual_node().raft.election_timeout_max;
  Range<Duration> heartbeat_interval = usual_node().raft.heartbeat_interval;
  Range<Duration> request_timeout = usual_node().request_timeout;
  Range<Duration> call_timeout = usual_node().store.call_timeout;
  Range<std::uint64_t> append_entries_max = limits::kAppendEntries;
  Range<std::uint64_t> append_bytes_max = limits::kAppendBytes;
  Range<std::uint64_t> inflight_appends_max = limits::kInflightAppends;
  Range<std::uint64_t> uncommitted_bytes_max = limits::kUncommittedBytes;
  Range<std::uint64_t> segment_bytes = 1024 * 1024;
  Range<std::uint64_t> sessions_max = limits::kSessions;
  Range<std::uint64_t> session_numbers_max = limits::kSessionNumbers;
  Range<std::uint64_t> snapshot_entries = limits::kSnapshotEntriesDue;
  Range<std::uint64_t> snapshot_bytes = limits::kSnapshotBytesDue;
  Range<std::uint64_t> trailing_entries = limits::kTrailingEntries;
  Range<std::uint64_t> snapshot_chunk_bytes = limits::kSnapshotChunkBytes;
  Range<Duration> turn_delay_max;
  bool lease_reads = usual_node().raft.lease_reads;
  Range<std::uint64_t> lease_drift_ppm =
      static_cast<std::uint64_t>(usual_node().raft.lease_drift_ppm);
  Range<Duration> check_interval = usual_node().check_interval;
  Range<std::uint64_t> scrub_pairs = limits::kScrubPairs;
  StoreSpec store;
  bool preformed = false;
  Range<std::uint64_t> version = kNewestVersion.value();
  Range<std::uint64_t> stored_format = kNewestVersion.value();
  // Nodes and spares.
  std::size_t machines() const { return nodes.value() + spares.value(); }
  bool operator==(const ClusterSpec&) const = default;
  // If true, nodes start with a name instead of an id, and discover their ids (sim/world/named.h).
  bool named = false;
  bool auto_replace = false;
  bool form = false;
  bool own_lines_differ = false;
  bool fstab = false;
  bool init = false;
  Range<Duration> join_timeout = Duration::seconds(60);
  Range<std::uint64_t> listen_intervals = static_cast<std::uint64_t>(usual_node().listen_intervals);
  Range<std::uint64_t> log_cache_bytes = limits::kLogCacheBytes;
  // One value for each entry of all_knobs(). 0 keeps the production size or wait.
  std::vector<Range<std::uint64_t>> knobs = std::vector<Range<std::uint64_t>>(all_knobs().size());
};

using Numbers = Range<std::uint64_t>;
using Durations = Range<Duration>;
inline constexpr Durations kAnyTimeout{bounds::kTick, bounds::kTimeout};
inline constexpr Numbers kAnyCount{1, bounds::kBillion};
inline constexpr Numbers kAnyMemory{0, 1'000 * bounds::kBillion};

struct ClusterKey {
  const char* name;
  const char* meaning;
  std::variant<std::monostate, Numbers, Durations> bounds = {};  // none: the default in bounds.h
};

void visit_node_keys(auto& cluster, WorldConfig& world, auto visit) {
  node::NodeConfig& node = world.node;
  visit({"election_timeout_min", "shortest election timeout; above the heartbeat", kAnyTimeout},
        cluster.election_timeout_min, node.raft.election_timeout_min);
  visit({"election_timeout_max", "longest election timeout", kAnyTimeout},
        cluster.election_timeout_max, node.raft.election_timeout_max);
  visit({"heartbeat_interval", "time between heartbeats", kAnyTimeout}, cluster.heartbeat_interval,
        node.raft.heartbeat_interval);
  visit({"request_timeout", "a node answers within this time", kAnyTimeout},
        cluster.request_timeout, node.request_timeout);
  visit({"call_timeout", "the same for a call of etcd's API; 0s: as request_timeout",
         Durations{Duration(), bounds::kTimeout}},
        cluster.call_timeout, node.store.call_timeout);
  // A receiver rejects messages that exceed the upper bounds of the next two keys.
  visit({"append_entries_max", "entries in one append", Numbers{1, limits::kAppendEntries}},
        cluster.append_entries_max, node.raft.append_entries_max);
  visit({"append_bytes_max", "size of one append", Numbers{1, limits::kAppendBytes}},
        cluster.append_bytes_max, node.raft.append_bytes_max);
  // The upper bound limits the memory that messages in flight take.
  visit({"inflight_appends_max", "unanswered appends per follower",
         Numbers{1, limits::kAppendEntries}},
        cluster.inflight_appends_max, node.raft.inflight_appends_max);
  visit({"uncommitted_bytes_max", "limit of a leader's uncommitted entries",
         Numbers{1, limits::kUncommittedBytes}},
        cluster.uncommitted_bytes_max, node.raft.uncommitted_bytes_max);
  // The lower bound is the smallest segment that works. The upper bound lets two segments for each
  // of 64 nodes fit into memory.
  visit({"segment_bytes", "size of a WAL segment; a multiple of 4096, not a range",
         Numbers{4 * 4096, 4 * 1024 * 1024}},
        cluster.segment_bytes, node.wal.segment_bytes);
  visit({"sessions_max", "client sessions that are kept", Numbers{1, limits::kSessions}},
        cluster.sessions_max, node.sessions.sessions);
  visit({"session_numbers_max", "request numbers kept per session",
         Numbers{1, limits::kSessionNumbers}},
        cluster.session_numbers_max, node.sessions.numbers);
  visit({"snapshot_entries", "entries between snapshots", kAnyCount}, cluster.snapshot_entries,
        node.snapshots.entries);
  visit({"snapshot_bytes", "bytes of entries between snapshots",
         Numbers{1, 1'000 * bounds::kBillion}},
        cluster.snapshot_bytes, node.snapshots.bytes);
  visit({"trailing_entries", "entries kept after a snapshot"}, cluster.trailing_entries,
        node.snapshots.trailing_entries);
  visit({"log_cache_bytes", "Raft log in memory; the rest is only on disk"},
        cluster.log_cache_bytes, node.wal.cache_bytes);
  visit({"snapshot_chunk_bytes", "snapshot bytes per message; a multiple of 512, not a range",
         Numbers{512, limits::kSnapshotChunkBytes}},
        cluster.snapshot_chunk_bytes, node.snapshots.chunk_bytes);
  visit({"turn_delay_max", "how long a node may collect inputs"}, cluster.turn_delay_max,
        world.turn_delay_max);
  visit({"lease_reads", "the leader serves reads by its lease"}, cluster.lease_reads,
        node.raft.lease_reads);
  // A drift of 1'000'000 ppm is a stopped clock, which no lease can tolerate.
  visit({"lease_drift_ppm", "clock drift that this lease tolerates", Numbers{0, 999'999}},
        cluster.lease_drift_ppm, node.raft.lease_drift_ppm);
  visit({"check_interval", "time between comparisons of states; 0s: never"}, cluster.check_interval,
        node.check_interval);
  visit({"scrub_pairs", "keys per slice of the memory scrub", kAnyCount}, cluster.scrub_pairs,
        node.scrub_pairs);
}

void visit_store_keys(auto& store, WorldConfig& world, auto visit) {
  node::StoreOptions& options = world.node.store;
  visit({"store_bytes_max", "quota of the store", Numbers{1, 1'000 * bounds::kBillion}},
        store.bytes_max, options.memory_max);
  visit({"quota", "etcd's quota for keys and history, in bytes; 0: none"}, store.quota,
        options.quota);
  visit({"history_bytes_max", "larger history is compacted"}, store.history_bytes_max,
        options.history_memory_max);
  visit({"history_time", "older history is compacted; 0s: off"}, store.history_time,
        options.history_time);
  visit({"slice_keys", "keys per slice of long work", kAnyCount}, store.slice_keys,
        options.slice_keys);
  visit({"slice_pause", "time between such slices"}, store.slice_pause, options.slice_pause);
  visit({"memory_limit", "limit of n0 in bytes; 0: none. Keys get an eighth of a small limit",
         kAnyMemory},
        store.memory_limit, options.memory_limit);
  visit({"memory_step", "each further node has this much more", kAnyMemory}, store.memory_step,
        world.memory_step);
  visit({"memory_swing", "a node has this much more after every second start", kAnyMemory},
        store.memory_swing, world.memory_swing);
  visit({"history_revisions", "revisions that compaction keeps; 0: any number",
         Numbers{0, bounds::kBillion}},
        store.history_revisions, options.history_revisions);
  visit({"revision_count_interval", "time between such compactions"}, store.revision_count_interval,
        options.revision_count_interval);
  visit({"progress_interval", "time between a watcher's progress notifications; 0s: default"},
        store.progress_interval, options.progress_interval);
  visit({"lease_checkpoint_interval",
         "checkpoints leases not renewed for so long; 0s: only while leaders change"},
        store.lease_checkpoint_interval, options.lease_checkpoint_interval);
  visit(
      {"request_bytes_max", "`vesperd --max-request-bytes`", Numbers{1, limits::kRequestBytesMax}},
      store.request_bytes_max, options.request_bytes_max);
  visit({"transaction_operations_max", "`vesperd --max-txn-ops`",
         Numbers{1, limits::kTransactionOperationsMax}},
        store.transaction_operations_max, options.transaction_operations_max);
  visit({"history_time_protects_watchers",
         "quiet watchers get a notification before history_time compacts their revision; false "
         "with etcd's flags"},
        store.is_history_time_own, options.is_history_time_own);
}

// Calls visit(const ClusterKey&, value, setting) for each key except the knobs. `value` is the
// key's field in `cluster`, and `setting` is the matching field of a new WorldConfig. Returns that
// WorldConfig, with any changes that the visitor has made.
WorldConfig visit_cluster_keys(auto& cluster, auto visit) {
  WorldConfig world;
  visit({"nodes", "initial members", Numbers{1, limits::kNodes}}, cluster.nodes, world.nodes);
  visit({"spares", "further machines that may join later", Numbers{0, limits::kNodes}},
        cluster.spares, world.spares);
  visit({"regions", "[their names](../simulate/what-if.md#regions); machines take them in turn"},
        cluster.regions, world.regions);
  visit_node_keys(cluster, world, visit);
  visit_store_keys(cluster.store, world, visit);
  visit({"preformed", "skips the bootstrap, which needs all nodes"}, cluster.preformed,
        world.preformed);
  visit({"named", "nodes find their ids by peer URL, and publish names and client URLs"},
        cluster.named, world.named);
  visit({"auto_replace",
         "`vesperd --auto-replace` at the initial members; each new id takes a spare"},
        cluster.auto_replace, world.node.auto_replaces);
  visit({"form", "`vesperd --form` at n0, until the cluster exists"}, cluster.form,
        world.node.form);
  visit({"own_lines_differ", "each node's own line of the ip list says 0.0.0.0; not with `named`"},
        cluster.own_lines_differ, world.own_lines_differ);
  visit({"fstab", "/etc/fstab lists each volume, so a node waits during a `late-mount`"},
        cluster.fstab, world.fstab);
  visit({"init",
         "empty nodes wait for `vesperctl init`, which the operator runs while no directory has "
         "data; with `named`, only together with `auto_replace`"},
        cluster.init, world.init);
  visit({"join_timeout", "`vesperd --join-timeout`"}, cluster.join_timeout, world.join_timeout);
  visit({"listen_intervals",
         "an empty node listens for so many greetings' time before a bootstrap, except at its "
         "first start",
         Numbers{0, 1000}},
        cluster.listen_intervals, world.node.listen_intervals);
  visit({"version", "initial cluster version; for an older one, see `stored_format`",
         Numbers{kOldestLiveVersion.value(), kNewestVersion.value()}},
        cluster.version, world.version);
  visit({"stored_format",
         "the format of the initial members' directories, which they migrate; an older one implies "
         "`preformed`",
         Numbers{migration::kOldestFormat.value(), kNewestVersion.value()}},
        cluster.stored_format, world.stored_format);
  return world;
}

// Returns the allowed range of the key `name` in `table`, if it has one. The range comes from
// `listed`, unless a visit() call above or a knob gives another.
template <class T, std::size_t N>
std::optional<Range<T>> bounds_of(const std::array<bounds::Bound<T>, N>& listed,
                                  std::string_view table, std::string_view name) {
  std::optional<Range<T>> found;
  if (const auto* bound = bounds::find(listed, table, name))
    found.emplace(bound->least, bound->most);
  if (table != "[cluster]") return found;
  if constexpr (std::is_same_v<T, std::uint64_t>) {
    for (const Knob& knob : all_knobs()) {
      if (knob.is_wait && knob.key.name == name) return Numbers{0, knob.most};
    }
  }
  const ClusterSpec cluster;
  visit_cluster_keys(cluster, [&](const ClusterKey& key, auto& /*value*/, auto& /*setting*/) {
    const auto* own = std::get_if<Range<T>>(&key.bounds);
    if (own != nullptr && key.name == name) found = *own;
  });
  return found;
}

}  // namespace vesper::sim
