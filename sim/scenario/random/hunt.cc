#include "sim/scenario/random/hunt.h"

#include <set>

#include "core/base/memory_plan.h"
#include "sim/scenario/random/hunt_episodes.h"
#include "sim/scenario/random/hunt_setting.h"

namespace vesper::sim {

namespace hunt {
namespace {

enum Concern : std::uint64_t {
  kMachines,
  kWorkload,
  kStart,
  kFaults,
  kWaits,
  kLayers,
  kOptions,
  kCost,
  kOldCopies,
  kHeld
};

// The cluster bootstraps or exists, perhaps on directories that need a migration.
void draw_start(Dice draws, ClusterSpec& cluster) {
  cluster.preformed = draws.percent(75);
  if (!cluster.preformed) return;
  if (draws.percent(4)) {
    cluster.stored_format =
        draws.between(migration::kOldestFormat.value(), kOldestLiveVersion.value() - 1);
  } else if (draws.percent(12)) {
    cluster.version = draws.between(kOldestLiveVersion.value(), kNewestVersion.value() - 1);
  }
}

// The founder of a cluster that was formed with `--form` does not know the other founders'
// directories. It would take a lost directory for a first start, as that option's help warns.
bool may_form_alone(const Scenario& scenario) {
  const auto replaces_directory = [](const Step& step) {
    using namespace actions;
    return node::is_any_of<Wipe, LoseVolume, LateMount, WrongDirectory, CloneMachine>(step.action);
  };
  const ClusterSpec& cluster = scenario.cluster;
  return !cluster.preformed && !cluster.named && !cluster.auto_replace &&
         std::ranges::none_of(scenario.steps, replaces_directory);
}

// A leader that has no peer cannot learn its address, and refuses to record 0.0.0.0. A forced
// cluster begins with such a leader.
bool may_own_lines_differ(const Scenario& scenario) {
  return !scenario.cluster.named && scenario.cluster.nodes.value() > 1 &&
         !has_step<actions::ForceNewCluster>(scenario);
}

// The long sequences of steps. Each is drawn independently. They come in random order, and either
// overlap or follow each other, so that each also meets the state that another has left.
void draw_stories(StepChain& chain, Duration ready) {
  const auto some_moment = [&] {
    return chain.percent(50) ? ready : std::max(chain.end(), ready + chain.election * 2);
  };
  std::vector<std::function<void()>> stories;
  const auto add = [&](bool is_drawn, void (*story)(StepChain&, Duration)) {
    if (!is_drawn) return;
    const auto place = static_cast<std::ptrdiff_t>(chain.below(stories.size() + 1));
    stories.insert(stories.begin() + place, [&, story] { story(chain, some_moment()); });
  };
  add(chain.percent(8), restore_from_backup);
  add(chain.percent(5), force_new_cluster);
  // With fewer than three members, a lost volume leaves no quorum that could replace its member.
  add(chain.nodes >= 3 && chain.percent(12), replace_lost_members);
  add(chain.nodes >= 3 && chain.percent(4), mount_volumes_late);
  add(chain.percent(4), add_learners);
  // Only with small slices does listing the keys for a backup take long.
  const bool lists_slowly = chain.scenario.cluster.store.slice_keys != StoreSpec().slice_keys;
  add(chain.percent(lists_slowly ? 30 : 2), back_up_often);
  for (const auto& story : stories) story();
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
  Dice& dice = chain;
  Dice last_episode = dice;
  for (const Duration at : times) {
    const bool ends_load =
        at == *times.rbegin() && !scenario.clients.empty() && chain.percent(is_long ? 10 : 45);
    // Some harm needs a fault that outlasts a long operation, or the same episode twice.
    if (chain.percent(4)) chain.length.emplace(chain.election * 4, chain.election * 12);
    const bool repeats = chain.percent(15) && at != *times.begin();
    const Dice afterwards = dice;
    if (repeats) dice = last_episode;
    last_episode = dice;
    chain.begin(at);
    draw_episode(chain, kinds, ends_load);
    chain.length.reset();
    if (repeats) dice = afterwards;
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
    scenario.at_end.compare_with_dead =
        chain.has_real_settings() && !has_step<actions::Alter>(scenario) && chain.percent(60);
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
  const bool replaces = chain.nodes == 1 && chain.percent(60);
  replaces ? replace_first_member(chain) : outgrow_and_wipe(chain);
  scenario.duration = chain.end();
}

// vesperd lowers the limit of uncommitted entries to half of the buffers' share of memory. A leader
// compacts only what it has applied, so a longer backlog would become more history than fits.
void fit_backlog_into_memory(ClusterSpec& cluster) {
  const std::uint64_t memory_limit = cluster.store.memory_limit.value();
  if (memory_limit == 0) return;
  cluster.uncommitted_bytes_max =
      std::min(cluster.uncommitted_bytes_max.value(), MemoryPlan(memory_limit).buffers() / 2);
}

Scenario draw_scenario(std::uint64_t seed, std::uint64_t attempt) {
  Scenario scenario{.name = fmt::format("hunt {}", seed), .seed = seed};
  const auto stream = [&](Concern concern) {
    return RandomStream(Random(seed), {.purpose = Purpose::kHunt, .a = concern, .b = attempt});
  };
  Dice machines(stream(kMachines));
  draw_machines(machines, scenario);
  Dice workload(stream(kWorkload));
  auto [ready, has_real_settings] = draw_workload(workload, scenario);
  draw_layers(Dice(stream(kLayers)), scenario);
  draw_options(Dice(stream(kOptions)), scenario);
  if (has_real_settings) {
    const Duration election = scenario.cluster.election_timeout_max.value();
    use_real_settings(scenario);
    ready = ready + (scenario.cluster.election_timeout_max.value() - election);
    std::vector<Deadline>& deadlines = scenario.at_end.deadlines.listed;
    deadlines = {Deadline::kProgress, Deadline::kStability, Deadline::kCatchUp};
    if (does_load_fit(scenario)) deadlines.push_back(Deadline::kLeaseLate);
  } else {
    draw_waits(Dice(stream(kWaits)), scenario.cluster);
    scenario.at_end.deadlines.listed.clear();
  }
  fit_backlog_into_memory(scenario.cluster);
  draw_start(Dice(stream(kStart)), scenario.cluster);

  StepChain chain(stream(kFaults), scenario);
  const ClusterSpec& cluster = scenario.cluster;
  const bool has_term_ids =
      std::min(cluster.version.value(), cluster.stored_format.value()) >= kVersion6.value();
  if (Dice(stream(kOldCopies)).percent(6) && chain.nodes > 1 && has_term_ids) {
    roll_back_volumes(chain, ready);
  } else {
    draw_stories(chain, ready);
  }
  draw_chaos(chain, ready);
  if (Dice held(stream(kHeld)); held.percent(5)) {
    Dice& dice = chain;
    std::swap(dice, held);
    chain.begin(std::max(ready, chain.end()));
    draw_held_episode(chain);
    std::swap(dice, held);
  }
  draw_ending(chain);
  scenario.cluster.form = may_form_alone(scenario) && chain.percent(25);
  scenario.cluster.own_lines_differ = may_own_lines_differ(scenario) && chain.percent(20);
  scenario.cluster.fstab = has_step<actions::LateMount>(scenario) && chain.percent(30);
  scenario.cluster.init = chain.percent(50);
  if (chain.percent(20)) scenario.cluster.join_timeout = ms(chain.between(20'000, 90'000));
  // An idle node notices a mount when it measures its volume, which needs a size.
  if (scenario.cluster.auto_replace && has_step<actions::LateMount>(scenario) &&
      scenario.disk.size.value() == Size())
    scenario.disk.size = Size{std::uint64_t{1} << 30};
  return scenario;
}

// Whether the scenario is among the tenth that takes longest to run. The estimate is the number of
// heartbeats and requests that all nodes handle.
bool is_costly(const Scenario& scenario) {
  constexpr std::uint64_t kServiceRequestsASecond = 40;
  constexpr std::uint64_t kCostlyRequests = 6'900;
  const auto millis = [](Duration time) {
    return static_cast<std::uint64_t>(time.nanoseconds() / 1'000'000);
  };
  std::uint64_t a_second = 1000 / millis(scenario.cluster.heartbeat_interval.value());
  if (scenario.service->has_clients()) a_second += kServiceRequestsASecond;
  for (const ClientsSpec& each : scenario.clients)
    a_second += each.rate.value().per_kilosecond / 1000;
  return a_second * scenario.cluster.nodes.value() * millis(scenario.duration) / 1000 >
         kCostlyRequests;
}

}  // namespace
}  // namespace hunt

// Costly scenarios find fewer bugs for their time, so every second one is drawn again.
Scenario hunt_scenario(std::uint64_t seed) {
  Scenario scenario = hunt::draw_scenario(seed, 0);
  const Random random(seed);
  const bool may_stay = random.draw({.purpose = Purpose::kHunt, .a = hunt::kCost}, 0) % 2 == 0;
  return may_stay || !hunt::is_costly(scenario) ? scenario : hunt::draw_scenario(seed, 1);
}

}  // namespace vesper::sim
