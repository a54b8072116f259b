#include "sim/scenario/progress_probe.h"

#include <fmt/format.h>

#include "sim/scenario/budget.h"
#include "sim/scenario/finite_disks.h"

namespace vesper::sim {

namespace {

// A node that is behind gets more time while it makes progress, but at most this much.
constexpr Duration kCatchUpMax = Duration::seconds(300);

std::uint64_t applied_by_all(const World& world) {
  std::uint64_t sum = 0;
  for (const raft::Member& member : world.members().members()) {
    if (takes_part(world, member.id)) sum += world.view(member.id).applied.value();
  }
  return sum;
}

// From version 3 on the leader must have the profile that the node was started with; before, none.
std::optional<std::string> wrong_profile(const World& world, NodeId leader, NodeId node) {
  const raft::Member* const known = world.node(leader).raft()->configuration().find(node);
  if (known == nullptr || world.view(leader).disk_full) return std::nullopt;
  const bool has_profiles = world.node(leader).machine()->version() >= kVersion3;
  if (known->profile == (has_profiles ? world.node(node).config().profile : raft::Profile()))
    return std::nullopt;
  return fmt::format("the leader has the wrong profile of {}: \"{}\" at \"{}\"", name_of(node),
                     known->profile.name, raft::joined(known->profile.client_urls));
}

// Which working node disagrees with the leader, and how; nothing if all agree. Only nodes count
// that the leader reaches at least so well.
std::optional<std::string> disagreement(const World& world, const FaultLedger& faults,
                                        NodeId leader, Reach least) {
  const node::NodeView& first = world.view(leader);
  if (first.applied != first.last)
    return fmt::format("n{} has not applied its whole log", leader.value());
  if (auto wrong = wrong_profile(world, leader, leader)) return wrong;
  for (const raft::Member& member : world.members().members()) {
    const NodeId node = member.id;
    if (node == leader || !takes_part(world, node) || reach_between(world, leader, node) < least)
      continue;
    if (has_broken_disk(world, faults, node)) continue;
    if (least > Reach::kPoor && why_too_slow(world, node)) continue;
    const node::NodeView& view = world.view(node);
    // The store has outgrown this member's disk. It must catch up after the probe of way-out.
    if (view.disk_full &&
        world.node(leader).disk_use().next_snapshot > world.node(node).disk_use().snapshot_max)
      continue;
    if (view.doubt) return fmt::format("n{} is in doubt about its log", node.value());
    if (view.applied != first.applied) {
      return fmt::format("n{} has applied {} and the leader n{} {}", node.value(),
                         view.applied.value(), leader.value(), first.applied.value());
    }
    if (auto wrong = wrong_profile(world, leader, node)) return wrong;
    // A node that has reported a different state did all that it can: without a majority, nobody
    // knows which state is right.
    if (view.state_hash != first.state_hash && view.differences == 0) {
      return fmt::format("n{} and the leader n{} differ after entry {}", node.value(),
                         leader.value(), first.applied.value());
    }
  }
  return std::nullopt;
}

}  // namespace

bool is_over_quota(const node::Node& leader) {
  if (exceeds_disks(leader, 2 * kv::kRecordOverhead)) return true;
  return leader.machine()->store().memory() + 2 * kv::kRecordOverhead >
         (leader.config().store.quota != 0 ? leader.memory().keys_max
                                           : leader.config().store.memory_max);
}

Probed probe_progress(World& world, Crowd& crowd, const ProgressProbe& probe) {
  crowd.set_rate(Rate{0});
  // Clients retry open operations until they get an answer. With losses, that could take forever.
  crowd.end_losses();
  // Losses and delays are an excuse only after the cluster has had its time.
  if (!has_connected_majority(world, Reach::kDead)) {
    const Blame blame = find_blame(world, *probe.faults);
    if (!probe.must_work && blame.is_proved) return {.missing = {}, .stuck = blame.text};
    return {.missing =
                (probe.must_work ? "no majority works, although at most a minority has lost data: "
                                 : "no majority works, and no fault explains it: ") +
                blame.text};
  }
  const Instant last_end = world.now() + probe.bound + kCatchUpMax;
  Instant end = world.now() + probe.bound;
  std::uint64_t applied = applied_by_all(world);
  std::uint64_t puts = 0;              // successful puts before the probe's own
  std::optional<std::uint64_t> found;  // gets that found a value before the probe's own
  std::uint64_t asked = 0;
  std::string missing;
  for (;;) {
    const std::optional<NodeId> leader = world.leader();
    const bool has_room = leader && !is_over_quota(world.node(*leader));
    if (!leader) {
      missing = "no leader";
    } else if (crowd.open() > 0) {
      missing = "an operation has no answer";
    } else if (has_room && (asked == 0 || world.counts().put_successes == puts)) {
      missing = "no put succeeds";
      puts = world.counts().put_successes;
      crowd.put(*leader, kProbeKey, fmt::format("\"{}\"", ++asked), probe.bound);
    } else if (has_room && (!found || world.counts().found == *found)) {
      missing = "no get finds what was put";
      found = world.counts().found;
      crowd.get(*leader, kProbeKey, probe.bound);
    } else {
      const std::optional<std::string> differs = disagreement(
          world, *probe.faults, *leader, world.next_at() > end ? Reach::kFair : Reach::kPoor);
      if (!differs) return {};
      missing = *differs;
    }
    if (world.next_at() > end) break;
    if (!probe.step()) return {};
    if (const std::uint64_t reached = applied_by_all(world); reached > applied) {
      applied = reached;
      end = std::min(last_end, world.now() + probe.bound);
    }
  }
  const Blame blame = find_blame(world, *probe.faults);
  if (blame.is_stuck && blame.is_proved) return {.missing = {}, .stuck = blame.text};
  return {.missing = fmt::format("{}, and nobody has come nearer for {} ms", missing,
                                 probe.bound.nanoseconds() / 1'000'000)};
}

}  // namespace vesper::sim
