#include "sim/scenario/quorum_probe.h"

#include <fmt/format.h>

#include <algorithm>

#include "sim/check/reach.h"

namespace vesper::sim {

namespace {

// A new put for each try, because the first may be lost with a leader.
constexpr Duration kQuorumPutInterval = Duration::seconds(1);

// A voter of the quorum that has none of the probe's puts yet. `before`: what each had applied.
std::optional<NodeId> laggard_in(const World& world, const QuorumChecker::Quorum& quorum,
                                 const FaultLedger& faults, const std::vector<Index>& before) {
  const auto is_broken = [&](NodeId node) { return has_broken_disk(world, faults, node); };
  if (std::ranges::any_of(quorum, is_broken)) return std::nullopt;
  for (const NodeId node : quorum) {
    if (!world.view(node).is_voter) continue;  // a new learner may take long to catch up
    const node::NodeView& view = world.view(node);
    const bool has_applied_refusal =
        is_over_quota(world.node(node)) && view.applied > before.at(node.value());
    if (world.node(node).machine()->store().get(kProbeKey) == nullptr && !has_applied_refusal)
      return node;
  }
  return std::nullopt;
}

bool is_hindered(const World& world, const QuorumChecker::Quorum& quorum) {
  return std::ranges::any_of(quorum, [&](NodeId a) {
    return why_too_slow(world, a) ||
           !std::ranges::all_of(quorum, [&](NodeId b) { return must_cooperate(world, a, b); });
  });
}

}  // namespace

Probed probe_quorums(World& world, Crowd& crowd, const QuorumChecker& quorums,
                     const ProgressProbe& probe) {
  crowd.set_rate(Rate{0});
  const Instant end = world.now() + probe.bound;
  Instant put_at = world.now();
  std::vector<Index> before;
  for (NodeId node; node.value() < world.config().all_nodes(); node = node.next())
    before.push_back(world.is_up(node) ? world.view(node).applied : Index());
  for (std::uint64_t puts = 0;;) {
    if (quorums.quorums().empty()) return {.stuck = "no lineage has a connected quorum"};
    const bool is_due = world.now() >= put_at;
    if (is_due) put_at = world.now() + kQuorumPutInterval;
    std::optional<NodeId> waited_for;
    bool is_excused = true;
    for (const QuorumChecker::Quorum& quorum : quorums.quorums()) {
      const std::optional<NodeId> laggard = laggard_in(world, quorum, *probe.faults, before);
      if (!laggard) continue;
      waited_for = laggard;
      is_excused = is_excused && world.next_at() > end && is_hindered(world, quorum);
      const std::optional<NodeId> leader = quorums.leader_of(quorum);
      if (is_due && leader)
        crowd.put(*leader, kProbeKey, fmt::format("\"{}\"", ++puts), kQuorumPutInterval);
    }
    if (!waited_for) return {};
    if (is_excused)
      return {.stuck = name_of(*waited_for) + " has applied no put" + lasting_hindrances(world)};
    if (world.next_at() > end) {
      return {.missing = fmt::format("{} is in a quorum, but has applied no put in {} ms",
                                     name_of(*waited_for), probe.bound.nanoseconds() / 1'000'000)};
    }
    if (!probe.step()) return {};
  }
}

}  // namespace vesper::sim
