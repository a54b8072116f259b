// Tests that a scenario which fails one of its own expectations shrinks to a scenario that fails
// for the same cause. A cure is an edit that makes the original pass. The shrinker is not told the
// cure, which must also make the shrunk scenario pass.
#include "sim/shrink/same_failure.h"

#include <doctest/doctest.h>

#include "sim/shrink/edits.h"
#include "sim/shrink/shrink.h"
#include "tests/sim/written_scenario.h"

namespace vesper::sim::same_failure_test {
namespace {

RunResult run_one(const Scenario& scenario) {
  return run_scenario(scenario, {.seed = scenario.seed});
}

std::vector<RunResult> run_here(const std::vector<Scenario>& all,
                                const std::function<bool(const RunResult&)>& go_on) {
  std::vector<RunResult> results;
  for (const Scenario& each : all) {
    if (!go_on(results.emplace_back(run_one(each)))) break;
  }
  return results;
}

std::string words_of(const Scenario& scenario) {
  std::string text;
  for (const Step& step : scenario.steps) text.append(word_of(step.action).name) += ' ';
  return text;
}

struct Case {
  const char* why;
  const char* body;
  std::vector<std::string> cure;
  const char* steps_left;
};

const Case kCases[] = {
    {"the cause is a setting, and a cluster of one would fail too",
     "cluster = {nodes = 3, election_timeout_min = '3s', election_timeout_max = '4s'}\n"
     "step = [\n{when = 'leader exists', do = 'pause', node = 'follower[0]', for = '50ms'},\n"
     "{name = 'x', after = '1s', do = 'crash', node = 'leader'}]\n"
     "expect = [{after = 'x', within = '2s', that = 'leader exists'}]",
     {"cluster.election_timeout_min=300ms", "cluster.election_timeout_max=600ms"},
     "crash "},
    {"without its clients, nothing would commit on any disk",
     "duration = '6s'\ncluster.nodes = 3\nclients = [{rate = '50/s', put = 1.0}]\n"
     "step = [\n{when = 'leader.commit >= 5', do = 'clock', node = 'n0', jump = '1ms'},\n"
     "{name = 'x', after = '1s', do = 'disk', node = 'all', sync = '2s', for = '3s'}]\n"
     "expect = [{after = 'x', within = '1s', that = 'leader.commit >= leader.commit at x + 9'}]",
     {"x.sync=1ms"},
     "disk "},
    {"the restart comes after the violation, and the cure is to make it earlier",
     "cluster.nodes = 3\nstep = [\n{at = '1s', do = 'pause', node = 'n2', for = '10ms'},\n"
     "{at = '2s', do = 'crash', node = 'n0'},\n{name = 'x', at = '8s', do = 'restart', node = "
     "'n0'},\n"
     "{at = '5s', do = 'crash', node = 'n1', for = '1s'}]\n"
     "expect = [{never = 'running == 1'}]",
     {"x.at=3s"},
     "crash restart crash "},
    {"without its put, the get would find nothing on any cluster",
     "cluster.nodes = 3\nstep = [\n{name = 'x', client = 'a', do = 'grant', lease = 'l', ttl = "
     "'2s'},\n"
     "{client = 'a', do = 'put', key = 'other', value = '1'},\n"
     "{client = 'a', do = 'put', key = 'k', value = '1', lease = 'l'},\n"
     "{after = '5s', client = 'b', do = 'get', key = 'k', expect.value = '1'}]",
     {"x.keep_alive=true"},
     "grant put get "},
    {"of many random faults, three at once take the quorum away",
     "duration = '20s'\nstep = [\n{name = 'x', every = '1s', do = 'crash', node = 'random', "
     "for = '4500ms'}]\nexpect = [{always = 'running >= 3'}]",
     {"x.for=1ms"},
     "crash crash crash "},
};

TEST_CASE("what cures the original cures the small scenario") {
  for (const Case& each : kCases) {
    INFO(std::string(each.why));
    const Scenario large = drawn(written::scenario(each.body), 1);
    const RunResult failure = run_one(large);
    REQUIRE(is_own_rule(failure));
    REQUIRE(written::verdict(run_one(with_edits(large, each.cure).value())) == "pass");

    SameFailure same(failure, run_here);
    const Scenario small = shrink_own_rule(large, same).scenario;

    CHECK(words_of(small) == each.steps_left);
    CHECK(small.seed == large.seed);
    CHECK(is_same_violation(run_one(small), failure));
    const Result<Scenario> cured = with_edits(small, each.cure);
    REQUIRE(cured.ok());
    CHECK(written::verdict(run_one(cured.value())) == "pass");
  }
}

TEST_CASE("a failure of every seed keeps all settings that make it certain") {
  const Scenario large = drawn(written::scenario(kCases[0].body), 1);
  SameFailure same(run_one(large), run_here);
  CHECK(shrink_own_rule(large, same).scenario.cluster == large.cluster);
}

TEST_CASE("without any known cure, writes stay, and flaws of the machines go") {
  const Scenario large =
      drawn(written::scenario("clock.n1.drift_ppm = 50\nclients = [{rate = '5/s'}]\nstep = [\n"
                              "{client = 'a', do = 'put', key = 'other', value = '1'},\n"
                              "{client = 'a', do = 'get', key = 'k', expect.value = '1'}]"),
            1);
  SameFailure same(run_one(large), run_here);
  const Scenario small = shrink_own_rule(large, same).scenario;
  CHECK_FALSE(same.has_cure());
  CHECK(words_of(small) == "put get ");
  CHECK(small.clocks.empty());
  CHECK(small.clients.empty());
}

TEST_CASE("a deadlock does not become a failure that more time would cure") {
  const std::string expect = "]\nexpect = [{after = 'x', within = '10ms', that = 'leader exists'}]";
  const std::string crash =
      "cluster.nodes = 3\nstep = [{name = 'x', at = '3s', do = 'crash', node = ";
  const Scenario deadlock = written::scenario(crash + "['leader', 'follower[0]']}" + expect);
  const Scenario slow = written::scenario(crash + "'leader'}" + expect);
  SameFailure same(run_one(deadlock), run_here);
  REQUIRE(same.find({slow}));

  same.learn_controls(deadlock);

  CHECK(same.find({slow, deadlock}).value().index == 1);
}

TEST_CASE("a scenario that the user's cure does not cure has another failure") {
  const Scenario failing = written::scenario("final.that = 'running == 0'");
  SameFailure same(run_one(failing), run_here);
  REQUIRE(same.find({failing}));

  same.require_cure([](const Scenario&) { return false; });

  CHECK_FALSE(same.find({failing}));
}

}  // namespace
}  // namespace vesper::sim::same_failure_test
