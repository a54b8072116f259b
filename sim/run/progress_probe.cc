#include "sim/run/progress_probe.h"

#include <fmt/format.h>

#include <utility>

#include "core/raft/raft.h"
#include "core/storage/snapshot_format.h"
#include "sim/run/finite_disks.h"

namespace vesper::sim {

namespace {

// A node that is behind gets more time while it makes progress, but at most this much.
constexpr Duration kCatchUpMax = Duration::seconds(900);
// A refused request is repeated at once so many times, and then after a pause.
constexpr std::int64_t kPromptTries = 50;
constexpr Duration kPausePerTry = Duration::milliseconds(2);
constexpr std::int64_t kTriesInBound = 10;
// The operation is named only in the report, because the probe asks after every event.
constexpr std::string_view kNoAnswer = " has no answer";

std::uint64_t applied_by_all(const World& world) {
  std::uint64_t sum = 0;
  for (NodeId node; node.value() < world.config().all_nodes(); node = node.next()) {
    if (takes_part(world, node)) sum += world.view(node).applied.value();
  }
  return sum;
}

// A disk that a fault has slowed may need long for what it has been given.
bool is_any_storing(const World& world) {
  return std::ranges::any_of(all_machines(world.config()), [&](NodeId node) {
    return takes_part(world, node) && !has_broken_disk(world, node) &&
           !is_as_configured(world, node) && !world.disk(node).is_idle();
  });
}

// A member applies nothing while a snapshot or one batch of entries is on its way, perhaps twice.
// A lasting fault may have made the link slower than the scenario's tables say.
Duration longest_transfer(const World& world) {
  const std::optional<NodeId> leader = world.leader();
  if (!leader) return {};
  WorldConfig present = world.config();
  for (const NodeId to : all_machines(present))
    present.links[{*leader, to}] =
        world.network().config(world.machine_id(*leader), world.machine_id(to));
  const Capacity capacity(present);
  const Duration batch = capacity.is_limited()
                             ? capacity.time_for({1, world.config().node.raft.append_bytes_max})
                             : Duration();
  return std::min(kCatchUpMax,
                  (capacity.time_for_snapshot(world.view(*leader).snapshot_bytes) + batch) * 2);
}

// It changes with each piece of a snapshot that a node stores.
std::uint64_t hash_of_incoming(const World& world) {
  std::uint64_t hash = 0;
  for (const NodeId node : all_machines(world.config())) {
    const auto file = world.disk(node).look_at(storage::kIncomingTemporary);
    if (file.ok()) hash += hash64(file.value().view());
  }
  return hash;
}

// The leader must have the profile that the node was started with.
std::optional<std::string> wrong_profile(const World& world, NodeId leader, NodeId node) {
  const raft::Member* const known = world.node(leader).raft()->configuration().find(node);
  if (known == nullptr) return std::nullopt;
  if (known->profile == world.node(node).config().profile) return std::nullopt;
  return fmt::format("the leader has the wrong profile of {}: \"{}\" at \"{}\"", name_of(node),
                     known->profile.name, raft::joined(known->profile.client_urls));
}

// Which working node disagrees with the leader, and how; nothing if all agree. Only nodes count
// that the leader reaches at least so well.
std::optional<std::string> disagreement(const World& world, const Group& group, NodeId leader,
                                        Reach least, bool has_written = true) {
  const node::NodeView& first = world.view(leader);
  if (first.applied != first.last)
    return fmt::format("n{} has not applied its whole log", leader.value());
  if (auto wrong = wrong_profile(world, leader, leader)) return wrong;
  const raft::Configuration& members = world.node(leader).raft()->configuration();
  for (const NodeId node : all_machines(world.config())) {
    if (node == leader || members.find(node) == nullptr || !takes_part(world, node)) continue;
    // After a restore, a new member follows the leader before it has the entries to join its group.
    const node::NodeView& view = world.view(node);
    const bool follows = view.cluster == first.cluster && view.leader == leader;
    if (!follows && !raft::has(group.nodes, node)) continue;
    if (has_broken_disk(world, node) ||
        std::min(reach_of(world, node), reach_between(world, leader, node)) < least)
      continue;
    if (view.doubt) return fmt::format("n{} is in doubt about its log", node.value());
    if (view.applied != first.applied) {
      return fmt::format("n{} has applied {} and the leader n{} {}", node.value(),
                         view.applied.value(), leader.value(), first.applied.value());
    }
    if (auto wrong = wrong_profile(world, leader, node)) return wrong;
    // A node that has reported a different state did all that it can: without a majority, nobody
    // knows which state is right. An idle cluster compares no states.
    if (has_written && view.state_hash != first.state_hash && view.differences == 0) {
      return fmt::format("n{} and the leader n{} differ after entry {}", node.value(),
                         leader.value(), first.applied.value());
    }
  }
  return std::nullopt;
}

// If the leader reaches all voters in its log, it must go by the memory of the smallest.
std::optional<std::string> wrong_memory_limit(const World& world, const Group& group,
                                              NodeId leader) {
  if (world.config().node.store.memory_limit == 0) return std::nullopt;
  const Works is_healthy = at_least(world, Reach::kFair);
  std::uint64_t least = UINT64_MAX;
  const raft::Configuration& members = world.node(leader).raft()->configuration();
  for (const raft::Member& each : members.members()) {
    const NodeId voter = each.id;
    if (!members.is_voter(voter)) continue;
    if (!raft::has(group.nodes, voter) || !is_healthy(voter, voter) || !is_healthy(leader, voter))
      return std::nullopt;
    least = std::min(least, world.node(voter).memory().usable);
  }
  const std::uint64_t used = world.node(leader).memory().cluster_limit;
  if (used == least) return std::nullopt;
  return fmt::format("the leader goes by {} bytes of memory, but the smallest voter has {}", used,
                     least);
}

// The probe's put may be refused then. The model of the store judges each refusal.
bool is_over_quota(const node::Node& leader) {
  if (exceeds_disks(leader, 2 * kv::kRecordOverhead)) return true;
  const node::StoreOptions& store = leader.config().store;
  const bool is_derived = store.quota != 0 || store.memory_limit != 0;
  return leader.machine()->store().memory() + 2 * kv::kRecordOverhead >
         std::min<std::uint64_t>(store.memory_max,
                                 is_derived ? leader.memory().keys_max : UINT64_MAX);
}

// The probe of one group. It is told apart by a node, because groups change as nodes join them.
class GroupProbe {
 public:
  GroupProbe(World& world, Crowd& crowd, const ProgressProbe& how, NodeId node)
      : world_(world), crowd_(crowd), how_(how), node_(node) {}

