#include "sim/scenario/knobs.h"

#include <algorithm>

namespace vesper::sim {

namespace {

using node::NodeConfig;
using node::SnapshotOptions;
using node::StoreOptions;

// Lowers a field to `size`. kPath is the chain of member pointers from NodeConfig to that field.
template <auto... kPath>
void shrink_field(NodeConfig& config, std::uint64_t size) {
  auto& field = (config.*....*kPath);
  if (size < field) field = static_cast<std::remove_reference_t<decltype(field)>>(size);
}
template <auto kField>
constexpr auto kInRaft = shrink_field<&NodeConfig::raft, kField>;
template <auto kField>
constexpr auto kInStore = shrink_field<&NodeConfig::store, kField>;
template <auto kField>
constexpr auto kInSnapshots = shrink_field<&NodeConfig::snapshots, kField>;

template <WaitKind kKind>
void scale_wait(NodeConfig& config, std::uint64_t percent) {
  config.raft.waits.percents[static_cast<std::size_t>(kKind)] = static_cast<std::uint16_t>(percent);
}
template <WaitKind kKind>
constexpr Knob wait_knob(KeyWord key, std::uint64_t least, std::uint64_t most) {
  return {key, least, most, scale_wait<kKind>, true};
}

void scale_hello_interval(NodeConfig& config, std::uint64_t percent) {
  config.hello_interval = config.hello_interval * static_cast<std::int64_t>(percent) / 100;
}

// clang-format off
constexpr Knob kAllKnobs[] = {
    {{"waiting_requests_max", "knob: requests that wait in a node"},
     6, 16, shrink_field<&NodeConfig::waiting_requests_max>},
    {{"unwritten_bytes_max", "knob: WAL bytes that wait for the leader's disk"},
     1000, 4000, shrink_field<&NodeConfig::unwritten_bytes_max>},
    {{"waiting_reads_max", "knob: reads that wait for a heartbeat round"},
     2, 6, kInRaft<&raft::RaftConfig::waiting_reads_max>},
    {{"barred_messages_max", "knob: messages that wait for the fsync of a term or vote"},
     12, 20, kInRaft<&raft::RaftConfig::barred_messages_max>},
    {{"unapplied_bytes_max", "knob: committed entries that wait in memory"},
     1, 2000, kInStore<&StoreOptions::unapplied_bytes_max>},
    {{"waiting_write_bytes_max", "knob: writes that wait in a node"},
     200, 1000, kInStore<&StoreOptions::waiting_write_bytes_max>},
    {{"forwarded_bytes_max", "knob: writes on their way to the leader"},
     1, 300, kInStore<&StoreOptions::forwarded_bytes_max>},
    {{"waiting_keep_alives_max", "knob: keep-alives that wait in a node"},
     4, 12, kInStore<&StoreOptions::waiting_keep_alives_max>},
    {{"lease_batch", "knob: keep-alives in one message"},
     2, 4, kInStore<&StoreOptions::lease_batch>},
    {{"long_reads_max", "knob: long reads that take turns"},
     1, 2, kInStore<&StoreOptions::long_reads_max>},
    {{"trailing_bytes", "knob: bytes of entries kept after a snapshot"},
     1, 2000, kInSnapshots<&SnapshotOptions::trailing_bytes>},
    {{"snapshot_io_blocks", "knob: blocks of 512 bytes in one read or write of a snapshot"},
     1, 4, kInSnapshots<&SnapshotOptions::io_blocks>},
    {{"snapshot_sync_bytes", "knob: snapshot bytes between two fsyncs"},
     512, 4096, kInSnapshots<&SnapshotOptions::sync_bytes>},
    {{"snapshot_slice", "knob: entries or keys that one turn frees after a snapshot"},
     1, 16, kInSnapshots<&SnapshotOptions::slice>},

    {{"wait_hello", "knob: % of the time between two greetings of an empty node"},
     50, 200, scale_hello_interval, true},
    wait_knob<WaitKind::kTransfer>({"wait_transfer",
     "knob: % of the time until a leader gives up a transfer of leadership"}, 30, 300),
    wait_knob<WaitKind::kReadRepeat>({"wait_read_repeat",
     "knob: % of the time until a read index is asked for again, or given up"}, 25, 200),
    wait_knob<WaitKind::kLossCheck>({"wait_loss_check",
     "knob: % of the time until a leader asks whether its data was lost"}, 25, 200),
    wait_knob<WaitKind::kSnapshotKept>({"wait_snapshot_kept",
     "knob: % of the time until a snapshot that an operator reads may be removed"}, 10, 200),
    wait_knob<WaitKind::kBatching>({"wait_batching",
     "knob: % of the time until a busy leader sends a batch"}, 25, 200),
    wait_knob<WaitKind::kWriteRetry>({"wait_write_retry",
     "knob: % of the time until a write without room is proposed again"}, 25, 300),
    wait_knob<WaitKind::kWriteRepeat>({"wait_write_repeat",
     "knob: % of the time until a write is forwarded again"}, 10, 200),
    wait_knob<WaitKind::kKeepAliveRepeat>({"wait_keep_alive_repeat",
     "knob: % of the time until a keep-alive is forwarded again"}, 10, 200),
    wait_knob<WaitKind::kLeaseRetry>({"wait_lease_retry",
     "knob: % of the time until a refused entry about leases is proposed again"}, 25, 300),
    wait_knob<WaitKind::kLeaseClock>({"wait_lease_clock",
     "knob: % of the longest time between two stored readings of the lease clock"}, 1, 200),
    wait_knob<WaitKind::kMemberRepeat>({"wait_member_repeat",
     "knob: % of the time until a joining or upgrading member asks again"}, 25, 200),
    wait_knob<WaitKind::kLimits>({"wait_limits",
     "knob: % of the time between two announcements of a member's limits"}, 10, 300),
    wait_knob<WaitKind::kMeasure>({"wait_measure",
     "knob: % of the time between two measurements of the volume"}, 10, 300),
    wait_knob<WaitKind::kDiskRetry>({"wait_disk_retry",
     "knob: % of the time until a full disk is tried again"}, 10, 200),
    wait_knob<WaitKind::kHungDisk>({"wait_hung_disk",
     "knob: % of the time until a disk counts as hung"}, 25, 200),
    wait_knob<WaitKind::kSlowWrite>({"wait_slow_write",
     "knob: % of the time until a slow write of the WAL is forgotten"}, 25, 300),
    wait_knob<WaitKind::kPatience>({"wait_patience",
     "knob: % of the time until a slow leader looks for a successor"}, 15, 150),
    wait_knob<WaitKind::kProbation>({"wait_probation",
     "knob: % of the time until the successor of a slow leader counts as healthy"}, 25, 200),
    wait_knob<WaitKind::kQuestion>({"wait_question",
     "knob: % of the time between a slow leader's questions to the voters"}, 25, 150),
    wait_knob<WaitKind::kTransferPause>({"wait_transfer_pause",
     "knob: % of the time between two transfers of a sick leader"}, 25, 200),
    wait_knob<WaitKind::kSickFollower>({"wait_sick_follower",
     "knob: % of the time until a follower that lags counts as sick"}, 25, 200),
    wait_knob<WaitKind::kFollowerProbe>({"wait_follower_probe",
     "knob: % of the time between the probes that show whether a follower is sick"}, 25, 200),
    wait_knob<WaitKind::kIdle>({"wait_idle",
     "knob: % of the time until an idle node writes a fence"}, 5, 300),
    wait_knob<WaitKind::kLeaderless>({"wait_leaderless",
     "knob: % of the time until a node without a leader ends its streams"}, 25, 200),
    wait_knob<WaitKind::kStall>({"wait_stall",
     "knob: % of the time until a client that reads nothing counts as stalled"}, 25, 200),
    wait_knob<WaitKind::kBlocking>({"wait_blocking",
     "knob: % of the time until steady readers may no longer delay writes"}, 3, 100),
    wait_knob<WaitKind::kBackup>({"wait_backup",
     "knob: % of the time until a backup that nobody reads is dropped"}, 10, 100),
    wait_knob<WaitKind::kScrub>({"wait_scrub",
     "knob: % of the time between two slices of the memory scrub"}, 25, 400),
    wait_knob<WaitKind::kFreeing>({"wait_freeing",
     "knob: % of the time between two slices of freeing compacted history"}, 25, 400),
    wait_knob<WaitKind::kPoll>({"wait_poll",
     "knob: % of the time until a call looks again at a node that was not ready"}, 25, 300),
    wait_knob<WaitKind::kPressure>({"wait_pressure",
     "knob: % of the time between two reports of memory pressure"}, 25, 400),
    wait_knob<WaitKind::kDeadlineGrace>({"wait_deadline_grace",
     "knob: % of the time until a write ends after its deadline"}, 5, 200),
    wait_knob<WaitKind::kDrain>({"wait_drain",
     "knob: % of the time until a graceful stop gives up its open calls"}, 5, 400),
    wait_knob<WaitKind::kNotice>({"wait_notice",
     "knob: % of the time between two checks whether a watcher needs a notification"}, 10, 100),
    wait_knob<WaitKind::kReplacement>({"wait_replacement",
     "knob: % of the time until a new member may be replaced automatically"}, 5, 30),
};
// clang-format on
static_assert(std::ranges::count_if(kAllKnobs, &Knob::is_wait) ==
                  static_cast<int>(WaitKind::kCount) + 1,
              "each WaitKind needs a knob, beside wait_hello");

}  // namespace

std::span<const Knob> all_knobs() {
  return kAllKnobs;
}

}  // namespace vesper::sim
