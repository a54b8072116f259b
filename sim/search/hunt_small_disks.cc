#include "sim/search/hunt_small_disks.h"

#include "sim/search/hunt_chain.h"

namespace vesper::sim {

namespace {

constexpr std::uint64_t kFaultsEndMs = 12'000;

// They write several times the disk's size. Their keys take a part of it, or would overflow it.
void add_disk_fillers(RandomStream& draws, std::uint64_t size, Scenario& scenario) {
  const std::uint64_t value = size / draws.between(25, 200);
  const std::uint64_t percent = draws.chance_ppm(400'000) ? 70 : draws.between(2, 35);
  scenario.clients.push_back({.count = draws.between(1, 8),
                              .keys = 1 + size * percent / 100 / value,
                              .rate = Rate{size * draws.between(150, 300) / value},
                              .put = Parts{950'000},
                              .value_bytes = value,
                              .sessions = draws.chance_ppm(200'000)});
  if (draws.chance_ppm(400'000))
    scenario.clients.push_back(
        {.count = 2, .rate = Rate{10'000}, .value_bytes = 500, .calls = true});
}

// A member that was away for long needs a snapshot. Another program may take a disk for a while.
void disturb_small_disks(RandomStream& draws, Scenario& scenario) {
  for (std::uint64_t at = draws.between(1500, 8000); at < kFaultsEndMs;) {
    const bool hits_all = draws.chance_ppm(250'000);
    const Selector who =
        hits_all ? everybody() : node_number(draws.below(scenario.cluster.nodes.value()));
    const std::uint64_t end = std::min(kFaultsEndMs, at + draws.between(1, hits_all ? 2000 : 6000));
    if (draws.chance_ppm(300'000)) {
      auto& full = add_step<actions::DiskFull>(scenario, Trigger::kAt, ms(at));
      full.nodes = {who};
      full.room = 20'000 * draws.below(6);
      add_step<actions::DiskRoom>(scenario, Trigger::kAt, ms(end)).nodes = {who};
      at += draws.below(end - at);
    }
    if (draws.chance_ppm(750'000)) {
      add_step<actions::Crash>(scenario, Trigger::kAt, ms(at)).nodes = {who};
      add_step<actions::Restart>(scenario, Trigger::kAt, ms(draws.between(at + 1, end))).nodes = {
          who};
    }
    at = end + draws.between(1, 3000);
  }
}

}  // namespace

void draw_small_disks(RandomStream& draws, Scenario& scenario) {
  const std::uint64_t size = 1024 * draws.between(400, 1200);
  ClusterSpec& cluster = scenario.cluster;
  if (draws.chance_ppm(300'000)) cluster.nodes = 1;
  cluster.preformed = draws.chance_ppm(700'000);
  // A preformed node has a first segment of this size, as if from an older release.
  cluster.segment_bytes = 16 * 1024 * draws.between(1, 8);
  cluster.store.history_bytes_max = limits::kHistoryMemory;
  cluster.snapshot_chunk_bytes = 4096 * draws.between(1, 16);
  if (draws.chance_ppm(500'000)) cluster.snapshot_bytes = size / draws.between(2, 8);
  if (draws.chance_ppm(300'000)) cluster.log_cache_bytes = 32 * 1024;
  if (draws.chance_ppm(500'000))
    scenario.disk.throughput = Bandwidth::of_bytes(size * draws.between(2, 10));
  scenario.disk.size = Size{size};
  if (draws.chance_ppm(300'000)) {
    scenario.disks[0] = scenario.disk;
    scenario.disk.size = Size{size * draws.between(2, 4)};
  } else if (draws.chance_ppm(200'000)) {
    cluster.version = kVersion3.value();
  }
  scenario.duration = ms(kFaultsEndMs + 6000);
  add_disk_fillers(draws, size, scenario);
  if (scenario.disks.empty() && draws.chance_ppm(200'000)) {
    // Another program takes most of the free space, and keeps it.
    auto& full = add_step<actions::DiskFull>(scenario, Trigger::kAt, ms(draws.between(3000, 9000)));
    full.nodes = {everybody()};
    full.room = 1024 * draws.between(150, 250);
  } else {
    disturb_small_disks(draws, scenario);
  }
  // Every node starts again on the disk that it has filled.
  add_step<actions::Crash>(scenario, Trigger::kAt, ms(kFaultsEndMs + 3000)).nodes = {everybody()};
  add_step<actions::Restart>(scenario, Trigger::kAfter, ms(10)).nodes = {everybody()};
}

}  // namespace vesper::sim
