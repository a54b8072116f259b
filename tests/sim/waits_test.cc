// The knobs that scale the waits of a node, and the timeouts that hunts draw.
#include <doctest/doctest.h>
#include <fmt/format.h>

#include <set>

#include "core/node/api/policy.h"
#include "sim/scenario/parser.h"
#include "sim/scenario/random/hunt.h"

namespace vesper::sim::waits_test {
namespace {

Result<Scenario> with_cluster(std::string_view keys) {
  return parse_scenario(fmt::format("version = 1\nname = 'waits'\n[cluster]\n{}\n", keys), "waits");
}

node::NodeConfig config_with(std::string_view keys) {
  return world_config_of(with_cluster(keys).value()).node;
}

TEST_CASE("a knob scales its own wait and no other") {
  const raft::RaftConfig raft = config_with("wait_idle = 10\nwait_limits = 250").raft;

  CHECK(node::policy::kIdleTime.in(raft) == Duration::milliseconds(30));
  CHECK(raft.waits.of(node::policy::kLimitInterval) == Duration::milliseconds(2500));
  CHECK(raft.waits.of(node::policy::kMeasureInterval) == Duration::seconds(1));
  CHECK(!with_cluster("wait_idle = 301").ok());
}

TEST_CASE("a call has the timeout of a request if its own is 0s") {
  CHECK(config_with("request_timeout = '3s'\ncall_timeout = '0s'").store.call_timeout ==
        Duration::seconds(3));
  CHECK(config_with("call_timeout = '9s'").store.call_timeout == Duration::seconds(9));
}

TEST_CASE("hunts scale every kind of wait, and draw timeouts in either order") {
  std::set<std::size_t> scaled;
  std::set<bool> orders;
  bool has_real_timeouts = false;
  for (std::uint64_t seed = 1; seed <= 200; ++seed) {
    const node::NodeConfig config = world_config_of(drawn(hunt_scenario(seed), seed)).node;
    for (std::size_t kind = 0; kind < config.raft.waits.percents.size(); ++kind) {
      if (config.raft.waits.percents[kind] != 0) scaled.insert(kind);
    }
    orders.insert(config.store.call_timeout < config.request_timeout);
    has_real_timeouts |= config.store.call_timeout == node::StoreOptions().call_timeout &&
                         config.request_timeout == node::NodeConfig().request_timeout;
  }

  CHECK(scaled.size() == static_cast<std::size_t>(WaitKind::kCount));
  CHECK(orders.size() == 2);
  CHECK(has_real_timeouts);
}

}  // namespace
}  // namespace vesper::sim::waits_test