  Probed run() {
    Patience patience(world_, how_.bound);
    while (const Group* const group = find_group()) {
      const bool is_late = patience.is_over();
      const auto missing = advance(*group, is_late ? Reach::kImpaired : Reach::kPoor);
      if (!missing) return {};
      if (is_late && patience.is_over()) return explain(*group, *missing);
      if (!how_.step()) return {};
    }
    return {};
  }

 private:
  // The largest one with the node.
  const Group* find_group() const {
    const Group* found = nullptr;
    for (const Group& each : how_.liveness.groups()) {
      if (raft::has(each.nodes, node_) &&
          (found == nullptr || each.nodes.size() > found->nodes.size()))
        found = &each;
    }
    return found;
  }

  // Sends the next request if one is due. Returns what is still missing.
  std::optional<std::string> advance(const Group& group, Reach least) {
    const std::optional<NodeId> leader = leader_of(world_, group);
    if (!leader) return "no leader";
    if (crowd_.open() > 0) return std::string(kNoAnswer);
    // A write would hide that only a write makes the nodes agree. But a sick leader needs writes to
    // notice its ailment.
    if (!has_sent_ && leads_quorum(group, at_least(world_, Reach::kFair), *leader)) {
      if (auto differs = disagreement(world_, group, *leader, Reach::kFair, /*has_written=*/false))
        return differs;
    }
    if (due_ && tries_ > 0 && crowd_.has_probe_succeeded()) {
      due_ = due_ == OperationKind::kPut ? std::optional(OperationKind::kGet) : std::nullopt;
      tries_ = 0;
    }
    if (due_ && !is_over_quota(world_.node(*leader))) {
      if (tries_ < kPromptTries || world_.now() >= next_try_) send(*leader, *due_);
      return due_ == OperationKind::kPut
                 ? "no put succeeds at the leader " + name_of(*leader)
                 : fmt::format("no get at the leader {} finds what was put", name_of(*leader));
    }
    if (auto differs = disagreement(world_, group, *leader, least)) return differs;
    return wrong_memory_limit(world_, group, *leader);
  }

