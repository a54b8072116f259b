#include "sim/scenario/random/hunt.h"

#include <set>

#include "sim/scenario/random/hunt_episodes.h"
#include "sim/scenario/random/hunt_setting.h"

namespace vesper::sim {

namespace hunt {
namespace {

enum Concern : std::uint64_t { kMachines, kWorkload, kStart, kFaults, kWaits, kReplacements };

RandomStream stream(std::uint64_t seed, Concern concern) {
  return {Random(seed), {.purpose = Purpose::kHunt, .a = concern, .b = 0}};
}

// The cluster bootstraps, exists, or has an older version.
void draw_start(Dice draws, ClusterSpec& cluster) {
  cluster.preformed = draws.percent(75);
  if (cluster.preformed && draws.percent(18))
    cluster.version = draws.between(kVersion2.value(), kNewestVersion.value() - 1);
}

// Swarm testing: many faults of a few kinds find bugs that a mix of all kinds hides.
std::vector<FaultKind> draw_kinds(Dice& draws) {
  std::vector<FaultKind> kinds{{"crash", crash}};
  const std::uint64_t share = draws.one_of({8, 25, 70});
  std::ranges::copy_if(all_faults(), std::back_inserter(kinds),
                       [&](auto) { return draws.percent(share); });
  return kinds;
}

// Most runs have few episodes, so that no later fault heals what an earlier one broke.
void draw_chaos(StepChain& chain, Duration from) {
  const Scenario& scenario = chain.scenario;
  const std::vector<FaultKind> kinds = draw_kinds(chain);
  if (!scenario.cluster.preformed && from != scenario.duration && chain.percent(40)) {
    chain.begin({});
    strike(chain, kinds, aim_at(chain, Transient::kBootstrap));
  }
  // The rules under load need a long time without faults.
  const bool is_long = scenario.duration > from;
  if (is_long && chain.percent(15)) return;
  const std::uint64_t episodes =
      chain.percent(is_long ? 65 : 92) ? chain.between(1, 3) : chain.between(5, 16);
  const Duration to =
      std::max({scenario.duration - chain.election * 3, chain.end(),
                from + chain.election * static_cast<std::int64_t>(2 * episodes - 2)});
  std::multiset<Duration> times;
  while (times.size() < episodes) times.insert(chain.between(from, to));
  for (const Duration at : times) {
    const bool ends_load =
        at == *times.rbegin() && !scenario.clients.empty() && chain.percent(is_long ? 10 : 45);
    chain.begin(at);
    draw_episode(chain, kinds, ends_load);
  }
}

// Faults strike a minority, often during a transient state, and stay. Returns their victims.
std::vector<Selector> draw_lasting_faults(StepChain& chain) {
  const Scenario& scenario = chain.scenario;
  const Duration at = std::max(scenario.duration, chain.end() - chain.election);
  if (scenario.disk.size.value() != Size() && scenario.disks.empty() &&
      !has_step<actions::DiskFull>(scenario) && chain.percent(25)) {
    // Another program takes most of the free space. No other fault stays.
    const Duration end = std::max(at, chain.end());
    add_step<actions::Calm>(chain.scenario, Trigger::kAt, end);
    chain.begin(end);
    chain.on<actions::DiskFull>(everybody()).room = 1024 * chain.between(150, 250);
    return {everybody()};
  }
  if (has_step<actions::LateMount>(scenario) && chain.percent(15)) {
    chain.begin(std::max(at, chain.end()));
    return {mount_beside_dead_member(chain)};
  }
  if (chain.nodes < 3 || chain.percent(has_step<actions::Clients>(scenario) ? 85 : 50)) return {};
  chain.begin(at);
  chain.await_bootstrap();
  std::vector<Selector> victims{
      chain.percent(15) ? aim_at(chain, Aim(chain.weighted(aims_in(scenario))).state)
                        : chain.pin(chain.percent(75) ? the_leader() : chain.any_node())};
  if (chain.nodes >= 5 && chain.percent(70))
    victims.push_back(chain.pin(follower(chain.one_of({0, 0, 0, 1, 3}))));
  // A narrow link or a full disk does little to clients that write little.
  const bool writes_much =
      !scenario.clients.empty() && scenario.clients[0].value_bytes.value() > 1000;
  const auto draw_fault = [&] {
    if (writes_much && chain.percent(70)) return chain.percent(50) ? narrow_links : fill_disk;
    return draw_lasting_fault(chain).add;
  };
  chain.expect_to_wait(chain.election * 2);  // for a leader
  chain.are_for_good = true;
  if (victims.size() > 1 && chain.percent(50)) {
    // Disks of one size fill up together.
    fill_disk(chain, victims.front());
    std::get<actions::DiskFull>(chain.scenario.steps.back().action).nodes = victims;
    if (chain.percent(30)) stall_disk(chain, victims.front());
  } else {
    for (const Selector& each : victims) draw_fault()(chain, each);
  }
  return victims;
}

void draw_ending(StepChain& chain) {
  Scenario& scenario = chain.scenario;
  const std::vector<Selector> sick = draw_lasting_faults(chain);
  const Duration calm_at = std::max(scenario.duration, chain.end()) + ms(50);
  add_step<actions::Calm>(scenario, Trigger::kAt, calm_at).except = sick;
  scenario.steps.back().optional = false;
  // Some rules need a long calm, such as that about altered memory.
  const bool is_long = chain.percent(has_step<actions::Alter>(scenario) ? 70 : 3);
  scenario.duration = calm_at + chain.election + ms(is_long ? 15'000 : sick.empty() ? 500 : 2000);
  scenario.at_end.recovery = true;
  if (!sick.empty()) {
    // Only a sample, because a comparison takes the time of several seeds. No model says what a
    // node with altered memory replies to a further client.
    scenario.at_end.compare_with_dead = !has_step<actions::Alter>(scenario) && chain.percent(30);
    return;
  }
  auto& lossless = add_step<actions::Network>(scenario, Trigger::kAfter, {});
  lossless.drop = lossless.corrupt = lossless.replay = Parts();
  if (scenario.network.burst != BurstSpec())
    lossless.burst.emplace(scenario.network.burst).drop = Parts();
  if (chain.nodes > 2 || scenario.cluster.spares.value() > 0 || has_disaster(scenario) ||
      chain.percent(50))
    return;
  chain.begin(scenario.duration);
  const bool may_replace = chain.nodes == 1 && scenario.service->operators.value() == 0;
  may_replace&& chain.percent(60) ? replace_first_member(chain) : outgrow_and_wipe(chain);
  scenario.duration = chain.end();
}

}  // namespace
}  // namespace hunt

Scenario hunt_scenario(std::uint64_t seed) {
  using namespace hunt;
  Scenario scenario{.name = fmt::format("hunt {}", seed), .seed = seed};
  Dice machines(stream(seed, kMachines));
  draw_machines(machines, scenario);
  Dice workload(stream(seed, kWorkload));
  const Duration ready = draw_workload(workload, scenario);
  draw_waits(Dice(stream(seed, kWaits)), scenario.cluster);
  draw_start(Dice(stream(seed, kStart)), scenario.cluster);

  StepChain chain(stream(seed, kFaults), scenario);
  // The operators of the service know only one cluster.
  if (scenario.service->operators.value() == 0 && chain.percent(12)) {
    chain.begin(ready + (chain.percent(60) ? Duration() : chain.election * 4));
    recover_from_disaster(chain);
  } else if (scenario.cluster.version.value() < kNewestVersion.value() && chain.percent(50)) {
    upgrade(chain, ready);
  } else if (chain.nodes >= 3 && scenario.cluster.spares.value() == 0 &&
             scenario.service->operators.value() == 0 &&
             Dice(stream(seed, kReplacements)).percent(26)) {
    chain.percent(88) ? replace_lost_members(chain, ready) : mount_volumes_late(chain, ready);
  }
  draw_chaos(chain, ready);
  draw_ending(chain);
  return scenario;
}

}  // namespace vesper::sim
