#include "sim/search/hunt_limits.h"

#include <iterator>

namespace vesper::sim {

namespace {

// The first leader has settled by then, and the load begins.
constexpr Duration kLoadBegins = Duration::seconds(6);

DelaySpec up_to_a_tenth_more(Duration least) {
  return {.distribution = Distribution::kUniform, .min = least, .max = least * 11 / 10};
}

// Without faults, losses, limits or clients.
void draw_quiet_cluster(RandomStream& draws, Scenario& scenario) {
  scenario.duration = Duration::seconds(25);
  ClusterSpec& cluster = scenario.cluster;
  cluster.nodes = draws.chance_ppm(750'000) ? 3U : 5U;
  cluster.preformed = true;
  cluster.heartbeat_interval = ms(100);
  cluster.election_timeout_min = ms(draws.between(500, 700));
  cluster.request_timeout = ms(draws.between(1500, 4000));
  cluster.segment_bytes = 256 * 1024;
  cluster.store.history_bytes_max = 16 * 1024;
  scenario.disk.sync = up_to_a_tenth_more(us(draws.between(200, 3000)));
  scenario.service.emplace();
}

// A client at any member renews a lease to the end.
void keep_a_lease(RandomStream& draws, Scenario& scenario) {
  auto& step = add_step<actions::ByClient>(scenario, Trigger::kAt, Duration::seconds(2));
  const auto seconds = static_cast<std::int64_t>(draws.between(2, 4));
  step.client = "holder";
  step.verb = verbs::Grant{{}, "kept", Duration::seconds(seconds), true};
  step.expect.may_fail = true;
}

// In half of the seeds, the load comes suddenly.
void add_load(RandomStream& draws, Scenario& scenario, ClientsSpec clients) {
  if (draws.chance_ppm(500'000)) {
    add_step<actions::Clients>(scenario, Trigger::kAt, kLoadBegins).rate = clients.rate;
    clients.rate = Rate();
  }
  scenario.clients.push_back(std::move(clients));
}

// Writers offer up to five times what the links carry. One value may take longer than an election.
void draw_slow_links(RandomStream& draws, Scenario& scenario) {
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
}

// A member returns or joins, and needs a snapshot from far away. Meanwhile the leader often makes
// its next one.
void draw_far_member(RandomStream& draws, Scenario& scenario) {
  const std::uint64_t speed = draws.between(40, 60) * 1000;
  const std::uint64_t value = draws.between(1500, 2500);
  const std::uint64_t writes = speed * draws.between(15, 50) / 100;
  scenario.network.bandwidth = Bandwidth::of_bytes(speed);
  scenario.network.delay = up_to_a_tenth_more(ms(draws.between(40, 70)));
  ClusterSpec& cluster = scenario.cluster;
  cluster.nodes = 3;
  cluster.snapshot_entries = draws.between(5, 15);
  cluster.trailing_entries = draws.below(4);
  cluster.snapshot_chunk_bytes = 512 * draws.between(2, 4);
  if (draws.chance_ppm(300'000)) cluster.log_cache_bytes = 8192;
  scenario.clients.push_back({.count = 4,
                              .keys = speed * draws.between(2, 4) / value,
                              .rate = Rate{writes * 1000 / value},
                              .put = Parts{1'000'000},
                              .value_bytes = value,
                              .delay = DelaySpec{.min = ms(1)}});
  const Duration comes_at = ms(draws.between(10'000, 20'000));
  scenario.duration = comes_at + Duration::seconds(30);
  if (draws.chance_ppm(300'000)) {
    cluster.spares = 1;
    add_step<actions::Members>(scenario, Trigger::kAt, comes_at).nodes = {
        node_number(0), node_number(1), node_number(2), node_number(3)};
    return;
  }
  const Selector away = node_number(draws.below(3));
  add_step<actions::Crash>(scenario, Trigger::kAt, ms(2000)).nodes = {away};
  add_step<actions::Restart>(scenario, Trigger::kAt, comes_at).nodes = {away};
}

// Ranges and transactions cost more than the processors have. A slice takes up to 40 ms.
void draw_slow_cpus(RandomStream& draws, Scenario& scenario) {
  const std::uint64_t slice = draws.between(2, 8);
  scenario.cluster.store.slice_keys = slice;
  scenario.cpu = {.per_input = us(draws.between(20, 300)),
                  .per_kib = us(draws.between(5, 50)),
                  .per_key = us(draws.between(15'000, 40'000) / slice)};
  if (draws.chance_ppm(200'000)) scenario.cluster.nodes = 1;
  scenario.duration = Duration::seconds(18);
  keep_a_lease(draws, scenario);
  add_load(draws, scenario,
           {.count = draws.between(16, 64),
            .keys = 200,
            .rate = Rate{draws.between(60'000, 200'000)},
            .put = Parts{draws.between(600'000, 950'000)},
            .timeout = ms(draws.between(500, 5000)),
            .calls = true});
}

// Clients write faster than they read their watches and lists, and the history is small.
void draw_slow_readers(RandomStream& draws, Scenario& scenario) {
  StoreSpec& store = scenario.cluster.store;
  store.memory_limit = draws.between(280, 400) * 1000;
  if (draws.chance_ppm(500'000)) store.slice_keys = draws.between(4, 32);
  if (draws.chance_ppm(300'000)) store.quota = draws.between(30, 40) * 1000;
  if (draws.chance_ppm(200'000)) scenario.cluster.nodes = 1;
  ServiceSpec& service = *scenario.service;
  service.slow_readers = draws.between(1, 3);
  service.think_time = ms(draws.between(40, 120));
  service.fault_every = Duration();
  service.window_bytes = draws.between(600, 2000);
  service.message_bytes = 1200;
  keep_a_lease(draws, scenario);
}

// Each adds limits, clients and steps to a quiet cluster.
constexpr void (*kFamilies[])(RandomStream&, Scenario&) = {
    draw_slow_links,   draw_far_member, draw_slow_cpus,
    draw_slow_readers, draw_backups,    draw_shrinking_store,
};

}  // namespace

void draw_hunt_limits(RandomStream draws, Scenario& scenario) {
  draw_quiet_cluster(draws, scenario);
  if (is_seed_of_small_disks(scenario.seed)) return draw_small_disks(draws, scenario);
  kFamilies[scenario.seed / 8 % std::size(kFamilies)](draws, scenario);
}

void draw_hunt_mild_limits(RandomStream draws, Scenario& scenario) {
  if (!draws.chance_ppm(150'000)) return;
  if (draws.chance_ppm(700'000)) {
    scenario.network.bandwidth = Bandwidth{draws.between(2, 50) * 1'000'000};
    if (draws.chance_ppm(300'000)) scenario.network.queue = Size{draws.between(1, 8) * 1024};
  }
  if (draws.chance_ppm(500'000))
    scenario.disk.throughput = Bandwidth::of_bytes(draws.between(2, 50) * 1'000'000);
  if (draws.chance_ppm(500'000)) {
    scenario.cpu = {.per_input = us(draws.between(1, 100)),
                    .per_kib = us(draws.between(1, 20)),
                    .per_key = us(draws.between(1, 20))};
  }
}

}  // namespace vesper::sim
