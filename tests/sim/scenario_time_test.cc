// A run lasts until every step, answer and expectation has had all of its time.
#include <doctest/doctest.h>

#include "tests/sim/written_scenario.h"

namespace vesper::sim::scenario_time_test {
namespace {

using written::run;
using written::verdict;

Instant at_ms(std::int64_t count) {
  return Instant() + Duration::milliseconds(count);
}

const std::string kLateCrash =
    "step = [{name = 'c', at = '9.9s', do = 'crash', node = 'leader'}]\n";

TEST_CASE("what only needs more time than the duration passes") {
  const std::string cases[] = {
      kLateCrash +
          "expect = [{after = 'c', within = '3 election timeouts', that = 'leader exists'}]",
      kLateCrash + "expect = [{after = 'c', eventually = 'leader exists'}]",
      "step = [{at = '30s', do = 'crash', node = 'n0'}]",
      "step = [{at = '9.9s', do = 'crash', node = 'leader'}, {when = 'leaders > 0', do = 'note'}]",
      ("step = [{name = 'c', at = '5s', do = 'crash', node = 'n0', for = '30s'}]\n"
       "expect = [{after = 'c', eventually = 'n0.up == 1'}]"),
      ("step = [{at = '9.9999s', client = 'a', do = 'put', key = 'k', value = '1'},"
       "{client = 'a', do = 'get', key = 'k', expect.value = '1'}]"),
      ("step = [{client = 'a', do = 'grant', lease = 'l', ttl = '25s'},"
       "{client = 'a', do = 'lock', lock = 'x', lease = 'l'},"
       "{client = 'b', do = 'lock', lock = 'x', timeout = '40s'}]"),
  };
  for (const std::string& each : cases) {
    CAPTURE(each);
    CHECK(verdict(run(each)) == "pass");
  }
}

TEST_CASE("a deadline after the duration fails exactly at that deadline") {
  const RunResult result =
      run(kLateCrash + "expect = [{after = 'c', within = '25s', that = 'running == 5'}]");
  CHECK(result.violation == "expectation");
  CHECK(result.at == at_ms(34'900));
}

TEST_CASE("what has no deadline gets ten election timeouts after the last step") {
  const RunResult result =
      run(kLateCrash + "expect = [{after = 'c', eventually = 'running == 5'}]");
  CHECK(result.violation == "expectation");
  CHECK(result.at == at_ms(15'900));
}

TEST_CASE("nothing waits for the end of a fault that is meant to last") {
  const RunResult result =
      run("step = [{name = 'c', at = '5s', do = 'crash', node = 'n0', for = '24h'}]\n"
          "expect = [{after = 'c', eventually = 'n0.up == 1'}]");
  CHECK(result.violation == "expectation");
  CHECK(result.at == at_ms(11'000));
}

TEST_CASE("the run ends soon after the last missing thing has happened") {
  const RunResult result =
      run(kLateCrash + "expect = [{after = 'c', within = '1h', that = 'leader exists'}]");
  CHECK(verdict(result) == "pass");
  CHECK(result.at < at_ms(20'000));
}

TEST_CASE("an always after a late step is checked for longer than an instant") {
  const RunResult result =
      run("step = [{name = 'c', at = '30s', do = 'crash', node = 'leader'}]\n"
          "expect = [{after = 'c', never = 'leader exists'}]");
  CHECK(result.violation == "expectation");
  CHECK(result.at > at_ms(30'000));
}

TEST_CASE("an optional step with a time after the duration does not happen in the extra time") {
  const RunResult result =
      run("step = [{name = 'c', at = '9.9s', do = 'crash', node = 'leader'},"
          "{at = '10.1s', do = 'crash', node = 'all', optional = true}]\n"
          "expect = [{after = 'c', within = '5s', that = 'leader exists'}]");
  CHECK(verdict(result) == "pass");
}

}  // namespace
}  // namespace vesper::sim::scenario_time_test
