#include "sim/check/liveness/reach.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <utility>
#include <vector>

#include "core/node/api/disk_use.h"
#include "core/raft/raft.h"
#include "sim/check/phrases.h"
#include "sim/world/draws.h"
#include "sim/world/world.h"

namespace vesper::sim {

namespace {

// Shares of messages that arrive, in parts per million.
constexpr std::uint64_t kAllArrive = 1'000'000;
constexpr std::uint64_t kFairRoundTrips = 600'000;
constexpr std::uint64_t kHardlyAnyArrive = 100;

// The bytes and inputs of a minimal exchange: a small append, and the heartbeats beside it.
constexpr std::uint64_t kExchangeBytes = 512;
constexpr std::int64_t kExchangeInputs = 8;

Duration shortest_timeout(const World& world) {
  const node::NodeConfig& node = world.config().node;
  return std::min(node.raft.election_timeout_min, node.shorter_timeout());
}

// One direction of a link.
class OneWay {
 public:
  OneWay(const World& world, NodeId from, NodeId to)
      : world_(world), from_(from), to_(to), link_(world.network().config(source_, destination_)) {}

  std::uint64_t arriving_on_average() const {
    const auto bad = static_cast<std::uint64_t>(link_.burst.mean_bad.value().nanoseconds()) / 1000;
    const auto good =
        static_cast<std::uint64_t>(link_.burst.mean_good.value().nanoseconds()) / 1000;
    return arriving(
        {link_.burst.drop.value().per_million * bad / std::max<std::uint64_t>(bad + good, 1)});
  }
  // If bursts of loss last longer than a timeout, the loss within a burst counts, not the average.
  std::uint64_t arriving_at_worst() const {
    const bool are_long = link_.burst.mean_bad.value() >= shortest_timeout(world_);
    return are_long ? arriving(link_.burst.drop.value()) : arriving_on_average();
  }
  Duration time() const {
    // Time in the link's queue counts only if a fault has changed the bandwidth. Otherwise the
    // nodes have filled the queue themselves, and that delay must not lower what is expected of
    // them.
    const Duration queue =
        link_.bandwidth == configured().bandwidth ? Duration() : world_.backlog(from_, to_);
    return queue + mean_of(link_.delay) + link_.bandwidth.value().time_for(kExchangeBytes);
  }
  bool is_withheld() const {
    return is_recent(world_.network().intercepted(source_, destination_).withheld);
  }
  bool is_partial() const {
    return link_.drop_above.value() != Size() || link_.drop_bulk.value() != Parts();
  }
  bool is_filtered() const {
    return is_withheld() && is_recent(world_.network().intercepted(source_, destination_).passed);
  }

  // Rates this direction alone. A round trip cannot have a better rating.
  Reach reach() const {
    if (world_.network().is_silent(source_, destination_) ||
        arriving_on_average() <= kHardlyAnyArrive)
      return Reach::kDead;
    if (is_withheld() || is_partial()) return Reach::kPoor;
    if (is_worse_than_configured() || world_.is_intercepting() || world_.held() > 0 ||
        world_.config().lost_frames.contains({from_, to_}))
      return Reach::kImpaired;
    const bool is_clear =
        arriving(link_.burst.drop.value()) == kAllArrive && link_.replay.value() == Parts();
    return is_clear ? Reach::kClear : Reach::kFair;
  }

  bool is_worse_than_configured() const {
    const LinkSpec usual = configured();
    return link_.delay != usual.delay || link_.bandwidth != usual.bandwidth ||
           link_.drop.value() > usual.drop.value() ||
           link_.duplicate.value() > usual.duplicate.value() ||
           link_.corrupt.value() > usual.corrupt.value() ||
           link_.replay.value() > usual.replay.value() ||
           (link_.burst.drop.value() > Parts() && link_.burst != usual.burst);
  }

  // Describes the losses in this direction; empty if there are none.
  std::string losses() const {
    const std::string ends = fmt::format("from {} to {}", name_of(from_), name_of(to_));
    if (world_.network().is_silent(source_, destination_))
      return "message after message is lost " + ends;
    if (is_withheld()) return "a step drops, holds or delays messages " + ends;
    if (is_partial()) return "long messages or entries are lost " + ends;
    if (arriving_at_worst() == kAllArrive) return {};
    return fmt::format("the link {} loses {} of its messages{}", ends,
                       percent_text(kAllArrive - arriving_at_worst()),
                       arriving_at_worst() == arriving_on_average() ? "" : " in long bursts");
  }

 private:
  LinkSpec configured() const {
    return own_or(world_.config().links, std::pair(from_, to_), world_.config().network);
  }

  std::uint64_t arriving(Parts lost_in_bursts) const {
    std::uint64_t share = kAllArrive;
    for (const Parts lost : {link_.drop.value(), link_.corrupt.value(), lost_in_bursts})
      share = share * (kAllArrive - lost.per_million) / kAllArrive;
    return share;
  }
  // Within ten election timeouts a node resends what it needs, so an older loss explains no stall.
  bool is_recent(std::optional<Instant> at) const {
    return at && world_.is_intercepting() &&
           world_.now() - *at <= world_.config().node.raft.election_timeout_max * 10;
  }

