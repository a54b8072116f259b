// Clients of the service in the random search, and operators who stop and restart members.
#include <algorithm>

#include "sim/search/hunt_faults.h"

namespace vesper::sim {

namespace {

class Restarts : public StepChain {
 public:
  using StepChain::StepChain;

  void stop_one() {
    auto& step = first<actions::Stop>();
    step.nodes = {leader_or_any()};
    step.down_for = some_time();
  }

  // In a cluster of an older version, this is an upgrade.
  void roll() {
    auto& step = first<actions::RollingRestart>();
    step.nodes = {everybody()};
    step.down_for = ms(draws_.between(1, 300));
    if (scenario_.cluster.version.value() < kNewestVersion.value())
      then<actions::RaiseVersion>(some_time() * 2).to = kNewestVersion.value();
  }

  // For long enough that its streams must end.
  void isolate() {
    first<actions::Partition>().groups = {{any_node()}, {the_rest()}};
    then<actions::Heal>(election_ * 5 + ms(2000));
  }

  void stop_briefly() {
    auto& step = first<actions::Stop>();
    step.nodes = {any_node()};
    step.down_for = ms(draws_.between(1, 100));
  }
};

// Small messages over slow links carry no more writes than the other clients make.
bool has_spare_capacity(const Scenario& scenario) {
  const ClusterSpec& cluster = scenario.cluster;
  const bool are_small =
      cluster.append_entries_max.value() < 16 || cluster.append_bytes_max.value() <= 1024;
  return !fetches_slowly(cluster) && !(are_small && scenario.network.delay.mean.value() > ms(15));
}

void draw_workloads(RandomStream& draws, ServiceSpec& spec) {
  spec.writers = draws.between(1, 2);
  spec.watchers = draws.below(4);
  spec.lease_holders = draws.below(3);
  if (draws.chance_ppm(700'000)) spec.candidates = draws.between(2, 4);
  spec.operators = draws.below(3);
  if (draws.chance_ppm(300'000)) spec.compact_every = ms(draws.between(1500, 6000));
  spec.think_time = ms(draws.between(250, 800));
  spec.fault_every = ms(draws.between(4000, 30'000));
}

void draw_service_limits(RandomStream& draws, ServiceSpec& spec, StoreSpec& store) {
  if (draws.chance_ppm(800'000)) spec.token_seconds = draws.between(3, 8);
  if (draws.chance_ppm(150'000)) spec.requests_max = draws.between(3, 8);
  if (draws.chance_ppm(150'000)) spec.stream_bytes = draws.between(24, 64) * 1024;
  spec.message_bytes = draws.between(250, 1000);
  spec.keep_alive_window = draws.between(1, 8);
  spec.call_slots = draws.between(1, 3);
  spec.renews_tokens = draws.chance_ppm(800'000);
  if (draws.chance_ppm(200'000)) spec.tokens_max = 4;
  spec.bcrypt = draws.chance_ppm(400'000);
  spec.converts_snapshots = draws.chance_ppm(500'000);
  if (draws.chance_ppm(300'000)) spec.short_event_bytes = draws.between(100, 600);
  if (draws.chance_ppm(300'000)) store.progress_interval = ms(draws.between(200, 3000));
  if (draws.chance_ppm(400'000)) return;
  // Then the age of the history limits it before its size does.
  store.history_bytes_max = std::max<std::uint64_t>(store.history_bytes_max.value(), 12 * 1024);
  store.history_time = draws.chance_ppm(200'000) ? Duration() : ms(draws.between(1000, 3000));
}

}  // namespace

void draw_hunt_service(RandomStream draws, FaultWindow window, Scenario& scenario) {
  ServiceSpec& spec = scenario.service.emplace();
  spec.window_bytes = draws.between(50, 600);  // so that watchers fall behind
  // No model says what a node with altered memory replies.
  if (!draws.chance_ppm(360'000) || has_step<actions::Alter>(scenario)) return;
  ClusterSpec& cluster = scenario.cluster;
  if (!has_spare_capacity(scenario)) return;
  draw_workloads(draws, spec);
  draw_service_limits(draws, spec, cluster.store);
  // With tiny slices, a leader ends only one lease in two round trips.
  if (scenario.network.delay.mean.value() + scenario.disk.sync.mean.value() > ms(10))
    cluster.store.slice_keys = limits::kSliceKeys;
  spec.users = scenario.clients[1].users;
  const bool may_grow = cluster.spares.value() == 0 && !has_step<actions::Stray>(scenario);
  if (may_grow && spec.operators.value() > 0) cluster.spares = 2;

  Restarts restarts(draws, scenario);
  draw_chains(
      draws, {window.from, window.to - ms(5000)}, ms(15'000), restarts,
      std::array{&Restarts::stop_one, &Restarts::stop_one, &Restarts::roll, &Restarts::isolate});
  // The calls at the end of the run then meet a member that has just started.
  restarts.at(scenario.duration - ms(800));
  if (cluster.nodes.value() > 2 && draws.chance_ppm(500'000)) restarts.stop_briefly();
}

}  // namespace vesper::sim
