// Machines, volumes and members in a simulated world: which id runs where, and which files survive.
#include <doctest/doctest.h>

#include "sim/world/world.h"

namespace vesper::sim::machines_test {
namespace {

constexpr Duration kSecond = Duration::seconds(1);
constexpr NodeId kLost{2};
constexpr NodeId kSubstitute{3};

WorldConfig three_nodes(bool auto_replaces) {
  WorldConfig config;
  config.nodes = 3;
  config.spares = 1;
  config.preformed = true;
  config.node.wal.segment_bytes = 64 * 1024;
  config.node.auto_replaces = auto_replaces;
  return config;
}

void run(World& world, Duration time) {
  world.run_until(world.now() + time);
}

void start(World& world) {
  world.start();
  run(world, kSecond * 3);
  REQUIRE(world.leader().has_value());
}

TEST_CASE("a substitute runs on the machine of the member that it replaces") {
  World world(three_nodes(true), {});
  start(world);
  world.change_clock(kLost, {.drift_ppm = 500});

  world.lose_volume(kLost, false);
  run(world, kSecond * 10);

  REQUIRE(world.members().is_voter(kSubstitute));
  CHECK(world.machine_id(kSubstitute) == MachineId(2));
  CHECK(world.drift_ppm(kSubstitute) == 500);
  CHECK_FALSE(world.is_up(kLost));

  world.crash(kLost);
  CHECK(world.is_up(kSubstitute));
  world.cut(NodeId(0), kLost);
  CHECK_FALSE(world.is_connected(NodeId(0), kSubstitute));
}

TEST_CASE("the directory beneath a volume is still there at the next boot") {
  World world(three_nodes(false), {});
  start(world);
  const Incarnation on_volume = world.view(kLost).incarnation;
  world.leave_volume(kLost, VolumeAbsence::kLateMount);
  run(world, kSecond);
  const Incarnation beneath = world.view(kLost).incarnation;
  REQUIRE(beneath != on_volume);

  world.return_volume(kLost, VolumeAbsence::kLateMount);
  run(world, kSecond * 3);
  CHECK(world.view(kLost).incarnation == on_volume);
  CHECK_FALSE(world.is_wiped(kLost));

  world.leave_volume(kLost, VolumeAbsence::kLateMount);
  CHECK(world.view(kLost).incarnation == beneath);
  CHECK(world.is_wiped(kLost));
}

TEST_CASE("a wipe spares the volume that is not mounted") {
  World world(three_nodes(false), {});
  start(world);
  const Incarnation on_volume = world.view(kLost).incarnation;
  world.leave_volume(kLost, VolumeAbsence::kWrongDirectory);

  world.wipe(kLost);
  world.return_volume(kLost, VolumeAbsence::kWrongDirectory);

  CHECK(world.view(kLost).incarnation == on_volume);
}

TEST_CASE("each directory brings its own id") {
  World world(three_nodes(true), {});
  start(world);
  world.leave_volume(kLost, VolumeAbsence::kWrongDirectory);
  run(world, kSecond * 10);
  REQUIRE(world.node_on(MachineId(2)) == kSubstitute);

  world.return_volume(kLost, VolumeAbsence::kWrongDirectory);
  CHECK(world.node_on(MachineId(2)) == kLost);
  world.leave_volume(kLost, VolumeAbsence::kWrongDirectory);
  CHECK(world.node_on(MachineId(2)) == kSubstitute);
  CHECK(world.node(kSubstitute).raft() != nullptr);
}

TEST_CASE("the world does not follow a cluster that is bootstrapped beside all volumes") {
  World world(three_nodes(false), {});
  start(world);
  const ClusterId real = world.view(kLost).cluster;
  for (const NodeId node : {NodeId(0), NodeId(1), kLost}) world.crash(node);
  for (const NodeId node : {NodeId(0), NodeId(1), kLost})
    world.leave_volume(node, VolumeAbsence::kLateMount);

  run(world, kSecond * 5);

  CHECK(world.had_disaster());
  CHECK(world.view(kLost).cluster != ClusterId());
  CHECK(world.view(kLost).cluster != real);
  CHECK_FALSE(world.leader().has_value());
}

}  // namespace
}  // namespace vesper::sim::machines_test