  const World& world_;
  NodeId from_;
  NodeId to_;
  MachineId source_ = world_.machine_id(from_);
  MachineId destination_ = world_.machine_id(to_);
  const LinkSpec& link_;
};

}  // namespace

std::vector<NodeId> all_machines(const WorldConfig& config) {
  std::vector<NodeId> all;
  for (std::uint32_t id = 0; id < config.all_nodes(); ++id) all.emplace_back(id);
  return all;
}

bool takes_part(const World& world, NodeId node) {
  return world.is_up(node) && !world.is_paused(node) && !world.has_stopped(node) &&
         !world.is_wiped(node);
}

bool has_broken_disk(const World& world, NodeId node) {
  // A stall of the disk's background queue blocks the WAL too, because that queue creates segments.
  constexpr auto kBackground = storage::DiskLane::kBackground;
  const SimDisk& disk = world.disk(node);
  if (world.is_log_stalled(node) || (disk.is_stalled(kBackground) && !disk.is_idle(kBackground)))
    return true;
  if (world.node(node).machine() == nullptr || (!disk.has_limit() && !disk.size())) return false;
  // A restored node must write its peers' directory ids (core/node/members/lineage.h) to disk
  // before it follows a leader, and a disk with limited space may refuse that write.
  if (disk.has_limit() && is_in(world, node, Transient::kRestore)) return true;
  // A node that needs a snapshot may lack room although `disk_full` is false. Between two attempts
  // to store the snapshot, the node does not know whether the snapshot fits.
  const NodeId followed = world.view(node).leader.value_or(node);
  const NodeId leader = takes_part(world, followed) ? followed : node;
  const raft::Raft* const source = world.node(leader).raft();
  const bool needs_snapshot = source != nullptr &&
                              world.view(node).commit < source->log().base().index &&
                              !world.node(node).raft()->log().contains(source->log().base());
  if (!world.view(node).disk_full && !needs_snapshot) return false;
  // The store can outgrow one member's smaller disk while that member is away.
  return disk.has_limit() || (node != leader && world.node(leader).disk_use().next_snapshot >
                                                    world.node(node).disk_use().snapshot_max);
}

bool is_as_configured(const World& world, NodeId node) {
  const WorldConfig& config = world.config();
  const SimDisk& disk = world.disk(node);
  return !world.is_log_stalled(node) && !disk.is_stalled(storage::DiskLane::kBackground) &&
         !disk.has_old_latency() && disk.config() == own_or(config.disks, node, config.disk) &&
         world.turn_delay_max(node) == config.turn_delay_max && world.is_clock_as_usual(node);
}

Reach reach_of(const World& world, NodeId node) {
  if (has_broken_disk(world, node) || why_too_slow(world, node)) return Reach::kPoor;
  return is_as_configured(world, node) && !world.disk(node).has_limit() ? Reach::kClear
                                                                        : Reach::kImpaired;
}

Reach reach_between(const World& world, NodeId a, NodeId b) {
  if (a == b) return Reach::kClear;
  if (!world.is_connected(a, b)) return Reach::kCut;
  const OneWay out(world, a, b);
  const OneWay back(world, b, a);
  const bool is_poor =
      out.arriving_at_worst() * back.arriving_at_worst() < kFairRoundTrips * kAllArrive ||
      out.time() + back.time() >= shortest_timeout(world);
  return std::min({out.reach(), back.reach(), is_poor ? Reach::kPoor : Reach::kClear});
}

std::string obstacles_between(const World& world, NodeId a, NodeId b) {
  const OneWay out(world, a, b);
  const OneWay back(world, b, a);
  std::vector<std::string> all{out.losses(), back.losses()};
  if (out.arriving_at_worst() == 0) all.pop_back();  // no request arrives, so replies do not matter
  std::erase(all, "");
  if (const Duration time = out.time() + back.time(); time * 2 >= shortest_timeout(world)) {
    all.push_back(fmt::format("a round trip between {} and {} takes {} ms, with a timeout of {} ms",
                              name_of(a), name_of(b), time.nanoseconds() / 1'000'000,
                              shortest_timeout(world).nanoseconds() / 1'000'000));
  }
  return fmt::format("{}", fmt::join(all, " and "));
}

bool is_withheld(const World& world, NodeId from, NodeId to) {
  return OneWay(world, from, to).is_withheld();
}

bool is_filtered(const World& world, NodeId a, NodeId b) {
  return OneWay(world, a, b).is_filtered() || OneWay(world, b, a).is_filtered();
}

std::optional<std::string> why_too_slow(const World& world, NodeId node) {
  const DiskSpec& disk = world.disk(node).config();
  const CpuSpec cpu = own_or(world.config().cpus, node, world.config().cpu);
  const Duration spike =
      mean_of(disk.spike) / 1'000'000 * static_cast<std::int64_t>(disk.spikes.value().per_million);
  // The time is doubled because a write first waits for the fsync that is in progress.
  const Duration of_disk =
      (mean_of(disk.sync) + spike + disk.throughput.value().time_for(kExchangeBytes)) * 2;
  const Duration of_cpu = world.turn_delay_max(node) + cpu.per_input.value() * kExchangeInputs +
                          cpu.per_kib.value() + cpu.per_key.value();
  if (of_disk + of_cpu < shortest_timeout(world)) return std::nullopt;
  return fmt::format("its {} is so slow that a write takes {} ms, with a timeout of {} ms",
                     of_disk > of_cpu ? "disk" : "processor",
                     (of_disk + of_cpu).nanoseconds() / 1'000'000,
                     shortest_timeout(world).nanoseconds() / 1'000'000);
}

Reach worst_reach(const World& world) {
  Reach worst = Reach::kClear;
  for (const NodeId a : all_machines(world.config())) {
    if (!takes_part(world, a)) continue;
    worst = std::min(worst, reach_of(world, a));
    for (NodeId b; b < a; b = b.next()) {
      const Reach link = takes_part(world, b) ? reach_between(world, a, b) : Reach::kCut;
      if (link > Reach::kDead) worst = std::min(worst, link);
    }
  }
  return worst;
}

}  // namespace vesper::sim
