// Draws the machines for one seed of a hunt: cluster size, node options, network, disks and clocks.
#include "sim/check/liveness/capacity.h"
#include "sim/scenario/random/hunt_setting.h"

namespace vesper::sim::hunt {

namespace {

// In milliseconds.
struct Timeouts {
  std::uint64_t heartbeat;
  std::uint64_t election_min;
  std::uint64_t election_max;
  std::uint64_t request;
  std::uint64_t call;
};
// The defaults of vesperd with etcd's flags.
constexpr Timeouts kEtcdDefaults{100, 1000, 2000, 2000, 7000};

Timeouts any_timeouts(Dice& draws) {
  const std::uint64_t heartbeat = draws.between(40, 150);
  const std::uint64_t low = heartbeat * draws.between(3, 8);
  // If the range of election timeouts is narrow, several candidates often campaign at once.
  const std::uint64_t width = draws.percent(30) ? draws.between(3, 10) : draws.between(40, 150);
  // A request may time out before an election ends, or outlast several elections.
  const auto of_request = [&] { return draws.between(low, low * draws.one_of({2, 3, 8})); };
  return {heartbeat, low, low + low * width / 100 + 1, of_request(), of_request()};
}

void draw_timeouts(Dice& draws, ClusterSpec& cluster) {
  Timeouts chosen = any_timeouts(draws);
  if (draws.percent(15)) {
    if (draws.percent(75)) return;  // keeps the defaults of vesperd with an ip list
    chosen = kEtcdDefaults;
  }
  cluster.heartbeat_interval = ms(chosen.heartbeat);
  cluster.election_timeout_min = ms(chosen.election_min);
  cluster.election_timeout_max = ms(chosen.election_max);
  cluster.request_timeout = ms(chosen.request);
  cluster.call_timeout = ms(chosen.call);
}

ClusterSpec draw_cluster(Dice& draws) {
  ClusterSpec cluster;
  cluster.nodes = draws.percent(80) ? draws.one_of({3, 3, 3, 5, 5}) : draws.one_of({1, 2, 4, 7});
  if (draws.percent(45)) cluster.spares = draws.between(1, 4);
  draw_timeouts(draws, cluster);
  if (draws.percent(60)) {
    cluster.append_entries_max = draws.one_of({1, 2, 4, 16});
    cluster.append_bytes_max = draws.one_of({200, 1024, 1024 * 1024});
    cluster.inflight_appends_max = draws.one_of({1, 2, 4, 64});
    cluster.uncommitted_bytes_max = draws.one_of({1024, 16 * 1024, 32 * 1024 * 1024});
  }
  cluster.segment_bytes = draws.one_of({16 * 1024, 16 * 1024, 16 * 1024, 256 * 1024});
  if (draws.percent(40)) cluster.turn_delay_max = us(draws.between(10, 4000));
  cluster.named = draws.percent(20);
  cluster.check_interval = draws.percent(40) ? ms(draws.between(200, 2'000)) : Duration();
  // With small slices the memory scrub is slow, so writes change keys that it has already checked.
  cluster.scrub_pairs = draws.one_of({1, 2, 256});
  if (draws.percent(25)) cluster.store.lease_checkpoint_interval = ms(draws.between(200, 3000));
  if (draws.percent(50)) {
    cluster.log_cache_bytes = draws.one_of({0, 1024, 8192});
  }
  return cluster;
}

// In most seeds, nodes make and send snapshots every few entries, also during faults.
void draw_snapshots(Dice& draws, ClusterSpec& cluster) {
  if (!draws.percent(70)) return;
  cluster.snapshot_entries = draws.one_of({5, 10, 20, 60});
  if (draws.percent(30)) cluster.snapshot_bytes = draws.between(300, 20'000);
  cluster.snapshot_chunk_bytes = draws.one_of({512, 512, 2048, 256 * 1024});
  cluster.trailing_entries = draws.one_of({0, 0, 3, 30});
}

LinkSpec draw_network(Dice& draws, Duration heartbeat) {
  LinkSpec network;
  const Duration least = us(draws.between(50, 2000));
  const bool slow = draws.percent(25);
  const Duration mean = slow ? heartbeat * static_cast<std::int64_t>(draws.between(20, 80)) / 100
                             : least + us(draws.between(50, 5000));
  network.delay = {
      .distribution = Distribution::kExponential, .min = least, .mean = std::max(least, mean)};
  if (draws.percent(50)) return network;
  if (draws.percent(60)) network.drop = Parts{draws.between(1'000, 60'000)};
  if (draws.percent(40)) network.duplicate = Parts{draws.between(1'000, 100'000)};
  if (draws.percent(25))
    network.burst = {Parts{draws.between(300'000, 900'000)}, ms(draws.between(500, 5'000)),
                     ms(draws.between(5, 80))};
  if (draws.percent(30)) network.corrupt = Parts{draws.between(500, 30'000)};
  if (draws.percent(40)) network.replay = Parts{draws.between(500, 50'000)};
  network.replay_age = ms(draws.between(200, 30'000));
  return network;
}

DiskSpec draw_disk(Dice& draws) {
  DiskSpec disk;
  const Duration least = us(draws.between(20, 1000));
  const bool slow = draws.percent(30);
  disk.sync = {.distribution = Distribution::kExponential,
               .min = least,
               .mean = least + us(slow ? draws.between(5'000, 30'000) : draws.between(50, 4'000))};
  if (draws.percent(40)) disk.on_crash = CrashLoss::kLoseAll;
  if (draws.percent(10)) disk.spikes = Parts{draws.between(1'000, 30'000)};
  return disk;
}

void draw_clocks(Dice& draws, Scenario& scenario) {
  if (!draws.percent(50)) return;
  const std::uint64_t most = draws.percent(30) ? 50'000 : 500;
  for (std::uint32_t node = 0; node < scenario.cluster.nodes.value(); ++node) {
    ClockSpec clock;
    clock.drift_ppm = Drift{static_cast<std::int64_t>(draws.below(2 * most + 1)) -
                            static_cast<std::int64_t>(most)};
    clock.offset = ms(draws.below(3'600'000));
    scenario.clocks[node] = clock;
  }
}

// Sometimes enables lease reads, with a drift tolerance that covers every clock of the scenario.
void draw_lease_reads(Dice& draws, Scenario& scenario) {
  if (!draws.percent(40)) return;
  scenario.cluster.lease_reads = true;
  std::int64_t most = 0;
  for (const auto& [node, clock] : scenario.clocks) {
    const std::int64_t drift = clock.drift_ppm.value().ppm;
    most = std::max({most, drift, -drift});
  }
  scenario.cluster.lease_drift_ppm = static_cast<std::uint64_t>(most) + draws.below(2'000);
}

// In half of the seeds, lowers some of the nodes' internal size limits.
void draw_knobs(Dice& draws, ClusterSpec& cluster) {
  if (draws.percent(50)) return;
  for (std::size_t i = 0; i < cluster.knobs.size(); ++i) {
    const Knob& knob = all_knobs()[i];
    if (!knob.is_wait && draws.percent(35)) cluster.knobs[i] = draws.between(knob.least, knob.most);
  }
}

// Sometimes limits bandwidth, disk throughput or CPU: enough to delay clients, but not to overload
// the cluster.
void draw_mild_limits(Dice& draws, Scenario& scenario) {
  if (!draws.percent(15)) return;
  if (draws.percent(70)) {
    scenario.network.bandwidth = Bandwidth{draws.between(2, 50) * 1'000'000};
    if (draws.percent(30)) scenario.network.queue = Size{draws.between(1, 8) * 1024};
  }
  if (draws.percent(50))
    scenario.disk.throughput = Bandwidth::of_bytes(draws.between(2, 50) * 1'000'000);
  if (draws.percent(50)) {
    scenario.cpu = {.per_input = us(draws.between(1, 100)),
                    .per_kib = us(draws.between(1, 20)),
                    .per_key = us(draws.between(1, 20))};
  }
}

}  // namespace

void draw_waits(Dice draws, ClusterSpec& cluster) {
  const std::uint64_t share = draws.one_of({0, 0, 15, 60});
  for (std::size_t i = 0; i < cluster.knobs.size(); ++i) {
    const Knob& knob = all_knobs()[i];
    if (!knob.is_wait || !draws.percent(share)) continue;
    cluster.knobs[i] = draws.percent(60) ? draws.between(knob.least, 2 * knob.least)
                                         : draws.between(knob.least, knob.most);
  }
}

void draw_options(Dice draws, Scenario& scenario) {
  ClusterSpec& cluster = scenario.cluster;
  if (draws.percent(25)) cluster.store.request_bytes_max = draws.between(1'000, 20'000);
  if (draws.percent(30)) cluster.store.transaction_operations_max = draws.between(64, 400);
  cluster.store.is_history_time_own = draws.percent(85);
  if (draws.percent(15)) cluster.listen_intervals = draws.between(8, 20);
  if (scenario.service->users && draws.percent(20))
    scenario.service->passwordless_nodes = draws.between(1, cluster.nodes.value());
}

void use_real_settings(Scenario& scenario) {
  ClusterSpec& cluster = scenario.cluster;
  cluster.append_entries_max = limits::kAppendEntries;
  cluster.append_bytes_max = limits::kAppendBytes;
  cluster.inflight_appends_max = limits::kInflightAppends;
  cluster.uncommitted_bytes_max = limits::kUncommittedBytes;
  cluster.store.slice_keys = limits::kSliceKeys;
  cluster.knobs = ClusterSpec().knobs;

  WorldConfig machines = world_config_of(scenario);
  machines.clients.clear();  // a round trip carries no value
  ++machines.spares;         // a sole node has no link, but later steps may add a member
  const Duration least =
      ms(1 + static_cast<std::uint64_t>(Capacity(machines).mean_round_trip().nanoseconds()) * 8 /
                 1'000'000);
  for (const auto timeout : {&ClusterSpec::request_timeout, &ClusterSpec::call_timeout})
    cluster.*timeout = std::max((cluster.*timeout).value(), least);
  // Raft's times grow together, so that their proportions stay as they were drawn.
  const std::int64_t percent =
      1 + least.nanoseconds() * 100 / cluster.election_timeout_min.value().nanoseconds();
  for (const auto time : {&ClusterSpec::heartbeat_interval, &ClusterSpec::election_timeout_min,
                          &ClusterSpec::election_timeout_max})
    cluster.*time = (cluster.*time).value() * std::max<std::int64_t>(percent, 100) / 100;
}

void draw_machines(Dice& draws, Scenario& scenario) {
  ClusterSpec& cluster = scenario.cluster = draw_cluster(draws);
  draw_snapshots(draws, cluster);
  draw_knobs(draws, cluster);
  scenario.network = draw_network(draws, cluster.heartbeat_interval.value());
  scenario.disk = draw_disk(draws);
  draw_clocks(draws, scenario);
  draw_lease_reads(draws, scenario);
  draw_mild_limits(draws, scenario);
}

}  // namespace vesper::sim::hunt
