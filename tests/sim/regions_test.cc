// Regions, and machines that are unplugged: what their clients see, and what the parser refuses.
#include <doctest/doctest.h>
#include <fmt/format.h>

#include "sim/scenario/serializer.h"
#include "sim/shrink/edits.h"
#include "tests/sim/written_scenario.h"

namespace vesper::sim::regions_test {
namespace {

// n0 and n3 are in the east, n1 and n4 in the west, and n2 is in Europe.
constexpr const char* kRegions = R"(cluster.regions = ['east', 'west', 'europe']
network.delay = '1ms'
disk.sync = '2ms'
link = [{between = ['east', 'west'], delay = '32ms'},
        {between = ['east', 'europe'], delay = '40ms'},
        {between = ['west', 'europe'], delay = '70ms'}]
)";

Scenario in_regions(const std::string& rest) {
  return written::scenario(kRegions + rest);
}

// The clients begin when `leader` leads. `fault` has the keys of a step at 6 s, if there is one.
Scenario with_leader(const char* leader, const std::string& clients,
                     const std::string& fault = {}) {
  return in_regions(
      fmt::format("clients = [{{rate = '0/s', count = 8, {}}}]\n"
                  "step = [{{at = '2s', do = 'transfer', to = '{}', optional = true}},\n"
                  "        {{at = '3s', do = 'clients', rate = '20/s'}}{}]",
                  clients, leader, fault.empty() ? "" : ", {at = '6s', " + fault + '}'));
}

ClientFigures figures_of(const Scenario& scenario) {
  const RunResult result = run_scenario(scenario, {.seed = 1, .measures = true});
  REQUIRE_MESSAGE(result.passed, written::verdict(result));
  REQUIRE(result.clients);
  return result.clients.value_or(ClientFigures());
}

TEST_CASE("a put takes the round trip to the leader, that of the quorum, and one fsync") {
  struct Row {
    const char* leader;
    const char* region;
    std::int64_t to_leader;  // in ms
    std::int64_t to_quorum;
  };
  for (const Row row :
       {Row{"n0", "east", 1, 32}, Row{"n0", "west", 32, 32}, Row{"n0", "europe", 40, 32},
        Row{"n1", "europe", 70, 32}, Row{"n2", "europe", 1, 40}, Row{"n2", "west", 70, 40}}) {
    for (const char* const nodes : {"cluster.nodes=3", "cluster.nodes=5"}) {
      INFO(std::string(nodes), ", leader ", std::string(row.leader), ", ", std::string(row.region));
      const Scenario five =
          with_leader(row.leader, fmt::format("put = 1, region = '{}'", row.region));
      const ClientFigures figures = figures_of(with_settings(five, {nodes}).value());
      CHECK(figures.p50.nanoseconds() / 1'000'000 == (2 * (row.to_leader + row.to_quorum)) + 2);
      CHECK(figures.failures == 0);
    }
  }
}

TEST_CASE("clients of etcd's API have the delays of their region too") {
  const auto median = [](const char* region) {
    return figures_of(with_leader("n0", fmt::format("expiring = true, region = '{}'", region))).p50;
  };
  CHECK(median("europe") > median("east") + Duration::milliseconds(20));
}

TEST_CASE("clients share the partitions of their region") {
  const auto outage = [](const std::string& clients, const std::string& fault) {
    return figures_of(with_leader("n0", clients, fault + ", for = '3s'")).longest_outage.length();
  };
  const std::string isolate = "do = 'partition', node = 'europe'";
  const std::string cut = "do = 'cut', from = 'rest', to = 'europe'";
  CHECK(outage("region = 'europe'", isolate) >= Duration::seconds(3));
  CHECK(outage("region = 'europe'", cut) >= Duration::seconds(3));
  CHECK(outage("region = 'europe', expiring = true", isolate) >= Duration::seconds(3));
  CHECK(outage("region = 'west'", isolate) < Duration::seconds(1));
  CHECK(outage("put = 1", isolate) < Duration::seconds(1));
  // The region's network works, although its only node does not.
  CHECK(outage("region = 'europe'", "do = 'unplug', node = 'n2'") < Duration::seconds(1));
}

TEST_CASE("an unplugged machine refuses nothing, even if its process is down") {
  for (const char* const kind : {"put = 0, follower_reads = 1", "expiring = true"}) {
    const auto longest_wait = [&](const char* fault) {
      return figures_of(written::scenario(fmt::format(
                            "clients = [{{{}}}]\n"
                            "step = [{{at = '2s', do = '{}', node = 'follower[0]', as = 'gone'}},\n"
                            "        {{after = '0s', do = 'crash', node = 'gone'}}]",
                            kind, fault)))
          .max;
    };
    CHECK(longest_wait("unplug") == Duration::seconds(2));
    CHECK(longest_wait("note") < Duration::milliseconds(100));
  }
}

TEST_CASE("heal and calm plug a machine in, unless calm leaves it out") {
  const auto follows = [](const char* ending) {
    return written::run(
               fmt::format("step = [{{at = '2s', do = 'unplug', node = 'n1'}}, {{at = '4s', {}}}]\n"
                           "final.that = 'n1.leader == leader'",
                           ending))
        .passed;
  };
  CHECK(follows("do = 'heal'"));
  CHECK(follows("do = 'calm'"));
  CHECK_FALSE(follows("do = 'calm', except = 'n1'"));
}

TEST_CASE("a region's name selects its nodes, in a cluster of any size") {
  const Scenario scenario = in_regions(
      "step = [{at = '2s', do = 'crash', node = 'west'}]\n"
      "clients = [{region = 'east'}]");
  CHECK(parse_scenario(serialize_scenario(scenario), "x").value() == scenario);
  for (const auto& [nodes, faults, links] : {std::tuple(3, 1, 6), {5, 2, 16}, {8, 3, 42}}) {
    const Scenario sized =
        with_settings(scenario, {fmt::format("cluster.nodes={}", nodes)}).value();
    CHECK(world_config_of(sized).links.size() == links);
    CHECK(run_scenario(sized, {.seed = 1}).counts.faults == faults);
  }
}

TEST_CASE("a wrong use of regions is refused with its reason") {
  const std::string two = "cluster.regions = ['east', 'west']\n";
  const std::pair<std::string, const char*> cases[] = {
      {"cluster = {nodes = 1, regions = ['a', 'b']}", "at most 1, so that each has a node"},
      {"cluster.regions = ['a', 'a']", "\"a\" is listed twice"},
      {"cluster.regions = ['leader']", "\"leader\" is a word of the language"},
      {"cluster.regions = ['us east']", "\"us east\": expected a name"},
      {two + "clients = [{region = 'est'}]", "not among the regions in [cluster]; did you mean"},
      {two + "clients = [{region = 'east', delay = '1ms'}]", "cannot be combined with region"},
      {two + "link = [{between = ['east', 'wst']}]", "did you mean 'west'"},
      {two + "link = [{between = ['east']}]", "expected two ends"},
      {two + "link = [{between = ['n0', 'n0']}]", "expected two different ends"},
      {two + "link = [{between = ['east', 'west'], to = 'n0'}]", "cannot be combined"},
      {two + "link = [{between = ['east', 'west']}, {from = 'n1', to = 'n0'}]", "already has"},
      {two + "link = [{delay = '1ms'}]", "expected the key \"between\", or"},
      {two + "step = [{at = '1s', do = 'transfer', to = 'east'}]", "not the region east"},
      {two + "final.that = 'leader == east'", "not the region east"},
      {two + "step = [{at = '1s', do = 'note', node = 'n0', as = 'east'}]", "that no region has"},
  };
  for (const auto& [text, reason] : cases) {
    const Result<Scenario> parsed = written::read(text);
    REQUIRE_MESSAGE(!parsed.ok(), text);
    CHECK_MESSAGE(parsed.error().message.contains(reason), parsed.error().message);
  }
}

}  // namespace
}  // namespace vesper::sim::regions_test
