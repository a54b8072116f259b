// Describes the state of Raft for the explanation of a failed run: each node's role and log, whose
// log is stale, why nobody is elected, and why nothing commits.
#include "core/raft/raft.h"
#include "sim/check/explain/topics.h"
#include "sim/check/liveness/blame.h"

namespace vesper::sim::explain {

namespace {

using Nodes = std::vector<NodeId>;

// Returns nullptr if the node is down, has stopped, or is in no cluster yet. A paused node still
// has its Raft state.
const raft::Raft* raft_of(const World& world, NodeId id) {
  if (id.value() >= world.config().all_nodes() || !world.is_up(id) || world.has_stopped(id))
    return nullptr;
  return world.node(id).raft();
}

// The nodes that have a Raft log and satisfy `is_wanted`.
Nodes nodes_where(const World& world, const auto& is_wanted) {
  Nodes found = all_machines(world.config());
  std::erase_if(found, [&](NodeId id) { return raft_of(world, id) == nullptr || !is_wanted(id); });
  return found;
}

bool share_cluster(const World& world, NodeId a, NodeId b) {
  return world.view(a).cluster == world.view(b).cluster;
}

// Returns the voters in the configuration of node `id` that can answer that node. The result can
// include `id` itself.
Nodes voters_reached_by(const World& world, NodeId id) {
  return nodes_where(world, [&](NodeId other) {
    return raft_of(world, id)->configuration().is_voter(other) && can_vote(world, other) &&
           share_cluster(world, id, other) && reach_between(world, id, other) > Reach::kDead;
  });
}

bool are_quorum_of(const raft::Raft& raft, const Nodes& voters) {
  const std::vector<raft::Member>& members = raft.configuration().members();
  return raft::has_quorum(raft.configuration(),
                          [&](std::size_t i) { return raft::has(voters, members[i].id); });
}

bool reaches_quorum(const World& world, NodeId id) {
  return are_quorum_of(*raft_of(world, id), voters_reached_by(world, id));
}

std::string quorum_of(const raft::Raft& raft) {
  Group group;
  group.require(raft.configuration());
  return quorum_text(group.voters);
}

// --- Roles and logs ---

std::string role_of(const node::NodeView& view) {
  if (view.role != node::Role::kFollower) return node::role_name(view.role);
  const std::string role = view.is_voter ? "follower" : "non-voting follower";
  return view.leader ? role + " of " + name_of(*view.leader) : role;
}

// Describes how node `id` lags behind node `best`; empty if the lag is normal for a healthy
// follower.
std::string lag_of(const Scene& scene, NodeId id, NodeId best) {
  const World& world = scene.world;
  const raft::Log& log = raft_of(world, id)->log();
  const raft::Log& best_log = raft_of(world, best)->log();
  // Clamp the commit index, because the violation that is being explained may be a commit index
  // beyond the log's end.
  const Index committed = std::min(raft_of(world, best)->commit(), best_log.last_index());
  Index due = committed;
  if (!world.had_disaster()) due = std::min(due, scene.chronicle.long_applied(world.now()));
  if (due >= best_log.base().index && !log.contains(best_log.position_at(due)) &&
      log.last_index() >= due)
    return fmt::format("has an entry {} of another term than the committed one", due.value());
  if (log.last_index() < due) {
    const Index first = log.last_index().next();
    return fmt::format("lacks the committed {}{}",
                       first == committed
                           ? fmt::format("entry {}", first.value())
                           : fmt::format("entries {} to {}", first.value(), committed.value()),
                       log.last_index() < best_log.base().index
                           ? fmt::format(", which {} can send only as a snapshot", name_of(best))
                           : "");
  }
  // Without a leader, a node cannot learn what is committed, so unapplied entries are normal.
  const Index applied = world.view(id).applied;
  if (applied >= due || !world.leader()) return {};
  return fmt::format("has applied only {} of {} committed entries", applied.value(),
                     committed.value());
}

// --- Elections ---

Nodes voters_with_newer_logs(const World& world, NodeId id) {
  Nodes voters = voters_reached_by(world, id);
  std::erase_if(voters, [&](NodeId other) {
    return raft_of(world, other)->log().last() <= raft_of(world, id)->log().last();
  });
  return voters;
}

// The voters that would vote for the node, and can store their votes.
Nodes supporters_of(const World& world, NodeId id) {
  const Nodes newer = voters_with_newer_logs(world, id);
  Nodes voters = voters_reached_by(world, id);
  std::erase_if(
      voters, [&](NodeId other) { return raft::has(newer, other) || world.is_log_stalled(other); });
  return voters;
}

// Whether the node's election timeout has yet to expire. After a timeout, the node would have
// forgotten its leader, and would have campaigned unless its disk was still storing a term.
bool awaits_timeout(const Scene& scene, NodeId id) {
  const node::NodeView& view = scene.world.view(id);
  if (view.role != node::Role::kFollower) return false;
  const std::optional<Instant> campaigned = scene.refusals.campaigned(id);
  return view.leader ||
         (campaigned <= scene.chronicle.leader_lost() && scene.world.disk(id).is_idle());
}

std::string why_not_yet(const Scene& scene, const Nodes& eligible) {
  const raft::RaftConfig& config = scene.world.config().node.raft;
  const std::string timeouts = fmt::format("{} to {}", duration_text(config.election_timeout_min),
                                           duration_text(config.election_timeout_max));
  if (std::ranges::all_of(eligible, [&](NodeId id) { return awaits_timeout(scene, id); })) {
    return fmt::format("{} could win, but the election timeouts of {} have not expired yet",
                       nodes_text(eligible), timeouts);
  }
  const auto campaigned = [&](NodeId id) { return scene.refusals.campaigned(id); };
  const NodeId last = *std::ranges::max_element(eligible, {}, campaigned);
  std::string text =
      fmt::format("{} could win, with election timeouts of {}", nodes_text(eligible), timeouts);
  if (const std::optional<Instant> at = campaigned(last))
    text += fmt::format(", and {} last asked for votes at {}", name_of(last), time_text(*at));
  return text;
}

// Says which nodes could win an election, or why none can. Requires: no leader reaches a quorum.
Clauses prospects(const Scene& scene) {
  const World& world = scene.world;
  const Nodes connected = nodes_where(world, [&](NodeId id) {
    return can_vote(world, id) && world.view(id).is_voter && reaches_quorum(world, id);
  });
  if (connected.empty()) return {"no voter reaches a quorum"};
  Nodes eligible = connected;
  std::erase_if(eligible, [&](NodeId id) {
    return world.is_log_stalled(id) ||
           !are_quorum_of(*raft_of(world, id), supporters_of(world, id));
  });
  if (!eligible.empty()) return {why_not_yet(scene, eligible)};
  Alike<NodeId> said;
  for (const NodeId id : connected) {
    const Nodes newer = voters_with_newer_logs(world, id);
    said.add(id, newer.empty() || world.is_log_stalled(id)
                     ? "a stalled disk cannot store a vote that it needs"
                     : "its log is older than that of " + nodes_text(newer));
  }
  Clauses clauses = clauses_of(said);
  clauses.insert(clauses.begin(),
                 fmt::format("only {} can reach a quorum, but cannot win", nodes_text(connected)));
  return clauses;
}

// Nodes that still lead an older term, or that campaign against a working leader.
Clauses rivals_of(const Scene& scene, NodeId leader) {
  const World& world = scene.world;
  Clauses clauses;
  const auto is_rival = [&](NodeId id) {
    return id != leader && world.view(id).role != node::Role::kFollower &&
           share_cluster(world, id, leader);
  };
  for (const NodeId id : nodes_where(world, is_rival)) {
    if (world.view(id).role == node::Role::kLeader) {
      const bool has_lease = raft_of(world, id)->holds_lease(world.clock(id).now());
      clauses.push_back(fmt::format(
          "{} has led term {} since {}, but {} still acts as the leader of term {}{}",
          name_of(leader), world.view(leader).term.value(),
          time_text(scene.chronicle.machine(leader).elected), name_of(id),
          world.view(id).term.value(), has_lease ? ", and by its own clock its lease holds" : ""));
      continue;
    }
    Nodes loyal = voters_reached_by(world, id);
    std::erase_if(loyal, [&](NodeId voter) {
      return world.view(voter).leader != leader ||
             reach_between(world, voter, leader) <= Reach::kDead;
    });
    if (loyal.empty() || !takes_part(world, id)) continue;
    clauses.push_back(fmt::format("{} asks for votes, but gets none from {} while {} leads",
                                  name_of(id), nodes_text(loyal), name_of(leader)));
  }
  return clauses;
}

}  // namespace

Clauses nodes(const Scene& scene) {
  const World& world = scene.world;
  const Nodes formed = nodes_where(world, [](NodeId) { return true; });
  const bool has_one_cluster =
      std::ranges::all_of(formed, [&](NodeId id) { return share_cluster(world, id, formed[0]); });
  Alike<NodeId> said;
  for (const NodeId id : all_machines(world.config())) {
    if (!world.is_up(id) || world.has_stopped(id)) continue;
    if (raft_of(world, id) == nullptr) {
      said.add(id, "in no cluster yet");
      continue;
    }
    const node::NodeView& view = world.view(id);
    said.add(id, fmt::format(
                     "{}, term {}, log {}, commit {}{}", role_of(view), view.term.value(),
                     view.last.value(), view.commit.value(),
                     has_one_cluster ? "" : fmt::format(", cluster {:x}", view.cluster.value())));
  }
  return clauses_of(said);
}

// Lists the voters and learners. Empty if the cluster still has just its initial voters.
Clauses members(const Scene& scene) {
  const World& world = scene.world;
  const std::optional<NodeId> leader = world.leader();
  const raft::Configuration& now =
      leader ? raft_of(world, *leader)->configuration() : world.members();
  Nodes founders = all_machines(world.config());
  founders.resize(world.config().nodes);
  Nodes learners;
  for (const raft::Member& each : now.members()) {
    if (each.standing == raft::Standing::kLearner) learners.push_back(each.id);
  }
  Group group;
  group.require(now);
  if (group.voters == std::vector<Nodes>{founders} && learners.empty()) return {};
  std::string voters = "voters " + set_text(group.voters.front());
  if (group.voters.size() > 1) voters += ", changing to " + set_text(group.voters.back());
  return {voters, learners.empty() ? "" : "learners " + set_text(learners)};
}

Clauses stale_logs(const Scene& scene) {
  const World& world = scene.world;
  Alike<NodeId> said;
  for (const NodeId id : nodes_where(world, [](NodeId) { return true; })) {
    const Nodes peers =
        nodes_where(world, [&](NodeId other) { return share_cluster(world, id, other); });
    const NodeId best = *std::ranges::max_element(peers, {}, [&](NodeId other) {
      return std::pair(raft_of(world, other)->commit(), raft_of(world, other)->is_leader());
    });
    if (std::string lag = lag_of(scene, id, best); !lag.empty()) said.add(id, std::move(lag));
  }
  return clauses_of(said);
}

// Says which faults keep the cluster from making progress. A passing run prints the same analysis
// at its end.
Clauses stuck(const Scene& scene) {
  const World& world = scene.world;
  // The analysis assumes one history of the log, which a restore or a forced new cluster ends.
  if (world.had_disaster()) return {};
  if (auto unformed = why_not_formed(world, scene.ledger)) return {std::move(*unformed)};
  const Group cluster = whole_cluster(world);
  const std::optional<NodeId> leader = world.leader();
  if (leader && leads_quorum(cluster, at_least(world, Reach::kImpaired), *leader)) return {};
  return {find_blame(world, scene.ledger, cluster).text};
}

Clauses election(const Scene& scene) {
  const World& world = scene.world;
  if (nodes_where(world, [](NodeId) { return true; }).empty()) return {};
  const std::optional<NodeId> leader = world.leader();
  if (leader && reaches_quorum(world, *leader)) return rivals_of(scene, *leader);
  Clauses clauses = prospects(scene);
  const std::optional<Instant> lost = scene.chronicle.leader_lost();
  std::string state = lost ? "no leader" + since(lost) : "no leader so far";
  if (leader) {
    state = fmt::format("the leader {} needs {}, but reaches only {}", name_of(*leader),
                        quorum_of(*raft_of(world, *leader)),
                        set_text(voters_reached_by(world, *leader)));
  } else if (world.had_disaster()) {
    state = "no leader in the newest cluster";
  }
  clauses.insert(clauses.begin(), state);
  return clauses;
}

Clauses commit(const Scene& scene) {
  const World& world = scene.world;
  const std::optional<NodeId> leader = world.leader();
  if (!leader) return {};
  const raft::Raft& raft = *raft_of(world, *leader);
  Clauses clauses;
  if (const std::optional<NodeId> target = raft::transfer_target(raft)) {
    clauses.push_back(
        fmt::format("the leader {} takes no writes while it transfers leadership to {}",
                    name_of(*leader), name_of(*target)));
  }
  const Instant progressed = scene.chronicle.progressed();
  const auto* const role = std::get_if<raft::Leader>(&raft.role());
  if (role == nullptr || raft.commit() == raft.log().last_index() ||
      world.now() - progressed < scene.chronicle.patience())
    return clauses;
  const Index waiting = std::max(raft.commit().next(), role->first_of_term);
  Nodes holders;
  for (const raft::Progress& each : role->progress) {
    if (each.match() >= waiting) holders.push_back(each.member());
  }
  if (!world.had_disaster()) clauses.push_back("no new entry was applied" + since(progressed));
  clauses.push_back(fmt::format(
      "entry {} needs {}, and the leader {} knows it to be on {}", waiting.value(), quorum_of(raft),
      name_of(*leader), holders.empty() ? "no disk" : "the disk of " + nodes_text(holders)));
  return clauses;
}

}  // namespace vesper::sim::explain
