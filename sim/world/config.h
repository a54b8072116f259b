// The configuration of a simulated world. Scenarios (sim/scenario) and tests fill it in; World
// keeps a copy. A scenario file may have ranges, but a world needs numbers that are drawn.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <utility>
#include <vector>

#include "core/base/check.h"
#include "core/base/time.h"
#include "core/base/types.h"
#include "core/node/config.h"
#include "core/raft/ready.h"
#include "sim/world/machine_id.h"

namespace vesper::sim {

// A fixed number, or the limits between which each seed draws one.
template <class T>
struct Range {
  T low{};
  T high{};

  constexpr Range() = default;
  constexpr Range(T value) : low(value), high(value) {}  // NOLINT: a number is a range
  constexpr Range(T from, T to) : low(from), high(to) {}
  constexpr bool is_drawn() const { return low == high; }
  // Requires: is_drawn().
  constexpr T value() const {
    VESPER_CHECK(is_drawn());
    return low;
  }
  constexpr bool operator==(const Range&) const = default;
};

// A probability in parts per million.
struct Parts {
  std::uint64_t per_million = 0;
  constexpr auto operator<=>(const Parts&) const = default;
};

// Operations per 1000 seconds: "200/s" is 200'000, "0.5/s" is 500.
struct Rate {
  std::uint64_t per_kilosecond = 0;
  constexpr auto operator<=>(const Rate&) const = default;
};

// A clock's drift in parts per million; positive: the clock runs fast.
struct Drift {
  std::int64_t ppm = 0;
  constexpr auto operator<=>(const Drift&) const = default;
};

// A number of bytes, written with a unit: "300MiB".
struct Size {
  std::uint64_t bytes = 0;
  constexpr auto operator<=>(const Size&) const = default;
};

// Of a link or a disk.
struct Bandwidth {
  std::uint64_t bits_per_second = 0;  // 0: unlimited
  static constexpr Bandwidth of_bytes(std::uint64_t per_second) { return {per_second * 8}; }
  constexpr bool is_limited() const { return bits_per_second != 0; }
  constexpr Duration time_for(std::uint64_t bytes) const {
    if (!is_limited()) return {};
    return Duration::microseconds(static_cast<std::int64_t>(bytes * 8'000'000 / bits_per_second));
  }
  constexpr auto operator<=>(const Bandwidth&) const = default;
};

constexpr Bandwidth slower_of(Bandwidth a, Bandwidth b) {
  return !a.is_limited() || (b.is_limited() && b < a) ? b : a;
}

enum class Distribution : std::uint8_t {
  kConstant,     // min
  kUniform,      // from min to max
  kExponential,  // min plus an exponential part; the average is `mean`
};

struct DelaySpec {
  Distribution distribution = Distribution::kConstant;
  Range<Duration> min;
  Range<Duration> mean;  // kExponential: at least min
  Range<Duration> max;   // kUniform: at least min
  bool operator==(const DelaySpec&) const = default;
};

// Burst losses (Gilbert-Elliott model): a link alternates between a good and a bad state, each for
// an exponentially distributed time. It loses frames only in the bad state.
struct BurstSpec {
  Range<Parts> drop;  // in the bad state; 0: no bursts
  Range<Duration> mean_good;
  Range<Duration> mean_bad;
  bool operator==(const BurstSpec&) const = default;
};

// One direction between two nodes. Each frame has its own delay, so frames can overtake each other.
// With a bandwidth, each lane (core/node/api/lane.h) is a connection that keeps its frames in
// order.
struct LinkSpec {
  DelaySpec delay{.distribution = Distribution::kExponential,
                  .min = Duration::microseconds(200),
                  .mean = Duration::milliseconds(1)};
  Range<Parts> drop;
  Range<Parts> duplicate;
  BurstSpec burst;
  // Frames that arrive with changed bytes.
  Range<Parts> corrupt;
  // How often a frame is followed by the replay of an older one, sent at most replay_age ago.
  Range<Parts> replay;
  Range<Duration> replay_age = Duration::seconds(60);
  Range<Bandwidth> bandwidth;
  // With a bandwidth: what may wait in each lane; 0: as much as in a real link.
  Range<Size> queue;
  // Faults that let heartbeats pass.
  Range<Size> drop_above;  // longer frames are lost; 0: none
  Range<Parts> drop_bulk;  // in addition to `drop`, in the bulk lane
  bool operator==(const LinkSpec&) const = default;
};

// Frames of one direction, by number. The first frame sent in that direction has number 1. A
// minimized scenario uses this to say which frames are lost.
struct FrameSpan {
  std::uint64_t first = 1;
  std::uint64_t last = 1;  // inclusive; kNoLast: all from `first` on
  static constexpr std::uint64_t kNoLast = UINT64_MAX;
  bool operator==(const FrameSpan&) const = default;
};

// What a crash does to file contents and names that were not synced.
enum class CrashLoss : std::uint8_t {
  kKeep,        // all survive
  kLoseAll,     // all are lost
  kLoseRandom,  // each sector and each name survives with a probability of 1/2
  kTear,        // a random prefix survives, in the order of writing
  kLoseSector,  // one random sector of each file is lost; all else survives
};

// What a disk fault damages.
enum class DamagePart : std::uint8_t {
  kRecord,       // one bit of a group in the newest segment
  kFirstRecord,  // one bit of the log's first group
  kLastRecord,   // one bit of the log's last group
  kSegment,      // one bit of a group in a closed segment
  kSnapshot,     // one bit of the newest snapshot
  kSector,       // one sector of a group becomes unreadable
  kName,         // a segment or snapshot disappears; only while the node is down
  kOldName,      // a removed segment or snapshot comes back; only while the node is down
  kMisdirected,  // the next write of a record goes to a wrong place, but reports success
  kLostWrite,    // the next write of a record, or one sector of it, is lost, but reports success
  kFraming,      // one bit of a segment's header or closing, or of the mark after a group
  kSmallFile,    // one bit of a file that is neither a segment nor a snapshot
};

// Disk operations that can fail with an injected error.
enum class DiskOperation : std::uint8_t { kRead, kWrite, kCreate, kRename, kSync };
inline constexpr auto kDiskOperationNames =
    std::to_array<std::string_view>({"read", "write", "create", "rename", "sync"});
inline constexpr std::size_t kDiskOperations = kDiskOperationNames.size();
constexpr std::string_view name_of(DiskOperation operation) {
  return kDiskOperationNames[static_cast<std::size_t>(operation)];
}

struct DiskSpec {
  DelaySpec sync{.distribution = Distribution::kExponential,
                 .min = Duration::microseconds(300),
                 .mean = Duration::milliseconds(1)};
  CrashLoss on_crash = CrashLoss::kLoseRandom;
  // The share of operations that take `spike` longer.
  Range<Parts> spikes;
  DelaySpec spike{.distribution = Distribution::kConstant, .min = Duration::milliseconds(100)};
  Range<Size> size;             // for all files; 0: unlimited
  Range<Bandwidth> throughput;  // of reads and writes together
  bool operator==(const DiskSpec&) const = default;
};

// After a turn, a node is busy for the sum of these costs. Its next turn waits.
struct CpuSpec {
  Range<Duration> per_input;  // a frame, a request or a disk completion
  Range<Duration> per_kib;    // of frames in both directions, and of disk reads and writes
  Range<Duration> per_key;    // of kv::Work
  bool operator==(const CpuSpec&) const = default;
};

// The node's clock shows base + offset + time * (1 + drift); base is the same for all nodes.
struct ClockSpec {
  Range<Duration> offset;
  Range<Drift> drift_ppm;  // Requires: above -1'000'000
  bool operator==(const ClockSpec&) const = default;
};

// A change to a clock at one moment. A clock never goes back.
struct ClockChange {
  Duration jump;                          // a jump ahead
  std::optional<std::int64_t> drift_ppm;  // from now on
  std::optional<bool> stands_still;       // from now on
};

// One turn of a random client, which is the same whatever other turns there are. A shrunk scenario
// lists the turns that its failure needs.
struct ClientTurn {
  std::uint64_t client = 0;  // its place in its group, or the id of a client of the service
  Duration at;
  std::uint64_t draw = 0;  // where in the client's random numbers it begins
  // A client of the service makes only these calls until its next turn, counted from 1.
  std::optional<std::vector<std::uint64_t>> calls;
  bool operator==(const ClientTurn&) const = default;
};
// Ordered by time.
using ClientTurns = std::vector<ClientTurn>;

// A group of clients that share a few keys. Each client has one operation at a time.
struct ClientsSpec {
  Range<std::uint64_t> count = 1;
  Range<std::uint64_t> keys = 8;
  // Of the whole group; 0: none. A client that still waits for an answer skips its turn.
  Range<Rate> rate = Rate{100'000};
  Range<Parts> put = Parts{500'000};      // the rest are gets
  Range<std::uint64_t> value_bytes = 16;  // minimum size of a put's JSON text; each is used once
  Range<Duration> timeout = Duration::seconds(2);
  // How often a client asks a random node instead of the node that it believes to be the leader.
  Range<Parts> stray = Parts{50'000};
  // Instead of gets and puts, the clients send any operation to any member's service
  // (sim/clients/store_clients.h). `put` is the share that may write; `value_bytes` is a maximum.
  bool calls = false;
  // Instead, they keep alive the leases of such a group, or watch its keys.
  bool keepers = false;
  bool expiring = false;
  bool watchers = false;
  // With `calls`: some of them change users and roles, and all clients of the world have a user.
  bool users = false;
  // Clients register a session, and retry a put under its number until they know its outcome.
  bool sessions = false;
  // How often such a client sends an attempt twice at once, to the same node or a random one.
  Range<Parts> twice;
  // The share of gets that go to a random node, which may answer them even as a follower.
  Range<Parts> follower_reads;
  // Requests that never reach their node, and answers that never reach their client.
  Range<Parts> lose_requests;
  Range<Parts> lose_answers;
  // Between client and node, in each direction; nullopt: the same as between nodes.
  std::optional<DelaySpec> delay;
  std::string region;  // whose links the clients share (client_paths.h); empty: none
  // The clients take no other turns, and none while `rate` is 0.
  std::optional<ClientTurns> only;

  bool uses_store() const { return calls || keepers || expiring || watchers; }
  bool operator==(const ClientsSpec&) const = default;
};

// What `own` has for the key, or `usual` if it has nothing.
template <class Key, class Value>
Value own_or(const std::map<Key, Value>& own, const Key& key, const Value& usual) {
  const auto found = own.find(key);
  return found == own.end() ? usual : found->second;
}

// What a node's disk contains before its first start, in a cluster that is already formed.
struct Preset {
  raft::HardState hard_state;
  std::vector<Term> entry_terms;  // each entry is a put; its key contains its index
};

// The machines take the regions in turn. Empty if there are no regions.
inline std::string_view region_at(const std::vector<std::string>& regions, MachineId machine) {
  return regions.empty() ? std::string_view() : regions[machine.value() % regions.size()];
}

struct WorldConfig {
  std::uint64_t seed = 1;
  std::uint32_t nodes = 5;
  std::uint32_t spares = 0;  // machines that may join; their ids follow those of the nodes
  std::uint32_t all_nodes() const { return nodes + spares; }
  std::vector<std::string> regions;
  std::string_view region_of(MachineId machine) const { return region_at(regions, machine); }
  // Timings and limits of every node; the world sets id and cluster_size.
  node::NodeConfig node;
  // A turn starts at most this long after its first input, so that inputs collect as in a mailbox.
  // 0: immediately.
  Duration turn_delay_max;
  LinkSpec network;
  std::map<std::pair<NodeId, NodeId>, LinkSpec> links;  // from, to
  // These frames are lost, whatever else their link does. Ascending.
  std::map<std::pair<NodeId, NodeId>, std::vector<FrameSpan>> lost_frames;
  // Whether old frames are kept, so that they can be replayed.
  bool remembers_frames = false;
  DiskSpec disk;
  std::map<NodeId, DiskSpec> disks;
  std::map<NodeId, ClockSpec> clocks;
  CpuSpec cpu;
  std::map<NodeId, CpuSpec> cpus;
  std::vector<ClientsSpec> clients;
  bool has_users = false;  // some client may enable the access rules
  // Whether the cluster is formed before it starts (presets imply this) or forms itself.
  bool preformed = false;
  ClusterVersion version = kNewestVersion;  // at the start
  // Of the initial members' directories. One below `version` implies `preformed`.
  ClusterVersion stored_format = kNewestVersion;
  std::map<NodeId, Preset> presets;
  // If nodes have a limit of memory, each has so much more than the one before it.
  std::uint64_t memory_step = 0;
  // And so much more after every second start. Every eighth seed then also varies fragmentation.
  std::uint64_t memory_swing = 0;
  std::uint64_t extra_memory(std::uint64_t life) const { return memory_swing * (life / 2 % 2); }
  // Nodes are started by name, and find their ids (sim/world/named.h).
  bool named = false;
  // In each node's ip list, the node's own line says 0.0.0.0.
  bool own_lines_differ = false;
  bool fstab = false;  // each machine's /etc/fstab lists its volume
  bool init = false;   // the commands do not ask for a bootstrap, where they can do without
  Duration join_timeout = Duration::seconds(60);
  // Whether empty nodes wait for `vesperctl init`. With etcd's flags, that needs --auto-replace.
  bool awaits_init() const { return init && !node.form && (!named || node.auto_replaces); }
};

}  // namespace vesper::sim
