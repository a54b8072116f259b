#include "sim/search/hunt_limits.h"

#include <iterator>

namespace vesper::sim {

namespace {

// The first leader has settled by then, and the load begins.
constexpr Duration kLoadBegins = Duration::seconds(4);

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
  const auto seconds = static_cast<std::int64_t>(draws.between(3, 4));
  step.client = "holder";
  step.verb = verbs::Grant{{}, "kept", Duration::seconds(seconds), true};
  step.expect.may_fail = true;
}

// In most seeds, the load comes suddenly.
void add_load(RandomStream& draws, Scenario& scenario, ClientsSpec clients) {
  if (draws.chance_ppm(750'000)) {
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
  const std::uint64_t writes = speed * draws.between(18, 40) / 100;
  const std::uint64_t keys = speed * draws.between(3, 4) / value;
  scenario.network.bandwidth = Bandwidth::of_bytes(speed);
  scenario.network.delay = up_to_a_tenth_more(ms(draws.between(40, 70)));
  ClusterSpec& cluster = scenario.cluster;
  cluster.nodes = 3;
  cluster.snapshot_entries = keys;
  cluster.trailing_entries = draws.below(4);
  cluster.snapshot_chunk_bytes = 512 * draws.between(2, 4);
  if (draws.chance_ppm(300'000)) cluster.log_cache_bytes = 8192;
  scenario.clients.push_back({.count = 4,
                              .keys = keys,
                              .rate = Rate{writes * 1000 / value},
                              .put = Parts{1'000'000},
                              .value_bytes = value,
                              .delay = DelaySpec{.min = ms(1)}});
  const std::uint64_t comes_at = 2 * keys - writes * draws.between(500, 2500) / 1000 / value;
  scenario.duration = ms(comes_at * value * 1000 / writes) + Duration::seconds(35);
  if (draws.chance_ppm(300'000)) {
    cluster.spares = 1;
    add_step<actions::Members>(scenario, Trigger::kWhen, {}).nodes = {
        node_number(0), node_number(1), node_number(2), node_number(3)};
  } else {
    const Selector away = node_number(draws.below(3));
    add_step<actions::Crash>(scenario, Trigger::kAt, ms(2000)).nodes = {away};
    add_step<actions::Restart>(scenario, Trigger::kWhen, {}).nodes = {away};
  }
  scenario.steps.back().when =
      Condition::parse(fmt::format("leader.commit >= {}", comes_at)).value();
}

// Ranges and transactions cost more than the processors have. Keys are thousands of times as costly
// as real ones, so slices and the window of writes shrink too.
void draw_slow_cpus(RandomStream& draws, Scenario& scenario) {
  scenario.cluster.store.slice_keys = 2;
  for (std::size_t i = 0; i < all_knobs().size(); ++i) {
    if (std::string_view(all_knobs()[i].key.name) == "forwarded_bytes_max")
      scenario.cluster.knobs[i] = 4096;
  }
  scenario.cpu = {.per_input = us(draws.between(20, 200)),
                  .per_kib = us(draws.between(5, 50)),
                  .per_key = us(draws.between(2000, 3200))};
  scenario.cluster.nodes = draws.chance_ppm(300'000) ? 1U : 3U;
  scenario.duration = Duration::seconds(13);
  keep_a_lease(draws, scenario);
  add_load(draws, scenario,
           {.count = draws.between(100, 180),
            .keys = 100,
            .rate = Rate{draws.between(350'000, 600'000)},
            .put = Parts{draws.between(800'000, 950'000)},
            .timeout = ms(draws.between(200, 500)),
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
