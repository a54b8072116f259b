#include "sim/search/hunt.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <utility>

#include "core/base/random.h"
#include "sim/search/hunt_faults.h"
#include "sim/search/hunt_limits.h"

namespace vesper::sim {

namespace {

RandomStream stream(std::uint64_t seed, std::uint64_t concern) {
  return {Random(seed), {.purpose = Purpose::kHunt, .a = concern, .b = 0}};
}

// The keys of the random streams, one for each part of a scenario. Add new ones at the end.
enum Concern : std::uint64_t {
  kCluster = 1,
  kNetwork = 2,
  kDisk = 3,
  kClock = 4,
  kClients = 5,
  kFaults = 6,
  kTransfers = 7,
  kSessions = 8,
  kSnapshots = 9,
  kReads = 10,
  kDamage = 11,
  kFull = 12,
  kAlter = 13,
  kMembers = 14,
  kLinkSettings = 15,
  kLinks = 16,
  kDiskFaults = 21,
  kClockFaults = 22,
  kReturns = 23,
  kStrays = 24,
  kReturnedSegments = 25,
  kSlowNodes = 26,
  kCalls = 27,
  kUsers = 28,
  kVersions = 29,
  kSparseTears = 30,
  kWipedFounders = 31,
  kService = 32,
  kMemory = 40,
  kNamedMembers = 41,
  kDisasters = 42,
  kLeaders = 45,
  kKnobs = 50,
  kStoreLimits = 51,
  kLongValues = 52,
  kLimits = 60,
  kMachines = 61,
};

template <std::size_t N>
std::uint64_t one_of(RandomStream& draws, const std::array<std::uint64_t, N>& choices) {
  return choices[draws.below(N)];
}

ClusterSpec draw_cluster(RandomStream draws) {
  ClusterSpec cluster;
  constexpr std::array<std::uint64_t, 20> kSizes = {3, 3, 3, 3, 3, 3, 3, 3, 3, 5,
                                                    5, 5, 5, 5, 5, 5, 7, 4, 2, 1};
  cluster.nodes = one_of(draws, kSizes);
  const Duration heartbeat = ms(draws.between(40, 150));
  cluster.heartbeat_interval = heartbeat;
  const Duration low = heartbeat * static_cast<std::int64_t>(draws.between(3, 8));
  cluster.election_timeout_min = low;
  // With a narrow range, several candidates often campaign at the same time.
  const std::uint64_t width =
      draws.chance_ppm(300'000) ? draws.between(3, 10) : draws.between(40, 150);
  cluster.election_timeout_max = low + low * static_cast<std::int64_t>(width) / 100 + ms(1);
  cluster.request_timeout = low * 2;
  if (draws.chance_ppm(600'000)) {
    cluster.append_entries_max = one_of(draws, std::array<std::uint64_t, 4>{1, 2, 4, 16});
    cluster.append_bytes_max = one_of(draws, std::array<std::uint64_t, 3>{200, 1024, 1024 * 1024});
    cluster.inflight_appends_max = one_of(draws, std::array<std::uint64_t, 4>{1, 2, 4, 64});
    cluster.uncommitted_bytes_max =
        one_of(draws, std::array<std::uint64_t, 3>{1024, 16 * 1024, 32 * 1024 * 1024});
  }
  cluster.segment_bytes =
      one_of(draws, std::array<std::uint64_t, 3>{16 * 1024, 64 * 1024, 256 * 1024});
  if (draws.chance_ppm(400'000)) cluster.turn_delay_max = us(draws.between(10, 4000));
  cluster.preformed = draws.chance_ppm(700'000);
  if (draws.chance_ppm(500'000)) {
    cluster.log_cache_bytes = one_of(draws, std::array<std::uint64_t, 3>{0, 1024, 8192});
  }
  return cluster;
}

// In most seeds, nodes make and send snapshots every few entries, also during faults.
void draw_snapshots(RandomStream draws, ClusterSpec& cluster) {
  if (!draws.chance_ppm(700'000)) return;
  cluster.snapshot_entries = one_of(draws, std::array<std::uint64_t, 4>{5, 20, 60, 200});
  if (draws.chance_ppm(300'000)) cluster.snapshot_bytes = draws.between(300, 20'000);
  cluster.snapshot_chunk_bytes =
      one_of(draws, std::array<std::uint64_t, 4>{512, 512, 2048, 256 * 1024});
  cluster.trailing_entries = one_of(draws, std::array<std::uint64_t, 4>{0, 0, 3, 30});
}

LinkSpec draw_network(RandomStream draws, Duration heartbeat) {
  LinkSpec network;
  const Duration least = us(draws.between(50, 2000));
  const bool slow = draws.chance_ppm(250'000);
  const Duration mean = slow ? heartbeat * static_cast<std::int64_t>(draws.between(20, 80)) / 100
                             : least + us(draws.between(50, 5000));
  network.delay = {
      .distribution = Distribution::kExponential, .min = least, .mean = std::max(least, mean)};
  if (draws.chance_ppm(400'000)) network.drop = Parts{draws.between(1'000, 60'000)};
  if (draws.chance_ppm(400'000)) network.duplicate = Parts{draws.between(1'000, 100'000)};
  return network;
}

DiskSpec draw_disk(RandomStream draws) {
  DiskSpec disk;
  const Duration least = us(draws.between(20, 1000));
  const bool slow = draws.chance_ppm(300'000);
  disk.sync = {.distribution = Distribution::kExponential,
               .min = least,
               .mean = least + us(slow ? draws.between(5'000, 30'000) : draws.between(50, 4'000))};
  constexpr std::array<CrashLoss, 6> kLosses = {CrashLoss::kLoseRandom, CrashLoss::kLoseRandom,
                                                CrashLoss::kLoseAll,    CrashLoss::kLoseAll,
                                                CrashLoss::kTear,       CrashLoss::kKeep};
  disk.on_crash = kLosses[draws.below(kLosses.size())];
  return disk;
}

void draw_clocks(RandomStream draws, Scenario& scenario) {
  if (!draws.chance_ppm(500'000)) return;
  const std::uint64_t most = draws.chance_ppm(300'000) ? 50'000 : 500;
  for (std::uint32_t node = 0; node < scenario.cluster.nodes.value(); ++node) {
    ClockSpec clock;
    clock.drift_ppm = Drift{static_cast<std::int64_t>(draws.below(2 * most + 1)) -
                            static_cast<std::int64_t>(most)};
    clock.offset = ms(draws.below(3'600'000));
    scenario.clocks[node] = clock;
  }
}

ClientsSpec draw_clients(RandomStream draws) {
  ClientsSpec clients;
  clients.count = draws.between(3, 10);
  clients.keys = draws.between(1, 8);
  clients.rate = Rate{draws.between(18'000, 45'000)};
  clients.put = Parts{draws.between(250'000, 800'000)};
  clients.value_bytes = draws.chance_ppm(200'000) ? draws.between(200, 1000) : draws.between(8, 64);
  clients.timeout = ms(draws.between(300, 3000));
  clients.stray = Parts{one_of(draws, std::array<std::uint64_t, 3>{20'000, 150'000, 500'000})};
  return clients;
}

// In half of the seeds, clients use sessions and retry. Often the limits are so low that sessions
// or their numbers run out.
void draw_sessions(RandomStream draws, Scenario& scenario) {
  if (!draws.chance_ppm(500'000)) return;
  ClientsSpec& clients = scenario.clients.front();
  clients.sessions = true;
  clients.twice = Parts{one_of(draws, std::array<std::uint64_t, 3>{0, 50'000, 300'000})};
  const std::uint64_t count = clients.count.value();
  if (draws.chance_ppm(400'000)) {
    scenario.cluster.sessions_max = draws.between(std::max<std::uint64_t>(count / 2, 1), count);
  }
  if (draws.chance_ppm(400'000)) scenario.cluster.session_numbers_max = draws.between(1, 4);
}

// Follower reads in some seeds, and lease reads in some, with a drift limit that all clocks
// respect.
void draw_reads(RandomStream draws, Scenario& scenario) {
  if (draws.chance_ppm(400'000)) {
    scenario.clients.front().follower_reads = Parts{draws.between(50'000, 700'000)};
  }
  if (!draws.chance_ppm(400'000)) return;
  scenario.cluster.lease_reads = true;
  std::int64_t most = 0;
  for (const auto& [node, clock] : scenario.clocks) {
    const std::int64_t drift = clock.drift_ppm.value().ppm;
    most = std::max({most, drift, -drift});
  }
  scenario.cluster.lease_drift_ppm = static_cast<std::uint64_t>(most) + draws.below(2'000);
}

// In half of the seeds, nodes compare their states. In some of these, one node's memory is damaged,
// under a key that no client reads. Not with membership changes: a new member copies the leader's
// state, even a wrong one, and two voters cannot tell which of them is right.
void draw_checks(RandomStream draws, FaultWindow window, Scenario& scenario) {
  if (!draws.chance_ppm(500'000)) return;
  scenario.cluster.check_interval = ms(draws.between(200, 2'000));
  // Small slices, so that commands change keys that the scrub has already passed.
  scenario.cluster.scrub_pairs = one_of(draws, std::array<std::uint64_t, 3>{1, 2, 256});
  if (scenario.cluster.nodes.value() < 3 || scenario.cluster.spares.value() > 0) return;
  if (!draws.chance_ppm(500'000)) return;
  draw_hunt_alteration(draws, window, scenario);
}

// Frames from another cluster, often while this one forms. They use the id of only one node, and
// never come with membership changes: a node gives up if most others seem to be in another cluster.
void draw_strays(RandomStream draws, FaultWindow window, Scenario& scenario) {
  const std::uint64_t nodes = scenario.cluster.nodes.value();
  if (!draws.chance_ppm(150'000) || nodes < 3 || scenario.cluster.spares.value() > 0) return;
  const Selector stranger = node_number(draws.below(nodes));
  for (std::uint64_t left = draws.between(2, 10); left > 0; --left) {
    const Duration latest = draws.chance_ppm(600'000) ? window.from : window.to;
    const Duration at = draws.between(Duration(), latest);
    auto& step = add_step<actions::Stray>(scenario, Trigger::kAt, at);
    step.from = {stranger};
    step.to = {the_rest()};
  }
}

// A second group takes over a part of the requests, and makes calls. History is short, so that
// compactions are frequent and snapshots stay small. Often a few keys already take several turns.
void draw_calls(RandomStream draws, Scenario& scenario) {
  ClientsSpec& first = scenario.clients.front();
  const std::uint64_t all = first.rate.value().per_kilosecond;
  const std::uint64_t share = draws.chance_ppm(500'000) ? all * 2 / 5 : all / 10;
  first.rate = Rate{all - share};
  StoreSpec& store = scenario.cluster.store;
  store.history_bytes_max =
      (first.value_bytes.value() + kv::kRecordOverhead) * draws.between(8, 48);
  if (draws.chance_ppm(300'000)) store.history_time = ms(draws.between(1'000, 5'000));
  store.slice_keys = one_of(draws, std::array<std::uint64_t, 4>{2, 8, 1024, 1024});
  store.slice_pause = us(draws.between(100, 8'000));
  scenario.clients.push_back({.count = draws.between(4, 12),
                              .keys = one_of(draws, std::array<std::uint64_t, 3>{3, 9, 60}),
                              .rate = Rate{share},
                              .put = Parts{draws.between(400'000, 800'000)},
                              .timeout = ms(draws.between(200, 3000)),
                              .calls = true});
  const Range<std::uint64_t> keys = scenario.clients.back().keys;
  // Streams cost many turns, so only some seeds have them. Most bugs of watchers need small slices.
  const Rate renewals{draws.between(500, 4'000)};
  const Rate watches{draws.between(1'000, 10'000)};
  if (draws.chance_ppm(500'000))
    scenario.clients.push_back({.count = 2, .rate = renewals, .keepers = true});
  if (draws.chance_ppm(store.slice_keys.value() < limits::kSliceKeys ? 700'000 : 200'000))
    scenario.clients.push_back({.count = 2, .keys = keys, .rate = watches, .watchers = true});
}

// Small and unequal limits, which bound the history. The keys fit, so that progress can be checked.
void draw_memory(RandomStream draws, Scenario& scenario) {
  const ClientsSpec& first = scenario.clients.front();
  const std::uint64_t keys = first.keys.value() * (first.value_bytes.value() + 128) +
                             scenario.clients[1].keys.value() * 128 + 8192;
  if (!draws.chance_ppm(300'000) || keys > 32'768 || fetches_slowly(scenario.cluster)) return;
  StoreSpec& store = scenario.cluster.store;
  store.memory_limit = 8 * keys;
  store.memory_step = draws.below(4 * keys);
  store.memory_swing = draws.below(4 * keys);
  store.history_bytes_max = limits::kHistoryMemory;
}

// Half of the seeds shrink some of the internal sizes.
void draw_knobs(RandomStream draws, ClusterSpec& cluster) {
  if (draws.chance_ppm(500'000)) return;
  for (std::size_t i = 0; i < cluster.knobs.size(); ++i) {
    const Knob& knob = all_knobs()[i];
    if (draws.chance_ppm(350'000)) cluster.knobs[i] = draws.between(knob.least, knob.most);
  }
}

// Compaction by count, a store that becomes full, or so many keys that their tree has three levels.
void draw_store_limits(RandomStream draws, Scenario& scenario) {
  StoreSpec& store = scenario.cluster.store;
  ClientsSpec& first = scenario.clients.front();
  if (draws.chance_ppm(150'000)) {
    store.history_revisions = draws.between(2, 40);
    store.revision_count_interval = ms(draws.between(1'000, 6'000));
  }
  if (store.memory_limit.value() != 0 || has_step<actions::Alter>(scenario)) return;
  if (draws.chance_ppm(90'000)) {
    store.bytes_max = first.keys.value() * (first.value_bytes.value() + kv::kRecordOverhead) +
                      draws.between(500, 3'000);
    if (draws.chance_ppm(400'000))
      store.quota = std::exchange(store.bytes_max, StoreSpec().bytes_max);
  } else if (scenario.cluster.snapshot_entries == ClusterSpec().snapshot_entries &&
             store.slice_keys.value() >= limits::kSliceKeys && first.value_bytes.value() <= 64 &&
             draws.chance_ppm(150'000)) {
    first.keys = 100'000;
    first.put = Parts{950'000};
  }
}

}  // namespace

Scenario hunt_scenario(std::uint64_t seed) {
  Scenario scenario;
  scenario.name = fmt::format("hunt {}", seed);
  scenario.description = "Drawn at random: every invariant holds, and the cluster recovers.";
  scenario.seed = seed;
  if (is_seed_of_limits(seed)) {
    draw_hunt_limits(stream(seed, kLimits), scenario);
    return scenario;
  }
  scenario.cluster = draw_cluster(stream(seed, kCluster));
  draw_snapshots(stream(seed, kSnapshots), scenario.cluster);
  scenario.network =
      draw_network(stream(seed, kNetwork), scenario.cluster.heartbeat_interval.value());
  scenario.disk = draw_disk(stream(seed, kDisk));
  draw_clocks(stream(seed, kClock), scenario);
  scenario.clients.push_back(draw_clients(stream(seed, kClients)));
  draw_sessions(stream(seed, kSessions), scenario);
  draw_reads(stream(seed, kReads), scenario);
  RandomStream faults = stream(seed, kFaults);
  scenario.duration = ms(faults.between(64'000, 72'000));
  const Duration calm_at = scenario.duration - Duration::seconds(12);
  const FaultWindow window{.from = Duration::seconds(1), .to = calm_at};
  draw_hunt_faults(faults, window, scenario);
  draw_hunt_transfers(stream(seed, kTransfers), window, scenario);
  draw_hunt_damage(stream(seed, kDamage), window, scenario);
  draw_hunt_members(stream(seed, kMembers), window, scenario);
  draw_checks(stream(seed, kAlter), window, scenario);
  draw_hunt_full_disks(stream(seed, kFull), window, scenario);
  draw_hunt_link_settings(stream(seed, kLinkSettings), scenario);
  draw_hunt_links(stream(seed, kLinks), window, scenario);
  draw_hunt_disks(stream(seed, kDiskFaults), window, scenario);
  draw_hunt_clocks(stream(seed, kClockFaults), window, scenario);
  draw_hunt_returned_segments(stream(seed, kReturnedSegments), window, scenario);
  draw_hunt_returns(stream(seed, kReturns), window, scenario);
  draw_strays(stream(seed, kStrays), window, scenario);
  draw_hunt_slow_nodes(stream(seed, kSlowNodes), window, scenario);
  draw_hunt_machines(stream(seed, kMachines), window, scenario);
  draw_calls(stream(seed, kCalls), scenario);
  scenario.clients[1].users = stream(seed, kUsers).chance_ppm(500'000);
  draw_hunt_versions(stream(seed, kVersions), window, scenario);
  draw_hunt_sparse_tears(stream(seed, kSparseTears), window, scenario);
  draw_hunt_wiped_founders(stream(seed, kWipedFounders), calm_at, scenario);
  draw_hunt_service(stream(seed, kService), window, scenario);
  draw_hunt_leaders(stream(seed, kLeaders), window, scenario);
  draw_memory(stream(seed, kMemory), scenario);
  draw_store_limits(stream(seed, kStoreLimits), scenario);
  draw_knobs(stream(seed, kKnobs), scenario.cluster);
  draw_hunt_long_values(stream(seed, kLongValues), window, scenario);
  draw_hunt_mild_limits(stream(seed, kLimits), scenario);
  scenario.cluster.named = stream(seed, kNamedMembers).chance_ppm(200'000);

  Step calm;
  calm.time = calm_at;
  calm.action = actions::Calm();
  scenario.steps.push_back(calm);
  Step quiet;
  quiet.trigger = Trigger::kAfter;
  quiet.action = lossless(scenario);
  scenario.steps.push_back(quiet);
  draw_hunt_disasters(stream(seed, kDisasters), scenario);
  return scenario;
}

}  // namespace vesper::sim
