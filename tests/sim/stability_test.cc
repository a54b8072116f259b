// The invariant `stability`: which faults explain that a leader loses its term.
#include "sim/check/liveness/stability.h"

#include <doctest/doctest.h>

#include <functional>

#include "sim/scenario/parser.h"

namespace vesper::sim::stability_test {
namespace {

WorldConfig five_nodes() {
  const char* const text = "version = 1\nname = \"s\"\n[cluster]\nnodes = 5\npreformed = true\n";
  return world_config_of(parse_scenario(text, "s").value());
}

// The checker sees only the faults that `fault` causes. The leader then loses its term through a
// transfer that the checker is not told of, as if the nodes had disturbed their leader.
std::string verdict(const std::function<void(World&, NodeId leader)>& fault) {
  const WorldConfig config = five_nodes();
  StabilityChecker checker(config);
  World world(config, {});
  const auto run = [&](Duration time) {
    for (const Instant end = world.now() + time; world.next_at() <= end;) {
      world.step();
      checker.survey(world, {});
    }
  };
  world.start();
  run(Duration::seconds(10));
  const NodeId leader = world.leader().value();
  fault(world, leader);
  checker.survey(world, {});
  if (world.is_up(leader)) world.ask(leader, node::MoveLeader{NodeId((leader.value() + 4) % 5)});
  run(Duration::seconds(5));
  REQUIRE(world.leader() != leader);
  return checker.violation() ? checker.violation()->invariant : "none";
}

void crash_followers(World& world, NodeId leader, std::uint32_t count) {
  for (std::uint32_t i = 1; i <= count; ++i) world.crash(NodeId((leader.value() + i) % 5));
}

TEST_CASE("a leader must keep its term, whatever ails a minority") {
  CHECK(verdict([](World&, NodeId) {}) == "stability");
  CHECK(verdict([](World& world, NodeId leader) { crash_followers(world, leader, 2); }) ==
        "stability");
}

TEST_CASE("a fault of the leader or of its quorum explains the end of a term") {
  CHECK(verdict([](World& world, NodeId leader) { world.crash(leader); }) == "none");
  CHECK(verdict([](World& world, NodeId leader) { crash_followers(world, leader, 3); }) == "none");
}

}  // namespace
}  // namespace vesper::sim::stability_test
