// Draws the clients and their workload for one seed of a hunt.
#include "sim/scenario/random/hunt_setting.h"

namespace vesper::sim::hunt {

namespace {

ClientsSpec draw_clients(Dice& draws) {
  ClientsSpec clients;
  clients.count = draws.between(3, 10);
  clients.keys = draws.between(1, 8);
  clients.rate = Rate{draws.one_of({6, 20, 20, 20, 20, 60}) * draws.between(800, 2200)};
  clients.put = Parts{draws.between(250'000, 800'000)};
  clients.value_bytes = draws.percent(40) ? draws.between(200, 1000) : draws.between(8, 64);
  clients.timeout = ms(draws.between(300, 3000));
  clients.stray = Parts{draws.one_of({20'000, 150'000, 500'000})};
  if (draws.percent(40)) clients.follower_reads = Parts{draws.between(50'000, 700'000)};
  if (draws.percent(15)) clients.lose_requests = Parts{draws.between(5'000, 100'000)};
  if (draws.percent(15)) clients.lose_answers = Parts{draws.between(5'000, 100'000)};
  if (draws.percent(15))
    clients.delay = {
        .distribution = Distribution::kUniform, .min = ms(1), .max = ms(draws.between(2, 200))};
  return clients;
}

// In half of the seeds, clients use sessions and retry. Often the limits are so low that the
// cluster runs out of sessions, or of request numbers per session.
void draw_sessions(Dice& draws, Scenario& scenario) {
  if (!draws.percent(50)) return;
  ClientsSpec& clients = scenario.clients.front();
  clients.sessions = true;
  clients.twice = Parts{draws.one_of({0, 50'000, 300'000})};
  const std::uint64_t count = clients.count.value();
  if (draws.percent(40)) {
    scenario.cluster.sessions_max = draws.between(std::max<std::uint64_t>(count / 2, 1), count);
  }
  if (draws.percent(40)) scenario.cluster.session_numbers_max = draws.between(1, 4);
}

// Moves part of the request rate to a second group of clients, which uses all operations of the
// store. The history is short, so that compactions are frequent and snapshots stay small. Often
// `slice_keys` is so small that an operation on a few keys takes several turns.
void draw_calls(Dice& draws, Scenario& scenario) {
  ClientsSpec& first = scenario.clients.front();
  const std::uint64_t all = first.rate.value().per_kilosecond;
  const std::uint64_t share = all * draws.between(30, 75) / 100;
  first.rate = Rate{all - share};
  StoreSpec& store = scenario.cluster.store;
  store.history_bytes_max =
      (first.value_bytes.value() + kv::kRecordOverhead) * draws.between(8, 48);
  if (draws.percent(30)) store.history_time = ms(draws.between(1'000, 5'000));
  store.slice_keys = draws.one_of({2, 8, 1024, 1024});
  store.slice_pause = us(draws.between(100, 8'000));
  scenario.clients.push_back({.count = draws.between(4, 12),
                              .keys = draws.one_of({3, 9, 60}),
                              .rate = Rate{share},
                              .put = Parts{draws.between(400'000, 800'000)},
                              .timeout = ms(draws.between(200, 3000)),
                              .calls = true});
  const Range<std::uint64_t> keys = scenario.clients.back().keys;
  // Streams are costly to simulate, so only some seeds have them. Watchers are more likely with a
  // small `slice_keys`, because most watcher bugs show only then.
  const Rate renewals{draws.between(500, 4'000)};
  const Rate watches{draws.between(1'000, 10'000)};
  if (draws.percent(50))
    scenario.clients.push_back({.count = 2, .rate = renewals, .keepers = true});
  if (draws.chance_ppm(store.slice_keys.value() < limits::kSliceKeys ? 700'000 : 200'000))
    scenario.clients.push_back({.count = 2, .keys = keys, .rate = watches, .watchers = true});
  if (draws.percent(35)) {
    scenario.clients.push_back({.count = 2,
                                .keys = std::min<std::uint64_t>(keys.value(), 12),
                                .rate = Rate{draws.between(1'000, 8'000)},
                                .expiring = true});
  }
}

// Sometimes gives the nodes small and unequal memory limits, which bound the history. The live keys
// always fit, so that the run can still check progress.
void draw_memory(Dice& draws, Scenario& scenario) {
  const ClientsSpec& first = scenario.clients.front();
  const std::uint64_t keys = first.keys.value() * (first.value_bytes.value() + 128) +
                             scenario.clients[1].keys.value() * 128 + 8192;
  if (!draws.percent(30) || keys > 32'768) return;
  StoreSpec& store = scenario.cluster.store;
  store.memory_limit = 8 * keys;
  store.memory_step = draws.below(4 * keys);
  store.memory_swing = draws.below(4 * keys);
  store.history_bytes_max = limits::kHistoryMemory;
}

// Sometimes adds a rare condition: compaction by the number of revisions, a store that becomes
// full, or so many keys that their tree has three levels.
void draw_store_limits(Dice& draws, Scenario& scenario) {
  StoreSpec& store = scenario.cluster.store;
  ClientsSpec& first = scenario.clients.front();
  if (draws.percent(15)) {
    store.history_revisions = draws.between(2, 40);
    store.revision_count_interval = ms(draws.between(1'000, 6'000));
  }
  if (store.memory_limit.value() != 0) return;
  if (draws.percent(9)) {
    store.bytes_max = first.keys.value() * (first.value_bytes.value() + kv::kRecordOverhead) +
                      draws.between(500, 3'000);
    if (draws.percent(40)) store.quota = std::exchange(store.bytes_max, StoreSpec().bytes_max);
  } else if (scenario.cluster.snapshot_entries == ClusterSpec().snapshot_entries &&
             store.slice_keys.value() >= limits::kSliceKeys && first.value_bytes.value() <= 64 &&
             draws.percent(15)) {
    first.keys = 100'000;
    first.put = Parts{950'000};
  }
}

void draw_service_limits(Dice& draws, ServiceSpec& spec, StoreSpec& store) {
  if (draws.percent(80)) spec.token_seconds = draws.between(3, 8);
  if (draws.percent(15)) spec.requests_max = draws.between(3, 8);
  if (draws.percent(15)) spec.stream_bytes = draws.between(24, 64) * 1024;
  spec.message_bytes = draws.between(250, 1000);
  spec.keep_alive_window = draws.between(1, 8);
  spec.call_slots = draws.between(1, 3);
  spec.renews_tokens = draws.percent(80);
  if (draws.percent(20)) spec.tokens_max = 4;
  spec.bcrypt = draws.percent(40);
  spec.converts_snapshots = draws.percent(50);
  if (draws.percent(30)) spec.short_event_bytes = draws.between(100, 600);
  if (draws.percent(30)) store.progress_interval = ms(draws.between(200, 3000));
  if (draws.percent(40)) return;
  // Allow enough bytes that the history is compacted because of its age, not its size.
  store.history_bytes_max = std::max<std::uint64_t>(store.history_bytes_max.value(), 12 * 1024);
  store.history_time = draws.percent(20) ? Duration() : ms(draws.between(1000, 3000));
}

Duration put_and_get(Dice& draws, Scenario& scenario) {
  scenario.clients.push_back(draw_clients(draws));
  draw_sessions(draws, scenario);
  // Faults usually begin as soon as there has been time to elect a leader and measure a baseline
  // rate. Sometimes they begin later, when the Raft log is longer.
  return scenario.cluster.election_timeout_max.value() +
         ms(draws.between(500, draws.percent(75) ? 1000 : 8000));
}

// The values are so large that a few of them fill a WAL segment or a throttled link.
Duration put_large_values(Dice& draws, Scenario& scenario) {
  const Duration ready = put_and_get(draws, scenario);
  scenario.clients.front().value_bytes = draws.between(3'000, 14'000);
  scenario.clients.front().rate = Rate{draws.between(10'000, 25'000)};
  scenario.clients.front().count = draws.between(8, 20);
  scenario.clients.front().put = Parts{draws.between(600'000, 950'000)};
  scenario.cluster.store.history_bytes_max = 32 * 1024;
  scenario.cluster.snapshot_chunk_bytes = 4096 * draws.between(1, 8);
  return ready;
}

Duration use_store(Dice& draws, Scenario& scenario) {
  const Duration ready = put_and_get(draws, scenario);
  draw_calls(draws, scenario);
  scenario.clients[1].users = draws.percent(40);
  draw_memory(draws, scenario);
  draw_store_limits(draws, scenario);
  return ready;
}

// Keep-alives are so frequent that some arrive during each transient state, such as an election.
// The run is long enough for leases to expire.
Duration keep_leases(Dice& draws, Scenario& scenario) {
  scenario.clients.push_back(
      {.count = 3, .keys = 3, .rate = Rate{12'000}, .put = Parts{950'000}, .calls = true});
  scenario.clients.push_back(
      {.count = 6, .rate = Rate{draws.between(5'000, 40'000)}, .keepers = true});
  scenario.cluster.store.history_bytes_max = 2048;
  scenario.duration = ms(draws.between(6'000, 20'000));
  return ms(3000);
}

Duration use_service(Dice& draws, Scenario& scenario) {
  const Duration ready = use_store(draws, scenario);
  ServiceSpec& spec = *scenario.service;
  ClusterSpec& cluster = scenario.cluster;
  draw_service_clients(draws, spec);
  draw_service_limits(draws, spec, cluster.store);
  spec.users = scenario.clients[1].users;
  // With slow round trips, a small `inflight_appends_max` or `slice_keys` would starve these
  // clients: each round trip would commit only a few entries, or end only one lease.
  if (scenario.network.delay.mean.value() + scenario.disk.sync.mean.value() > ms(10)) {
    cluster.store.slice_keys = limits::kSliceKeys;
    cluster.inflight_appends_max = ClusterSpec().inflight_appends_max;
  }
  // The run is long, because some tokens, leases and locks expire only after many seconds.
  scenario.duration = ms(draws.between(4'000, draws.percent(70) ? 12'000 : 40'000));
  return ready;
}

// Adds clients that send requests right at the boundary between success and refusal. Other clients
// write little, so that a boundary seldom moves while a request is in flight.
Duration test_boundaries(Dice& draws, Scenario& scenario) {
  const Duration ready = put_and_get(draws, scenario);
  scenario.clients.front().rate = Rate{draws.between(5'000, 12'000)};
  ServiceSpec& spec = *scenario.service;
  spec.boundary_testers = draws.between(1, 2);
  spec.users = draws.percent(85);
  spec.think_time = ms(draws.between(30, 120));
  scenario.cluster.store.history_bytes_max = 1024 * draws.between(2, 12);
  scenario.duration = ms(draws.between(4'000, 8'000));
  return ready;
}

// The share of a workload's seeds that get real settings, in percent. A workload that exists to
// test deadlines always gets them, and one that needs a scaled-down window never does. A quarter of
// all seeds result.
enum RealPercent : std::uint64_t { kNever = 0, kSometimes = 20, kAlways = 100 };

struct WorkloadKind {
  // `share` is the workload's share of a hunt's CPU time, and `cost` is the measured cost of one
  // run. Both are relative to the other rows of kWorkloads.
  constexpr WorkloadKind(Duration (*how)(Dice&, Scenario&), const char* called, std::uint64_t share,
                         std::uint64_t cost, RealPercent real = kSometimes)
      : draw(how), name(called), weight(share * 10'000 / cost), real_percent(real) {}

  Duration (*draw)(Dice&, Scenario&);
  const char* name;
  std::uint64_t weight;
  RealPercent real_percent;
};

constexpr WorkloadKind kWorkloads[] = {
    {put_and_get, "puts and gets", 9, 17},
    {put_large_values, "large values", 9, 20},
    {use_store, "all operations of the store", 21, 24},
    {keep_leases, "many keep-alives", 8, 30},
    {use_service, "all calls of the service", 27, 95},
    {test_boundaries, "near misses", 6, 40},
    {fill_links, "large values on narrow links", 2, 18, kAlways},
    {feed_far_member, "a far member that needs a snapshot", 3, 40, kAlways},
    {fill_cpus, "costly transactions", 4, 280, kNever},
    {fill_disks, "more data than the disks hold", 9, 85},
    {read_slowly, "slow readers", 4, 60},
    {pause_backups, "backups that pause", 3, 70, kNever},
    {shrink_store, "a store that shrinks", 1, 15},
};

}  // namespace

void draw_service_clients(Dice& draws, ServiceSpec& spec) {
  spec.writers = draws.between(1, 2);
  spec.watchers = draws.below(4);
  spec.lease_holders = draws.below(3);
  if (draws.percent(70)) spec.candidates = draws.between(2, 4);
  spec.operators = draws.below(3);
  if (draws.percent(30)) spec.compact_every = ms(draws.between(1500, 6000));
  spec.think_time = ms(draws.between(100, 600));
  spec.fault_every = ms(draws.between(4000, 30'000));
}

DrawnWorkload draw_workload(Dice& draws, Scenario& scenario) {
  const WorkloadKind& kind = draws.weighted(kWorkloads);
  scenario.description = fmt::format(
      "Drawn at random, with {}: every invariant holds, and the cluster recovers.", kind.name);
  scenario.duration = {};
  // The flow-control window is small, so that watchers fall behind.
  scenario.service.emplace().window_bytes = draws.between(50, 600);
  const Duration ready = kind.draw(draws, scenario);
  return {ready, draws.percent(kind.real_percent)};
}

}  // namespace vesper::sim::hunt
