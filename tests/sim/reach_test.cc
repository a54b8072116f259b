// Tests that equivalent faults get the same liveness verdict, however the scenario expresses them.
// A fault may excuse a lack of progress only if it can really prevent progress.
#include "sim/check/liveness/reach.h"

#include <doctest/doctest.h>
#include <fmt/format.h>

#include <string>
#include <vector>

#include "sim/scenario/random/hunt.h"
#include "sim/scenario/serializer.h"
#include "sim/shrink/shrink_parts.h"
#include "tests/sim/three_nodes.h"

namespace vesper::sim::reach_test {
namespace {

const std::string kQuiet =
    "duration = '4s'\n[cluster]\nnodes = 3\npreformed = true\n[[clients]]\nrate = '6/s'\n";
// Stops all clocks, so that no node ever campaigns. This imitates a bug that stalls the cluster.
const std::string kStall = step_at("0s", "do = 'clock'\nnode = 'all'\nstands_still = true");

constexpr const char* kDeadly[] = {"drop = 1.0", "corrupt = 1.0", "delay = '1000s'",
                                   "burst = {drop = 1.0, mean_good = '1ms', mean_bad = '3600s'}"};

bool has(const std::string& text, const char* part) {
  return text.find(part) != std::string::npos;
}

std::string verdict_of(const std::string& faults) {
  const RunResult result = run_text(kQuiet + faults);
  if (!result.passed) return result.violation;
  return result.stuck.empty() ? "works" : "stuck";
}

std::string endless_rule(const std::string& match, const std::string& action) {
  return step_at("0s", "do = 'note'") +
         fmt::format("[[step]]\non_message = {{{}count = 1000000}}\noptional = true\n{}\n", match,
                     action);
}

// Returns all ways in which a scenario can keep the messages of `nodes` from arriving. `match`
// selects the same senders in the syntax of on_message.
std::vector<std::string> ways_to_silence(const std::string& nodes, const std::string& match) {
  const std::string ends = "from = " + nodes + "\nto = ['n0', 'n1', 'n2']\n";
  std::vector<std::string> ways{"[[link]]\n" + ends + "lose = ['1..']\n"};
  for (const char* action : {"do = 'cut'", "do = 'cut'\nboth = true", "do = 'clog'",
                             "do = 'cut'\nfor = '100s'", "do = 'link'\ndrop = 1.0\nfor = '100s'"})
    ways.push_back(step_at("0s", ends + action));
  for (const char* setting : kDeadly) {
    ways.push_back(fmt::format("[[link]]\n{}{}\n", ends, setting));
    ways.push_back(step_at("0s", fmt::format("do = 'link'\n{}{}", ends, setting)));
  }
  for (const char* action : {"do = 'drop'", "do = 'hold'", "do = 'delay'\ndelay = '1000s'"})
    ways.push_back(endless_rule(match, action));
  return ways;
}

Scenario parsed(const std::string& text) {
  const auto scenario = parse_scenario("version = 1\nname = 'x'\n" + text, "x");
  REQUIRE(scenario.ok());
  return scenario.value();
}

TEST_CASE("a silenced minority is excused in any words, and the majority is not") {
  std::vector<std::string> ways = ways_to_silence("'n0'", "from = 'n0', ");
  ways.push_back(step_at("0s", "do = 'partition'\ngroups = [['n0'], ['rest']]"));
  ways.emplace_back("[disk.n0]\nsync = '60s'\n");
  for (const std::string& way : ways) {
    CAPTURE(way);
    CHECK(verdict_of(way) == "works");
    CHECK(verdict_of(way + kStall) == "progress");
  }
}

TEST_CASE("a silenced cluster is stuck in any words") {
  std::vector<std::string> ways = ways_to_silence("['n0', 'n1', 'n2']", "");
  ways.push_back(step_at("0s", "do = 'partition'\ngroups = [['n0'], ['n1'], ['n2']]"));
  ways.push_back(endless_rule("type = 'AppendRequest', ", "do = 'drop'"));
  ways.emplace_back("[disk]\nsync = '60s'\n");
  for (const char* setting : kDeadly) {
    ways.push_back(fmt::format("[network]\n{}\n", setting));
    ways.push_back(step_at("0s", fmt::format("do = 'network'\n{}", setting)));
  }
  for (const std::string& way : ways) {
    CAPTURE(way);
    CHECK(verdict_of(way) == "stuck");
  }
}

TEST_CASE("heavy loss excuses a stall, light loss does not, and both are named") {
  const RunResult heavy = run_text(kQuiet + "[network]\ndrop = 0.95\n");
  CHECK(heavy.passed);
  CHECK(has(heavy.stuck, "the link from n0 to n1 loses 95% of its messages"));
  const RunResult light = run_text(kQuiet + "[network]\ndrop = 0.125\n" + kStall);
  CHECK(light.violation == "progress");
  CHECK(has(light.detail, "the link from n0 to n1 loses 12.5% of its messages"));
  CHECK_FALSE(has(heavy.stuck + light.detail, "connected"));
}

TEST_CASE("the links and machines that a hunt begins with excuse nothing") {
  for (std::uint64_t seed = 1; seed <= 500; ++seed) {
    CAPTURE(seed);
    World world(world_config_of(drawn(hunt_scenario(seed), seed)), {});
    world.start();
    CHECK(worst_reach(world) >= Reach::kFair);
  }
}

TEST_CASE("a step that leaves every link as it is has no effect") {
  const std::string lossy = "do = 'link'\nfrom = 'all'\nto = 'all'\ndrop = 0.1";
  const std::string cut = "do = 'cut'\nfrom = 'n0'\nto = 'n1'";
  const std::pair<std::string, std::string> pairs[] = {
      {"do = 'partition'\ngroups = [['n0'], ['rest']]",
       "do = 'partition'\ngroups = [['n1', 'n2'], ['n0']]"},
      {lossy, lossy},
      {lossy, "do = 'network'\ndrop = 0.1"},
      {lossy, "do = 'heal'"},
      {cut, cut},
      {cut, "do = 'mend'\nfrom = 'n1'\nto = 'n0'"},
      {cut, "do = 'unclog'\nfrom = 'n0'\nto = 'n1'"},
      {cut, "do = 'network'\nreplay_age = '1s'"}};
  for (const auto& each : pairs) {
    CAPTURE(each.second);
    CHECK(
        run_text(kQuiet + step_at("1s", each.first) + step_at("2s", each.second)).remarks.size() ==
        1);
  }
}

TEST_CASE("lists name the ends of links") {
  const std::string cut = step_at("1s", "do = 'cut'\nfrom = ['n0', 'n1']\nto = 'rest'");
  CHECK(run_text(kQuiet + cut).counts.faults == 2);
  const Scenario scenario =
      parsed("[[link]]\nfrom = ['n0', 'n1']\nto = ['n1', 'n2']\ndrop = 0.5\n" + cut);
  CHECK(world_config_of(scenario).links.size() == 3);
  CHECK(parse_scenario(serialize_scenario(scenario), "x").value() == scenario);
  const auto shorter = with_fewer_ends(scenario.steps);
  REQUIRE(shorter.size() == 2);
  CHECK(shorter[0] == parsed(step_at("1s", "do = 'cut'\nfrom = 'n1'\nto = 'rest'")).steps);
  for (const char* table : {"[[link]]", "[[step]]\nat = '1s'\ndo = 'cut'"}) {
    for (const char* wrong : {"[]", "['n1', 'n9']", "['n1', 2]"}) {
      const auto refused = parse_scenario(
          fmt::format("version = 1\nname = 'x'\n{}\nfrom = 'n0'\nto = {}", table, wrong), "x");
      REQUIRE_FALSE(refused.ok());
      CHECK(has(refused.error().message, "to: expected "));
    }
  }
}

}  // namespace
}  // namespace vesper::sim::reach_test
