// Workloads for hunts that each exhaust one resource, such as bandwidth, CPU, memory or disk space.
#include "sim/scenario/random/hunt_setting.h"

namespace vesper::sim::hunt {

namespace {

// The load begins at this time, when the first election is over.
constexpr Duration kLoadBegins = Duration::seconds(4);

DelaySpec up_to_a_tenth_more(Duration least) {
  return {.distribution = Distribution::kUniform, .min = least, .max = least * 11 / 10};
}

// Removes the bottlenecks that the workload does not test. Timeouts, windows and queues get about
// their production values, and the network loses no message unless a fault says so. A few seeds
// keep the small buffers, the frequent snapshots or the losses that were drawn for the machines.
void lift_other_limits(Dice& draws, Scenario& scenario) {
  ClusterSpec& cluster = scenario.cluster;
  const ClusterSpec drawn = cluster;
  const Parts drop = scenario.network.drop.value();
  cluster = {.nodes = std::min<std::uint64_t>(cluster.nodes.value(), 5),
             .spares = cluster.spares,
             .election_timeout_min = ms(draws.between(500, 700)),
             .election_timeout_max = ms(1000),
             .heartbeat_interval = ms(100),
             .request_timeout = ms(draws.between(1500, 4000)),
             .call_timeout = ms(draws.between(1500, 7000)),
             .segment_bytes = 256 * 1024,
             .lease_reads = cluster.lease_reads,
             .lease_drift_ppm = cluster.lease_drift_ppm,
             .check_interval = cluster.check_interval,
             .store = {.history_bytes_max = 16 * 1024},
             .named = cluster.named};
  scenario.duration = Duration::seconds(18);
  std::erase_if(scenario.clocks,
                [&](const auto& each) { return each.first >= cluster.nodes.value(); });
  scenario.network = {};
  scenario.cpu = {};
  scenario.disk = {.sync = up_to_a_tenth_more(us(draws.between(200, 3000)))};
  scenario.service.emplace();
  if (draws.percent(15)) cluster.knobs = drawn.knobs;
  if (draws.percent(15)) cluster.snapshot_entries = drawn.snapshot_entries;
  if (draws.percent(20)) scenario.network.drop = drop;
}

void set_knob(Scenario& scenario, std::string_view name, std::uint64_t size) {
  for (std::size_t i = 0; i < all_knobs().size(); ++i) {
    if (all_knobs()[i].key.name == name) scenario.cluster.knobs[i] = size;
  }
}

// Adds a client that keeps a lease alive until the run ends.
void keep_a_lease(Dice& draws, Scenario& scenario) {
  auto& step = add_step<actions::ByClient>(scenario, Trigger::kAt, Duration::seconds(2));
  const auto seconds = static_cast<std::int64_t>(draws.between(3, 4));
  step.client = "holder";
  step.verb = verbs::Grant{{}, "kept", Duration::seconds(seconds), true};
  step.expect.may_fail = true;
}

// In most seeds, the load comes suddenly.
void add_load(Dice& draws, Scenario& scenario, ClientsSpec clients) {
  if (draws.percent(75)) {
    add_step<actions::Clients>(scenario, Trigger::kAt, kLoadBegins).rate = clients.rate;
    clients.rate = Rate();
  }
  scenario.clients.push_back(std::move(clients));
}

actions::ByClient& then_client(Scenario& scenario, Duration pause, const std::string& client,
                               verbs::Verb verb) {
  auto& step = add_step<actions::ByClient>(scenario, Trigger::kAfter, pause);
  step.client = client;
  step.verb = std::move(verb);
  return step;
}

actions::ByClient& then_save(Scenario& scenario, Duration pause, const std::string& client) {
  auto& step = then_client(scenario, pause, client, verbs::Snapshot());
  scenario.steps.back().name = fmt::format("backup{}", scenario.steps.size());
  step.timeout = Duration::seconds(30);
  return step;
}

void then_restart_all(Scenario& scenario, Duration pause) {
  add_step<actions::Crash>(scenario, Trigger::kAfter, pause).nodes = {everybody()};
  add_step<actions::Restart>(scenario, Trigger::kAfter, ms(10)).nodes = {everybody()};
}

// Adds clients whose writes add up to several times `size`, the disk's capacity. In some seeds
// their live keys fit on the disk. In others the live keys would exceed the store's size limit,
// which a node derives from the disk's capacity.
void add_disk_fillers(Dice& draws, std::uint64_t size, Scenario& scenario) {
  const std::uint64_t value = size / draws.between(25, 200);
  const std::uint64_t percent = draws.percent(40) ? 70 : draws.between(2, 35);
  scenario.clients.push_back({.count = draws.between(1, 8),
                              .keys = 1 + size * percent / 100 / value,
                              .rate = Rate{size * draws.between(150, 300) / value},
                              .put = Parts{950'000},
                              .value_bytes = value,
                              .sessions = draws.percent(20)});
  if (draws.percent(40))
    scenario.clients.push_back(
        {.count = 2, .rate = Rate{10'000}, .value_bytes = 500, .calls = true});
}

}  // namespace

// Writers offer up to five times the links' bandwidth. Sending one value may take longer than an
// election timeout.
Duration fill_links(Dice& draws, Scenario& scenario) {
  lift_other_limits(draws, scenario);
  const std::uint64_t speed = draws.between(20, 60) * 1000;
  scenario.network.bandwidth = Bandwidth::of_bytes(speed);
  scenario.network.delay = up_to_a_tenth_more(ms(draws.between(1, 60)));
  const std::uint64_t value = speed * draws.between(10, 130) / 100;
  keep_a_lease(draws, scenario);
  add_load(draws, scenario,
           {.count = draws.between(2, 8),
            .keys = 2,
            .rate = Rate{speed * draws.between(500, 5000) / value},
            .put = Parts{900'000},
            .value_bytes = value,
            .timeout = Duration::seconds(5)});
  return kLoadBegins;
}

// A member restarts or joins, and needs a snapshot over a slow link. During the transfer, the
// leader often takes its next snapshot.
Duration feed_far_member(Dice& draws, Scenario& scenario) {
  lift_other_limits(draws, scenario);
  const std::uint64_t speed = draws.between(40, 60) * 1000;
  const std::uint64_t value = draws.between(1500, 2500);
  const std::uint64_t writes = speed * draws.between(18, 40) / 100;
  const std::uint64_t keys = speed * draws.between(3, 4) / value;
  scenario.network.bandwidth = Bandwidth::of_bytes(speed);
  scenario.network.delay = up_to_a_tenth_more(ms(draws.between(40, 70)));
  ClusterSpec& cluster = scenario.cluster;
  cluster.nodes = 3;
  scenario.clocks.clear();
  cluster.snapshot_entries = keys;
  cluster.trailing_entries = draws.below(4);
  cluster.snapshot_chunk_bytes = 512 * draws.between(2, 4);
  if (draws.percent(30)) cluster.log_cache_bytes = 8192;
  scenario.clients.push_back({.count = 4,
                              .keys = keys,
                              .rate = Rate{writes * 1000 / value},
                              .put = Parts{1'000'000},
                              .value_bytes = value,
                              .delay = DelaySpec{.min = ms(1)}});
  const std::uint64_t comes_at = 2 * keys - writes * draws.between(500, 2500) / 1000 / value;
  const Duration returns_at = ms(comes_at * value * 1000 / writes);
  scenario.duration = returns_at + Duration::seconds(30);
  if (draws.percent(30)) {
    cluster.spares = 1;
    add_step<actions::Members>(scenario, Trigger::kWhen, {}).nodes = {
        node_number(0), node_number(1), node_number(2), node_number(3)};
  } else {
    const Selector away = node_number(draws.below(3));
    // A bootstrap needs all nodes, and another fault may have delayed it.
    add_step<actions::Note>(scenario, Trigger::kAt, ms(2000));
    add_step<actions::Crash>(scenario, Trigger::kWhen, {}).nodes = {away};
    scenario.steps.back().when = Condition::parse("leader exists").value();
    add_step<actions::Restart>(scenario, Trigger::kWhen, {}).nodes = {away};
  }
  scenario.steps.back().when =
      Condition::parse(fmt::format("leader.commit >= {}", comes_at)).value();
  return returns_at;
}

// Ranges and transactions overload the CPUs. A key costs thousands of times as much CPU time as in
// reality, so the keys per slice of work and the window of forwarded writes are scaled down too.
Duration fill_cpus(Dice& draws, Scenario& scenario) {
  lift_other_limits(draws, scenario);
  scenario.cluster.store.slice_keys = 2;
  set_knob(scenario, "forwarded_bytes_max", 4096);
  scenario.cpu = {.per_input = us(draws.between(20, 200)),
                  .per_kib = us(draws.between(5, 50)),
                  .per_key = us(draws.between(2000, 3200))};
  scenario.duration = Duration::seconds(13);
  keep_a_lease(draws, scenario);
  add_load(draws, scenario,
           {.count = draws.between(100, 180),
            .keys = 100,
            .rate = Rate{draws.between(350'000, 600'000)},
            .put = Parts{draws.between(800'000, 950'000)},
            .timeout = ms(draws.between(200, 500)),
            .calls = true});
  return kLoadBegins;
}

// Clients write faster than they read their watches and lists, and the history is small.
Duration read_slowly(Dice& draws, Scenario& scenario) {
  lift_other_limits(draws, scenario);
  StoreSpec& store = scenario.cluster.store;
  store.memory_limit = draws.between(280, 400) * 1000;
  if (draws.percent(50)) store.slice_keys = draws.between(4, 32);
  if (draws.percent(30)) store.quota = draws.between(30, 40) * 1000;
  ServiceSpec& service = *scenario.service;
  service.slow_readers = draws.between(1, 3);
  service.think_time = ms(draws.between(40, 120));
  service.fault_every = Duration();
  service.window_bytes = draws.between(600, 2000);
  service.message_bytes = 1200;
  keep_a_lease(draws, scenario);
  return kLoadBegins;
}

Duration fill_disks(Dice& draws, Scenario& scenario) {
  lift_other_limits(draws, scenario);
  const std::uint64_t size = 1024 * draws.between(400, 1200);
  ClusterSpec& cluster = scenario.cluster;
  // A node that skips the bootstrap (`preformed`) starts with a WAL segment of this size, as if the
  // volume had been larger.
  cluster.segment_bytes = 16 * 1024 * draws.between(1, 8);
  cluster.store.history_bytes_max = limits::kHistoryMemory;
  cluster.snapshot_chunk_bytes = 4096 * draws.between(1, 16);
  if (draws.percent(50)) cluster.snapshot_bytes = size / draws.between(2, 8);
  if (draws.percent(30)) cluster.log_cache_bytes = 32 * 1024;
  if (draws.percent(50))
    scenario.disk.throughput = Bandwidth::of_bytes(size * draws.between(2, 10));
  scenario.disk.size = Size{size};
  if (draws.percent(30)) {
    scenario.disks[0] = scenario.disk;
    scenario.disk.size = Size{size * draws.between(2, 4)};
  }
  scenario.duration = Duration::seconds(12);
  add_disk_fillers(draws, size, scenario);
  // In half of the seeds, every node finally restarts on the disk that it has filled.
  add_step<actions::Note>(scenario, Trigger::kAt, scenario.duration - ms(100));
  if (draws.percent(50)) then_restart_all(scenario, {});
  return ms(2000);
}

// Two clients pause while they download backups, and meanwhile all keys are overwritten. Sometimes
// the member's disk is full too.
Duration pause_backups(Dice& draws, Scenario& scenario) {
  lift_other_limits(draws, scenario);
  set_knob(scenario, "snapshot_io_blocks", draws.between(1, 3));
  scenario.service->window_bytes = 512;
  scenario.service->converts_snapshots = draws.percent(30);
  scenario.cluster.store.slice_keys = draws.between(2, 16);
  const std::uint64_t keys = draws.between(40, 80);
  scenario.duration = Duration::seconds(22);
  scenario.cluster.store.memory_limit = 8 * (keys * 520 + 4096);
  scenario.cluster.snapshot_entries = draws.between(50, 200);
  scenario.clients.push_back(
      {.count = 4, .keys = keys, .rate = Rate{40'000}, .put = Parts{950'000}, .value_bytes = 400});
  add_step<actions::Note>(scenario, Trigger::kAt, Duration::seconds(5));
  const Selector member = node_number(draws.below(scenario.cluster.nodes.value()));
  if (draws.percent(30)) {
    auto& full = add_step<actions::DiskFull>(scenario, Trigger::kAfter, {});
    full.nodes = {member};
    full.in_place = draws.percent(50);
    scenario.steps.back().lasts = Duration::seconds(15);
  }
  for (const char* const client : {"first", "second"}) {
    auto& save = then_save(scenario, ms(draws.between(1, 2000)), client);
    save.node = member;
    save.wait = false;
    save.expect.may_fail = true;  // the checkers still reject a failure without a valid cause
    then_client(scenario, ms(draws.between(5, 40)), client, verbs::Pause());
    scenario.steps.back().lasts = ms(draws.percent(40) ? 14'000 : draws.between(100, 3000));
  }
  if (draws.percent(35)) {
    // These settings make listing the keys for a backup outlast several compactions.
    scenario.cluster.store.slice_keys = 1;
    scenario.cluster.store.slice_pause = ms(10);
    scenario.cluster.store.history_bytes_max = 512;
  }
  return kLoadBegins;
}

// Restarts the nodes, fills the store, shrinks the store with a compaction, and restarts the nodes
// again. In some seeds, `memory_swing` gives the nodes much memory at the first restart and little
// at the second. In the other seeds, the memory limit is constant, and the nodes also restart
// before the compaction.
Duration shrink_store(Dice& draws, Scenario& scenario) {
  lift_other_limits(draws, scenario);
  scenario.duration = Duration::seconds(12);
  ClusterSpec& cluster = scenario.cluster;
  cluster.snapshot_bytes = draws.between(10'000, 80'000);
  const bool loses_memory = draws.percent(60);
  cluster.store.memory_limit = loses_memory ? 32'000U : 332'000U;
  cluster.store.memory_swing = loses_memory ? 300'000U : 0U;
  cluster.store.history_bytes_max = limits::kHistoryMemory;
  cluster.store.slice_keys = draws.between(2, 64);
  const auto then = [&](Duration pause, verbs::Verb verb) {
    then_client(scenario, pause, "owner", std::move(verb)).expect.may_fail = true;
  };
  add_step<actions::Note>(scenario, Trigger::kAt, ms(1000));
  then_restart_all(scenario, {});
  const bool deletes = draws.percent(70);
  const std::string key(deletes ? draws.between(1, 900) : 1, 'q');
  const std::string value(1000 - key.size(), 'v');
  for (int i = 0; i < 20; ++i) {
    const std::string number = std::to_string(i);
    then(ms(i == 0 ? 3000 : 0), verbs::Put{{}, deletes ? key + number : key, value + number});
  }
  if (deletes) then({}, verbs::Delete{{}, {"q", true}});
  then_save(scenario, {}, "owner");
  if (!loses_memory) then_restart_all(scenario, ms(draws.below(100)));
  then(ms(3000), verbs::Put{{}, "tidy", "1"});
  scenario.steps.back().name = "tidy";
  then({}, verbs::Compact{{}, {"tidy"}});
  then_restart_all(scenario, ms(2000));
  return scenario.duration;
}

}  // namespace vesper::sim::hunt
