// Adds further clients and limits to the workload of a hunt's seed. Each layer is drawn
// independently of the workload and of the other layers, so that all of them meet.
#include "sim/scenario/random/hunt_setting.h"

namespace vesper::sim::hunt {

namespace {

ClientsSpec* find_clients(Scenario& scenario, bool (*is_wanted)(const ClientsSpec&)) {
  const auto found = std::ranges::find_if(scenario.clients, is_wanted);
  return found == scenario.clients.end() ? nullptr : &*found;
}

ClientsSpec* plain_clients(Scenario& scenario) {
  return find_clients(scenario, [](const ClientsSpec& each) { return !each.uses_store(); });
}

ClientsSpec* store_clients(Scenario& scenario) {
  return find_clients(scenario, [](const ClientsSpec& each) { return each.calls; });
}

// The clients of the service start one by one, and need a few seconds to do anything.
void give_service_time(Dice& draws, Scenario& scenario) {
  scenario.duration = std::max(scenario.duration, ms(draws.between(4'000, 7'000)));
}

// An upper bound for the memory of the live keys.
std::uint64_t live_bytes(const Scenario& scenario) {
  std::uint64_t bytes = scenario.service->slow_readers.value() > 0 ? 48'000 : 8192;
  for (const ClientsSpec& each : scenario.clients)
    bytes += each.keys.value() * (each.value_bytes.value() + 128);
  return bytes;
}

// --- Clients ---

void add_plain_clients(Dice& draws, Scenario& scenario) {
  if (plain_clients(scenario) != nullptr) return;
  scenario.clients.push_back({.count = 3,
                              .keys = 3,
                              .rate = Rate{draws.between(5'000, 15'000)},
                              .sessions = draws.percent(50)});
}

void add_large_values(Dice& draws, Scenario& scenario) {
  ClientsSpec* const clients = plain_clients(scenario);
  StoreSpec& store = scenario.cluster.store;
  // A limit that the workload has fitted to its values stays fitted.
  if (clients == nullptr || clients->keys.value() > 8 || clients->value_bytes.value() > 1000 ||
      store.memory_limit.value() != 0 || store.bytes_max != StoreSpec().bytes_max ||
      store.quota.value() != 0)
    return;
  clients->value_bytes = draws.between(2'000, 8'000);
  clients->rate = Rate{draws.between(4'000, 12'000)};
  store.history_bytes_max = 32 * 1024;
  scenario.cluster.snapshot_chunk_bytes = 4096 * draws.between(1, 8);
}

void add_store_clients(Dice& draws, Scenario& scenario) {
  if (store_clients(scenario) != nullptr) return;
  const Rate rate{draws.between(5'000, 15'000)};
  scenario.clients.push_back({.count = 4, .keys = 9, .rate = rate, .calls = true});
  if (draws.percent(60))
    scenario.clients.push_back({.count = 2, .rate = Rate{2'000}, .keepers = true});
  if (draws.percent(40))
    scenario.clients.push_back({.count = 2, .keys = 9, .rate = Rate{3'000}, .watchers = true});
}

void add_service_clients(Dice& draws, Scenario& scenario) {
  if (scenario.service->writers.value() > 0) return;
  draw_service_clients(draws, *scenario.service);
  give_service_time(draws, scenario);
}

void add_boundary_tester(Dice& draws, Scenario& scenario) {
  scenario.service->boundary_testers =
      std::max(scenario.service->boundary_testers.value(), std::uint64_t{1});
  give_service_time(draws, scenario);
}

void add_slow_readers(Dice& draws, Scenario& scenario) {
  scenario.service->slow_readers =
      std::max(scenario.service->slow_readers.value(), draws.one_of({1, 1, 2}));
  give_service_time(draws, scenario);
}

void add_users(Dice& /*draws*/, Scenario& scenario) {
  if (scenario.service->has_clients()) scenario.service->users = true;
  if (ClientsSpec* const clients = store_clients(scenario)) clients->users = true;
}

// --- Limits. The live keys fit into memory and disks, so that the run can check progress. ---

void add_memory_limit(Dice& draws, Scenario& scenario) {
  StoreSpec& store = scenario.cluster.store;
  const std::uint64_t live = live_bytes(scenario);
  if (store.memory_limit.value() != 0 || live > 256 * 1024) return;
  store.memory_limit = 8 * live;
  store.memory_step = draws.below(4 * live);
  store.history_bytes_max = limits::kHistoryMemory;
}

void add_quota(Dice& draws, Scenario& scenario) {
  StoreSpec& store = scenario.cluster.store;
  if (store.quota.value() != 0 || store.bytes_max != StoreSpec().bytes_max) return;
  store.quota = live_bytes(scenario) * draws.between(70, 200) / 100;
}

void add_disk_size(Dice& draws, Scenario& scenario) {
  const std::uint64_t live = live_bytes(scenario);
  if (scenario.disk.size.value() != Size() || live > 256 * 1024) return;
  scenario.disk.size = Size{1024 * draws.between(400, 1200) + 16 * live};
  scenario.cluster.segment_bytes = 16 * 1024;
}

struct Layer {
  void (*add)(Dice&, Scenario&);
  std::uint64_t percent;
};

// Later layers fit themselves to the earlier ones.
constexpr Layer kAllLayers[] = {
    {add_plain_clients, 15},  {add_large_values, 6},    {add_store_clients, 6},
    {add_service_clients, 4}, {add_boundary_tester, 3}, {add_slow_readers, 3},
    {add_users, 8},           {add_memory_limit, 4},    {add_quota, 3},
    {add_disk_size, 5},
};

}  // namespace

void draw_layers(Dice draws, Scenario& scenario) {
  // Some seeds have many layers, so that rare ones meet at little cost.
  const std::uint64_t factor = draws.percent(6) ? 7 : 1;
  for (const Layer& layer : kAllLayers) {
    if (draws.percent(std::min<std::uint64_t>(layer.percent * factor, 60)))
      layer.add(draws, scenario);
  }
  // One cluster has one set of users, so all of its clients log in, or none.
  if (const ClientsSpec* const clients = store_clients(scenario);
      scenario.service->users || (clients != nullptr && clients->users))
    add_users(draws, scenario);
}

}  // namespace vesper::sim::hunt
