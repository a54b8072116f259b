// What simulated nodes do when their memory gets short.
#include <doctest/doctest.h>

#include "sim/world/world.h"

namespace vesper::sim::memory_budget_test {
namespace {

constexpr std::uint64_t kMebibyte = std::uint64_t{1} << 20;

void run(World& world, std::int64_t ms) {
  world.run_until(world.now() + Duration::milliseconds(ms));
}

TEST_CASE("fragmentation at a voter lowers the limit of all, until it is gone") {
  WorldConfig config{.nodes = 3, .preformed = true};
  config.node.store.memory_limit = 256 * kMebibyte;
  World world(config, {});
  world.start();
  run(world, 3000);

  for (const auto& [fragmented, keys] : {std::pair(24U, 80U), {124, 30}, {900, 8}, {0, 80}}) {
    world.submit(NodeId(2), node::ReportFragmentation{fragmented * kMebibyte});
    run(world, 2000);
    for (std::uint32_t id = 0; id < 3; ++id)
      CHECK(world.node(NodeId(id)).memory().keys_max / kMebibyte == std::uint64_t{keys});
  }
}

}  // namespace
}  // namespace vesper::sim::memory_budget_test
