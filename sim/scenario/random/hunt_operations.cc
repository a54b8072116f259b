// What operators do in the random search: transfers, restarts, membership changes and recoveries.
#include "sim/scenario/random/hunt_faults.h"

namespace vesper::sim::hunt {

namespace {

// Transfers leadership repeatedly. Sometimes the series lasts longer than a lease's TTL.
void hand_over_often(StepChain& chain, const Selector& /*who*/) {
  const bool is_long = chain.percent(25);
  const Duration term = ms(chain.between(is_long ? 1000 : 100, 1900));
  for (std::uint64_t left = is_long ? 25 : chain.between(2, 5); left > 0; --left)
    chain.then<actions::Transfer>(term);
}

void restart_in_turn(StepChain& chain, const Selector& /*who*/) {
  chain.on<actions::RollingRestart>(everybody()).down_for = ms(chain.between(1, 300));
  chain.expect_to_wait(ms(700 * chain.nodes));
}

// Transfers leadership to a faulty follower, so that the transfer blocks writes and then fails.
void hand_over_in_vain(StepChain& chain, const Selector& /*who*/) {
  if (chain.nodes < 3) return;
  const Selector target = chain.pin(chain.any_follower());
  draw_lasting_fault(chain).add(chain, target);
  chain.then<actions::Transfer>().to = target;
}

void raise_version(StepChain& chain, const Selector& /*who*/) {
  chain.then<actions::RaiseVersion>();
}

void copy_or_move(StepChain& chain, const Selector& who) {
  if (chain.nodes < 3) return;
  chain.await_bootstrap();
  // An empty node finds its member by its address, and a simulated node does not know that it has
  // moved. So under `auto_replace` only n0 moves, which never loses its volume.
  if (chain.percent(50)) {
    chain.on<actions::MoveMachine>(chain.scenario.cluster.auto_replace ? node_number(0) : who);
  } else {
    chain.on<actions::CloneMachine>(who).beside = chain.any_node();
  }
  draw_lasting_fault(chain).add(chain, chain.percent(50) ? who : chain.any_node());
}

std::vector<Selector> machines_from(std::uint64_t first, std::uint64_t end) {
  std::vector<Selector> all;
  for (std::uint64_t id = first; id < end; ++id) all.push_back(node_number(id));
  return all;
}

// Restores the cluster from a backup. Often a minority of the nodes is left out. A node that is
// left out may keep its data from the original cluster or from an earlier restore.
void restore(StepChain& chain, actions::Restore how, bool is_first) {
  std::vector<Selector> nodes = chain.shuffled_nodes();
  const std::uint64_t minority = (chain.nodes - 1) / 2;
  const bool is_whole = minority == 0 || chain.percent(is_first ? 60 : 15);
  chain.then<actions::Note>(chain.election * (is_first ? 0 : 2) + chain.some_time() / 2);
  if (chain.percent(80)) chain.on<actions::Crash>(everybody());
  for (std::uint64_t absent = is_whole ? 0 : chain.between(1, minority); absent > 0; --absent) {
    how.nodes = {nodes.back()};
    nodes.pop_back();
    if (chain.percent(30)) (chain.then<actions::Restore>() = how).start = false;
  }
  const Duration gap = chain.percent(60) ? Duration() : chain.some_time() / 2;
  for (const Selector& node : nodes) {
    how.nodes = gap == Duration() ? nodes : std::vector{node};
    chain.then<actions::Restore>(gap) = how;
    if (gap == Duration()) break;
  }
  if (chain.percent(25)) chain.on<actions::Restart>(chain.any_node(), chain.election);
}

void restore_repeatedly(StepChain& chain) {
  actions::Restore how{.from = "backup", .bump_revision = chain.percent(70)};
  chain.on<actions::Snapshot>(the_leader());
  chain.scenario.steps.back().name = how.from;
  const std::uint64_t rounds = chain.one_of({1, 1, 2, 2, 3});
  for (std::uint64_t round = 0; round < rounds; ++round) {
    if (chain.percent(20)) how.token = fmt::format("token{}", round);
    restore(chain, how, round == 0);
  }
}

// A forced start rewrites the data directory with about twenty fsyncs. After a crash among them,
// the next start completes the rewrite, or the operator gives the same command again.
void crash_while_rewriting(StepChain& chain, const Selector& survivor) {
  const Duration sync = chain.scenario.disk.sync.mean.value();
  chain.on<actions::Crash>(survivor, sync * static_cast<std::int64_t>(chain.between(1, 20)));
  chain.on<actions::Restart>(survivor, ms(10));
  if (chain.percent(50)) chain.on<actions::ForceNewCluster>(survivor, chain.election);
}

// Forces a new cluster that consists of one surviving node, and then adds spare machines to it.
void force_and_regrow(StepChain& chain) {
  const Selector survivor = chain.pin(chain.leader_or_any());
  chain.when<actions::Note>(survivor.name + ".durable > 0");
  if (chain.percent(70)) chain.on<actions::Crash>(everybody());
  chain.on<actions::ForceNewCluster>(survivor, chain.some_time() / 4).keep_flag = chain.percent(30);
  if (chain.percent(35)) crash_while_rewriting(chain, survivor);
  if (chain.percent(40)) chain.on<actions::Restart>(chain.any_node(), chain.election);
  const std::uint64_t more = chain.between(1, 2);
  chain.need_spares(more);
  auto& regrow = chain.then<actions::Members>(chain.some_time());
  regrow.nodes = machines_from(chain.nodes, chain.nodes + more);
  regrow.nodes.push_back(survivor);
  regrow.leader_promotes = chain.percent(50);
}

constexpr FaultKind kOperations[] = {
    {"transfer", hand_over, 2},           {"transfer", hand_over_in_vain, 3},
    {"snapshot", save_snapshot, 2},       {"transfer", hand_over_often, 2},
    {"rolling-restart", restart_in_turn}, {"raise-version", raise_version},
    {"clone", copy_or_move, 2},           {"members", change_members, 8},
};

}  // namespace

std::span<const FaultKind> operations() {
  return kOperations;
}

void hand_over(StepChain& chain, const Selector& /*who*/) {
  auto& step = chain.then<actions::Transfer>();
  if (chain.percent(60)) step.to = chain.any_follower();
}

// Asks a node to take a snapshot now. Without such requests, all nodes would take their snapshots
// at the same indexes.
void save_snapshot(StepChain& chain, const Selector& who) {
  chain.on<actions::Snapshot>(who);
  chain.scenario.steps.back().name = "saved" + chain.fresh_name();
}

// Up to two voters leave and up to two join. At most once per run, a leaving voter's disk is wiped.
void change_members(StepChain& chain, const Selector& /*who*/) {
  const Scenario& scenario = chain.scenario;
  if (scenario.cluster.spares.value() == 0 || has_step<actions::ForceNewCluster>(scenario)) return;
  std::vector<Selector> voters = machines_from(0, chain.nodes);
  std::uint64_t next = chain.nodes;
  for (const Step& step : scenario.steps) {
    if (const auto* earlier = std::get_if<actions::Members>(&step.action)) voters = earlier->nodes;
    next = std::max<std::uint64_t>(next, voters.back().number + 1);
  }
  for (std::uint64_t gone = chain.below(3); gone > 0 && voters.size() > 1; --gone) {
    const auto leaving = voters.begin() + static_cast<std::ptrdiff_t>(chain.below(voters.size()));
    // Never wipe a node if the cluster began with one member. If that member were wiped and cut
    // off, it would bootstrap a second cluster.
    // For the same reason, n0 keeps its data if the other members may lose theirs.
    const bool is_last_copy = leaving->number == 0 && (scenario.cluster.auto_replace ||
                                                       has_step<actions::LateMount>(scenario) ||
                                                       has_step<actions::WrongDirectory>(scenario));
    if (chain.nodes > 1 && voters.size() > 2 && !has_step<actions::Wipe>(scenario) &&
        !is_last_copy && chain.percent(20)) {
      chain.when<actions::Wipe>("successes > 0 or leader exists") = {{{*leaving}},
                                                                     chain.percent(35)};
      if (chain.percent(60)) chain.lasts(chain.some_time());
    }
    voters.erase(leaving);
  }
  const std::uint64_t newcomer = next;
  for (std::uint64_t come = chain.one_of({0, 1, 1, 2});
       come > 0 && next < scenario.cluster.machines(); --come)
    voters.push_back(node_number(next++));
  auto& step = chain.then<actions::Members>() = {{voters}, chain.percent(35)};
  if (next < scenario.cluster.machines() && chain.percent(25)) step.learners = {node_number(next)};
  // A second fault hits the first newcomer after it has joined, and before it votes.
  if (next > newcomer && chain.percent(35)) {
    chain.when<actions::Note>(fmt::format("n{}.term > 0", newcomer));
    draw_lasting_fault(chain).add(chain, node_number(newcomer));
  }
  chain.expect_to_wait(chain.election);
}

void add_learners(StepChain& chain, Duration at) {
  const std::uint64_t count = chain.one_of({1, 1, 2, 2, 3});
  const std::vector<Selector> learners = machines_from(chain.nodes, chain.nodes + count);
  chain.need_spares(count);
  chain.begin(at);
  auto& step = chain.when<actions::Members>("leader exists");
  step.nodes = machines_from(0, chain.nodes);
  step.learners = learners;
  chain.when<actions::Note>(fmt::format("n{}.commit > 0", chain.nodes));
  for (const Selector& each : learners) {
    if (chain.percent(50)) chain.weighted(all_faults()).add(chain, each);
  }
}

void back_up_often(StepChain& chain, Duration at) {
  chain.begin(at);
  for (std::uint64_t left = chain.between(8, 20); left > 0; --left) {
    auto& save = chain.then<actions::ByClient>(ms(chain.between(20, 400)));
    save.client = "timer";
    save.verb = verbs::Snapshot();
    save.wait = false;
    save.expect.may_fail = true;  // the checkers still reject a failure without a valid cause
    chain.scenario.steps.back().name = "timed" + chain.fresh_name();
  }
}

void restore_from_backup(StepChain& chain, Duration at) {
  chain.begin(at);
  restore_repeatedly(chain);
  chain.on<actions::Restart>(everybody(), chain.election + chain.some_time());
}

void force_new_cluster(StepChain& chain, Duration at) {
  chain.begin(at);
  force_and_regrow(chain);
  chain.on<actions::Restart>(everybody(), chain.election + chain.some_time());
}

void roll_back_volumes(StepChain& chain, Duration at) {
  std::uint64_t count = chain.percent(70) ? chain.nodes / 2 + 1 : chain.between(1, chain.nodes);
  // The copies are from before the first election, or lack members that are added later.
  const bool is_early = chain.percent(20);
  const bool grows = chain.percent(25);
  if (grows && !is_early && chain.percent(70)) count = chain.nodes;
  std::vector<Selector> old = chain.shuffled_nodes();
  old.resize(count);
  if (is_early) {
    chain.begin(ms(chain.between(10, 150)));
    chain.then<actions::CopyVolume>().nodes = old;
  }
  chain.begin(at);
  chain.when<actions::Note>("leader exists and leader.commit > 0");
  if (!is_early) chain.then<actions::CopyVolume>(chain.some_time() / 4).nodes = old;
  if (grows) {
    ClusterSpec& cluster = chain.scenario.cluster;
    cluster.spares = chain.between(1, 2);
    chain.then<actions::Members>().nodes = machines_from(0, cluster.machines());
    chain.when<actions::Note>("changes == 1");
  }
  // After an election, the old copies will use a term again.
  for (std::uint64_t left = chain.one_of({0, 1, 1, 2}); left > 0; --left)
    chain.then<actions::Transfer>(chain.some_time() / 2);
  chain.then<actions::Note>(chain.election + chain.some_time() / 2);
  if (chain.percent(grows || is_early ? 50 : 80)) chain.on<actions::Crash>(everybody());
  chain.then<actions::RollBack>().nodes = old;
  if (chain.percent(55)) chain.then<actions::Note>(chain.percent_of(chain.election, 400, 900));
  if (chain.percent(30)) save_snapshot(chain, the_leader());
  chain.on<actions::Restart>(everybody(), chain.percent_of(chain.election, 0, 140));
  chain.expect_to_wait(chain.election * 6);
}

void outgrow_and_wipe(StepChain& chain) {
  chain.scenario.cluster.spares = chain.nodes + 1;
  const std::vector<Selector> all = machines_from(0, chain.scenario.cluster.machines());
  chain.then<actions::Members>().nodes = all;
  chain.when<actions::Note>(fmt::format("changes == 1 and running == {}", all.size()));
  if (chain.percent(50)) chain.then<actions::Transfer>(chain.some_time()).to = all.back();
  chain.then<actions::Wipe>(chain.some_time()).nodes = machines_from(0, chain.nodes);
  chain.then<actions::Restart>(chain.some_time()).nodes = machines_from(0, chain.nodes);
  chain.expect_to_wait(chain.election * 8);
}

}  // namespace vesper::sim::hunt