  // The pause grows, but leaves several tries within the probe's time.
  void send(NodeId leader, OperationKind kind) {
    const bool is_put = kind == OperationKind::kPut;
    crowd_.probe(leader, kind, kProbeKey, is_put ? fmt::format("\"{}\"", ++how_.puts) : "",
                 how_.bound);
    has_sent_ = true;
    next_try_ = world_.now() + std::min(kPausePerTry * ++tries_, how_.bound / kTriesInBound);
  }

  Probed explain(const Group& group, const std::string& missing) const {
    const Blame blame = find_blame(world_, how_.liveness.faults(), group);
    if (blame.is_stuck && blame.is_proved) return {.stuck = blame.text};
    return {.missing = fmt::format("{}{}, and no node has applied an entry for {} ms",
                                   missing == kNoAnswer ? crowd_.describe_open() : "", missing,
                                   how_.bound.nanoseconds() / 1'000'000)};
  }

  World& world_;
  Crowd& crowd_;
  const ProgressProbe& how_;
  const NodeId node_;
  std::optional<OperationKind> due_ = OperationKind::kPut;  // none: both have succeeded
  std::int64_t tries_ = 0;                                  // of that operation
  Instant next_try_;
  bool has_sent_ = false;
};

}  // namespace

Patience::Patience(const World& world, Duration bound)
    : world_(world),
      time_(bound + longest_transfer(world)),
      last_end_(world.now() + time_ + kCatchUpMax),
      end_(world.now() + time_),
      applied_(applied_by_all(world)),
      incoming_{hash_of_incoming(world)} {}

bool Patience::is_over() {
  // The sum falls when a removed member stops. Progress counts from the lower sum then.
  const std::uint64_t reached = applied_by_all(world_);
  if (reached > std::exchange(applied_, reached)) end_ = std::min(last_end_, world_.now() + time_);
  if (world_.next_at() > end_ &&
      (is_any_storing(world_) || incoming_.insert(hash_of_incoming(world_)).second))
    end_ = std::min(last_end_, end_ + time_);
  return world_.next_at() > end_;
}

Probed probe_progress(World& world, Crowd& crowd, const ProgressProbe& probe) {
  crowd.set_rate(Rate{0});
  // Clients retry open operations until they get an answer. With losses, that could take forever.
  crowd.end_losses();
  // Losses and delays are an excuse only after a cluster has had its time.
  std::vector<Group> groups = probe.liveness.groups();
  std::erase_if(
      groups, [&](const Group& each) { return !has_quorum(each, at_least(world, Reach::kDead)); });
  if (groups.empty()) {
    if (world.had_disaster()) return {.stuck = "no timeline has a connected quorum"};
    const Blame blame = find_blame(world, probe.liveness.faults(), whole_cluster(world));
    if (blame.is_proved) return {.stuck = blame.text};
    return {.missing = "no quorum works, and no fault explains it: " + blame.text};
  }
  for (const Group& group : groups) {
    Probed probed = GroupProbe(world, crowd, probe, group.nodes.front()).run();
    if (probed.missing || !probed.stuck.empty()) return probed;
  }
  return {};
}

}  // namespace vesper::sim
