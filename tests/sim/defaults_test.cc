// A scenario that sets nothing describes vesperd with its defaults. Both take them from NodeConfig.
// This file lists where the simulator departs from it; tests/cluster/help_test.py compares the
// defaults of vesperd's options with those of the scenario's keys.
#include <doctest/doctest.h>

#include "core/record/values.h"
#include "tests/sim/written_scenario.h"

namespace vesper::sim::defaults_test {
namespace {

// A recording has every field.
std::vector<std::byte> encoded(const node::NodeConfig& config) {
  std::vector<std::byte> bytes;
  node::encode_config(config, bytes);
  return bytes;
}

// Checks that a field differs, and gives it the real value.
template <class Field>
void differs(Field& simulated, const Field& real, const std::string& reason) {
  CHECK_MESSAGE(std::exchange(simulated, real) != real, "no longer a difference: " << reason);
}

TEST_CASE("a simulated node has the defaults of a real one, except for these") {
  const node::NodeConfig real;
  node::NodeConfig simulated = world_config_of(written::scenario("")).node;
  differs(simulated.wal.segment_bytes, real.wal.segment_bytes,
          "simulated disks are in memory, and a hunt makes new ones for each seed");
  differs(simulated.wal.cache_bytes, real.wal.cache_bytes,
          "the key shows the limit to which every node lowers this option");
  differs(simulated.store.slice_pause, real.store.slice_pause,
          "a simulated turn takes no time, so without a pause no input could fall between slices");
  CHECK(encoded(simulated) == encoded(real));
}

}  // namespace
}  // namespace vesper::sim::defaults_test
