#include "sim/scenario/knobs.h"

namespace vesper::sim {

namespace {

using node::NodeConfig;
using node::SnapshotOptions;
using node::StoreOptions;

// The path leads from the NodeConfig to the field.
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
};
// clang-format on

}  // namespace

std::span<const Knob> all_knobs() {
  return kAllKnobs;
}

}  // namespace vesper::sim
