// Tests a node's thresholds for compactions and snapshots. They only trade one cost for another, so
// a wrong threshold would break no invariant of the simulator.
#include <doctest/doctest.h>

#include "sim/clients/crowd.h"
#include "sim/world/world.h"

namespace vesper::sim::thresholds_test {
namespace {

// Puts values of 1,000 bytes at a single node, and shows each state to `look`.
void write_for_a_while(WorldConfig config, std::uint64_t keys, const auto& look) {
  config.nodes = 1;
  config.preformed = true;
  config.clients.push_back({.keys = keys, .put = Parts{1'000'000}, .value_bytes = 1000});
  World world(config, {});
  Crowd crowd(world);  // NOLINT(misc-const-correctness): the world calls it
  world.start();
  while (world.now() < Instant() + Duration::seconds(8)) {
    world.step();
    if (world.leader()) look(world.node(NodeId(0)));
  }
}

TEST_CASE("a compaction by size keeps about three quarters of the limit") {
  WorldConfig config;
  config.node.store.history_memory_max = 100'000;
  std::uint64_t least = UINT64_MAX;

  write_for_a_while(config, 1, [&](const node::Node& node) {
    if (node.machine()->store().keys().compacted() > 1)
      least = std::min(least, node.memory().history);
  });

  CHECK(least > 70'000);
  CHECK(least < 80'000);
}

TEST_CASE("a snapshot waits until the log has grown by the size of the last one") {
  WorldConfig config;
  config.node.snapshots.entries = 10;
  std::map<Index, std::uint64_t> sizes;

  write_for_a_while(config, 50, [&](const node::Node& node) {
    sizes[node.view().snapshot] = node.view().snapshot_bytes;
  });

  REQUIRE(sizes.size() >= 4);
  for (auto next = std::next(sizes.begin()); next != sizes.end(); ++next) {
    const auto before = *std::prev(next);
    CHECK((next->first.value() - before.first.value()) * 1100 >= before.second);
  }
}

}  // namespace
}  // namespace vesper::sim::thresholds_test
