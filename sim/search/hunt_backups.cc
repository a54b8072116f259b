// The families of seeds about backups, and about restarts of a store that has shrunk.
#include <fmt/format.h>

#include "sim/search/hunt_limits.h"

namespace vesper::sim {

namespace {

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

std::vector<Selector> all_members_of(const Scenario& scenario) {
  std::vector<Selector> all;
  for (std::uint64_t i = 0; i < scenario.cluster.nodes.value(); ++i) all.push_back(node_number(i));
  return all;
}

void then_restart_all(Scenario& scenario, Duration pause) {
  add_step<actions::Crash>(scenario, Trigger::kAfter, pause).nodes = all_members_of(scenario);
  add_step<actions::Restart>(scenario, Trigger::kAfter, ms(10)).nodes = all_members_of(scenario);
}

void use_small_backup_parts(RandomStream& draws, Scenario& scenario) {
  for (std::size_t i = 0; i < all_knobs().size(); ++i) {
    if (std::string_view(all_knobs()[i].key.name) == "snapshot_io_blocks")
      scenario.cluster.knobs[i] = draws.between(1, 3);
  }
  scenario.service->window_bytes = 512;
  scenario.service->converts_snapshots = draws.chance_ppm(300'000);
  scenario.cluster.store.slice_keys = draws.between(2, 16);
}

}  // namespace

void draw_backups(RandomStream& draws, Scenario& scenario) {
  use_small_backup_parts(draws, scenario);
  const std::uint64_t keys = draws.between(40, 80);
  scenario.duration = Duration::seconds(22);
  scenario.cluster.nodes = draws.chance_ppm(400'000) ? 1U : 3U;
  scenario.cluster.store.memory_limit = 8 * (keys * 520 + 4096);
  scenario.cluster.snapshot_entries = draws.between(50, 200);
  scenario.clients.push_back(
      {.count = 4, .keys = keys, .rate = Rate{40'000}, .put = Parts{950'000}, .value_bytes = 400});
  add_step<actions::Note>(scenario, Trigger::kAt, Duration::seconds(5));
  const Selector member = node_number(draws.below(scenario.cluster.nodes.value()));
  if (draws.chance_ppm(300'000)) {
    auto& full = add_step<actions::DiskFull>(scenario, Trigger::kAfter, {});
    full.nodes = {member};
    full.in_place = draws.chance_ppm(500'000);
    scenario.steps.back().lasts = Duration::seconds(15);
  }
  for (const char* const client : {"first", "second"}) {
    auto& save = then_save(scenario, ms(draws.between(1, 2000)), client);
    save.node = member;
    save.wait = false;
    save.expect.may_fail = true;  // the checkers demand a cause
    then_client(scenario, ms(draws.between(5, 40)), client, verbs::Pause());
    scenario.steps.back().lasts = ms(draws.chance_ppm(400'000) ? 14'000 : draws.between(100, 3000));
  }
}

// With the swing, a node has much memory after its first restart, and little after its second.
void draw_shrinking_store(RandomStream& draws, Scenario& scenario) {
  scenario.duration = Duration::seconds(18);
  ClusterSpec& cluster = scenario.cluster;
  cluster.nodes = draws.chance_ppm(400'000) ? 1U : 3U;
  cluster.snapshot_bytes = draws.between(10'000, 80'000);
  const bool loses_memory = draws.chance_ppm(600'000);
  cluster.store.memory_limit = loses_memory ? 32'000U : 332'000U;
  cluster.store.memory_swing = loses_memory ? 300'000U : 0U;
  cluster.store.history_bytes_max = limits::kHistoryMemory;
  cluster.store.slice_keys = draws.between(2, 64);
  const auto then = [&](Duration pause, verbs::Verb verb) {
    then_client(scenario, pause, "owner", std::move(verb));
  };
  add_step<actions::Note>(scenario, Trigger::kAt, ms(100));
  then_restart_all(scenario, {});
  const bool deletes = draws.chance_ppm(700'000);
  const std::string key(deletes ? draws.between(1, 900) : 1, 'k');
  const std::string value(1000 - key.size(), 'v');
  for (int i = 0; i < 20; ++i) {
    const std::string number = std::to_string(i);
    then(ms(i == 0 ? 3000 : 0), verbs::Put{{}, deletes ? key + number : key, value + number});
  }
  if (deletes) then({}, verbs::Delete{{}, {"k", true}});
  then_save(scenario, {}, "owner");
  if (!loses_memory) then_restart_all(scenario, ms(draws.below(100)));
  then(ms(3000), verbs::Put{{}, "tidy", "1"});
  scenario.steps.back().name = "tidy";
  then({}, verbs::Compact{{}, {"tidy"}});
  then_restart_all(scenario, ms(2000));
}

}  // namespace vesper::sim
