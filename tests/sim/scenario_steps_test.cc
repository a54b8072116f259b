// Steps of named clients, faults with a length, and what a run says when a scenario is wrong.
#include <doctest/doctest.h>

#include "sim/run/runner.h"
#include "sim/scenario/parser.h"
#include "sim/scenario/serializer.h"

namespace vesper::sim::scenario_steps_test {
namespace {

constexpr const char* kFormed = "[cluster]\nnodes = 3\npreformed = true\n";

// `steps` is a list of TOML inline tables. It begins on line 4 of the parsed scenario.
Result<Scenario> parse(const std::string& steps, const std::string& rest = kFormed) {
  return parse_scenario("version = 1\nname = 'a'\nduration = '8s'\nstep = [" + steps + "]\n" + rest,
                        "f");
}

// Runs the scenario. Also checks that saving and parsing it again gives an equal scenario.
RunResult run(const std::string& steps, const std::string& rest = kFormed) {
  const Result<Scenario> parsed = parse(steps, rest);
  REQUIRE_MESSAGE(parsed.ok(), (parsed.ok() ? steps : parsed.error().message));
  CHECK(parse_scenario(serialize_scenario(parsed.value()), "f").value() == parsed.value());
  return run_scenario(parsed.value(), {});
}

std::string verdict(const RunResult& result) {
  return result.passed ? "PASS" : result.violation + ": " + result.detail + "; " + result.found;
}

void check_contains(const std::string& text, const std::string& part) {
  CHECK_MESSAGE(text.find(part) != std::string::npos, text << " lacks " << part);
}

struct Case {
  const char* input;
  const char* message;
};

const std::string kPut = "{client='a', do='put', key='x', value='1', name='first'},\n";

TEST_CASE("an unexpected answer fails the run, with its line and what came instead") {
  const Case cases[] = {
      {"{client='a', do='get', key='x', expect={value='2'}}",
       R"(the step get of a expects { value = "2" }; { value = "1" })"},
      {"{client='a', do='get', key='y', expect={value='2'}}", "; no such key"},
      {"{client='a', do='get', key='', prefix=true, expect={values={}}}", R"({ "x" = "1" })"},
      {"{client='a', do='get', key='x', expect={revision='first + 1'}}", "; { revision = 2 }"},
      {"{client='a', do='get', key='x', expect={error='denied'}}", "; success"},
      {"{client='a', do='delete', key='a', end='z', expect={count=0}}", "; { count = 1 }"},
      {"{client='a', do='compact', revision=9}", "expects success; { error = "},
      {"{client='a', do='txn', if=[{key='x', value='2'}], expect={succeeded=true}}",
       "; { succeeded = false }"},
      {"{client='a', do='grant', lease='l', ttl='5s'}, {client='a', do='keep-alive', lease='l', "
       "expect={alive=false}}",
       "; { alive = true }"},
      {"{client='a', do='watch', key='x', revision=1, expect={events=[]}}", R"(["PUT x 1"])"},
      {"{client='a', do='watch', key='x', expect={events=['DELETE x'], may_fail=true}}",
       "; { events = [] } before the end of the run"},
      {"{client='a', do='watch', key='x', expect={events=['DELETE x']}}, {client='a', do='cancel'}",
       "before the client gave up"},
      {"{client='a', do='lock', lock='m'}, {client='b', do='lock', lock='m'}",
       "lock of b expects success; no answer before the end of the run"},
  };
  for (const Case& each : cases) {
    const RunResult result = run(kPut + each.input);

    check_contains(verdict(result), each.message);
    CHECK(result.violation == "answer");
    CHECK(result.line == 5);
  }
}

TEST_CASE("a lease lives while it is kept alive, and conditions see it and its key") {
  CHECK(verdict(run(R"(
    {client='a', do='grant', lease='l', ttl='2s', keep_alive=true},
    {client='a', do='put', key='k/1', value='7', lease='l'},
    {after='3s', client='a', do='txn', if=[{key='k/1', lease='l'}, {key='k/1', created=2}
     ], expect={succeeded=true}},
    {when='lease(l) exists and leader.leases == 1 and n0.revision == 2', do='note'},
    {when='value(k/1) + version(k/1) == 8 and created(k/1) == modified(k/1)', do='note'},
    {client='b', do='get', key='k/1'},
    {client='b', do='let-expire', lease='l'},
    {when='not key(k/1) exists', client='a', do='time-to-live', lease='l', expect={alive=false}},
    {client='a', do='revoke', lease='l', expect={error='lease not found'}},
    {client='a', do='revoke', lease='l', expect={may_fail=true}},
    {client='a', do='compact', revision=3},
    {when='leader.compacted == 3 and leader.leases == 0', do='note'})")) == "PASS");
}

TEST_CASE("a condition sees a negative value, and refuses one that is not a number") {
  const std::string rule = "[[expect]]\nnever = 'value(x) < 0'";

  CHECK(run(kPut, rule).passed);
  check_contains(verdict(run("{client='a', do='put', key='x', value='-5'}", rule)),
                 "value(x) is -5");
  check_contains(verdict(run("{client='a', do='put', key='x', value='a'}", rule)),
                 "not a whole number");
}

TEST_CASE("a client that waits for a lock again does not pass the fence") {
  CHECK(verdict(run(R"(
    {client='a', do='grant', lease='l', ttl='60s'},
    {client='a', do='lock', lock='m', lease='l'},
    {client='b', do='lock', lock='m', wait=false},
    {client='a', do='unlock', lock='m'},
    {client='b', do='await'},
    {client='a', do='lock', lock='m', lease='l', wait=false},
    {after='1s', client='a', do='txn', if=[{holds='m'}], expect={succeeded=false}},
    {client='a', do='cancel'},
    {client='c', do='lock', lock='m', optional=true})")) == "PASS");
}

TEST_CASE("a client has the rights of the user that it logs in as") {
  CHECK(verdict(run(R"(
    {client='r', do='add-user', user='root', password='p'},
    {client='r', do='grant-role', user='root', role='root'},
    {client='r', do='add-user', user='u', password='p'},
    {client='r', do='add-role', role='o'},
    {client='r', do='permit', role='o', key='x', rights='read'},
    {client='r', do='grant-role', user='u', role='o'},
    {client='r', do='auth', enabled=true},
    {client='r', do='set-password', user='u', password='q'},
    {client='a', do='login', user='u', password='p', expect={error='authentication failed'}},
    {client='a', do='login', user='u', password='q'},
    {client='a', do='put', key='x', value='1', expect={error='permission denied'}},
    {client='a', do='watch', key='y', expect={error='permission denied'}},
    {client='a', do='watch', key='x', expect={events=['PUT x 2'], error='permission denied'}},
    {client='r', do='put', key='x', value='2'},
    {after='1s', client='r', do='revoke-role', user='u', role='o'},
    {client='a', do='await'},
    {client='r', do='delete-role', role='o'},
    {client='r', do='delete-user', user='u'},
    {client='a', do='get', key='x', expect={error='authentication failed'}})")) == "PASS");
}

TEST_CASE("a wrong step of a client is refused, with the reason") {
  const Case cases[] = {
      {"{at='1s', do='delete', key='x'}", R"(delete needs the key "client")"},
      {"{at='1s', do='get', node='n0', key='y', expect={count=0}}", R"(needs the key "client")"},
      {"{at='1s', do='get', node='n0', key='x'}", R"(each get of it needs the key "client")"},
      {"{at='1s', do='crsh'}", "; did you mean 'crash'?"},
      {"{client='a', do='wacth'}", "; did you mean 'watch'?"},
      {"{client='a', do='heal'}", "heal does not take the key \"client\""},
      {"{client='a b', do='get', key='x'}", "client: expected a name"},
      {"{client='a', do='delete-user', user=''}", "user: expected a name"},
      {"{client='A', do='get', key='x'}", R"(an earlier step spells it "a")"},
      {"{client='b', do='pause'}", "b makes no call in an earlier step"},
      {"{client='a', do='put', key='x', value='1', expect={count=1}}", R"(put has no "count")"},
      {"{client='a', do='get', key='x', expect='1'}", "expected a table such as"},
      {"{client='a', do='get', key='x', for='1s'}", R"(unknown key "for")"},
      {"{client='a', do='revoke', lease='l'}", R"(no earlier step grants the lease "l")"},
      {"{client='a', do='unlock', lock='m'}", R"(a has no earlier lock or campaign for "m")"},
      {"{client='a', do='compact', revision='second'}", R"(has the name "second")"},
      {"{client='a', do='grant', lease='l', ttl='1500ms'}", "expected whole seconds"},
      {"{client='a', do='txn', if=[{key='x'}]}", "[[step]].if: expected exactly one of the keys"},
      {"{client='a', do='txn', then=[{do='lock'}]}", "expected one of put, get, delete"},
      {"{client='a', do='watch', key='x', expect={events=['x']}}", "PUT KEY VALUE"},
      {"{client='a', do='delete', key='k', prefix=true}", R"([[clients]] use "k0")"},
      {"{when='lease(l) exists', do='note'}", "no earlier step grants"},
      {"{when='key(x) == 1', do='note'}", R"(expected "exists")"},
      {"{when='leases == 3', do='note'}", "leader.leases or n0.leases. The counters are leaders"},
  };
  for (const Case& each : cases) {
    const Result<Scenario> parsed = parse(kPut + each.input, "[[clients]]");

    REQUIRE_MESSAGE(!parsed.ok(), each.input);
    check_contains(parsed.error().message, "f:5:");
    check_contains(parsed.error().message, each.message);
  }
}

TEST_CASE("a fault with a length gives the same run as the fault and its end") {
  const std::pair<std::string, std::string> faults[] = {
      {"do='crash', node='n0'", "do='restart', node='n0'"},
      {"do='pause', node='leader', as='old'", "do='resume', node='old'"},
      {"do='slow', node='n0', delay='9ms'", "do='slow', node='n0', delay='0s'"},
      {"do='cut', from='n0', to='n1', both=true", "do='mend', from='n0', to='n1', both=true"},
      {"do='clog', from='n0', to='n1'", "do='unclog', from='n0', to='n1'"},
      {"do='link', from='n0', to='n1', drop=0.5", "do='link', from='n0', to='n1', drop=0.0"},
      {"do='network', drop=0.5", "do='network', drop=0.0"},
      {"do='disk', node='n0', sync='9ms'", "do='calm'"},
      {"do='clock', node='n0', stands_still=true", "do='calm'"},
      {"do='disk-full', node='n0'", "do='disk-room', node='n0'"},
      {"do='disk-stall', node='n0'", "do='disk-mend', node='n0'"},
  };
  for (const auto& each : faults) {
    CAPTURE(each.first);
    CHECK(run("{at='2s', for='1s', " + each.first + "}").hash ==
          run("{at='2s', " + each.first + "}, {after='1s', " + each.second + "}").hash);
  }
}

TEST_CASE("the end of a fault ends no other, and not a later one of its kind") {
  const std::string apart = "do='partition', groups=[['n0'], ['n1'], ['n2']]";
  const std::string first = "{at='1s', for='2s', " + apart + "},";

  CHECK(run(first).stuck.empty());
  CHECK(!run(first + "{at='2s', " + apart + "}").stuck.empty());
  CHECK(!run(first + "{at='2s', do='cut', from='all', to='rest'}").stuck.empty());
}

TEST_CASE("a step can wait for the frames of forwarded calls") {
  CHECK(verdict(run(R"(
    {at='2s', client='a', node='follower[0]', do='get', key='x'},
    {client='a', do='grant', lease='l', ttl='3s', keep_alive=true, wait=false},
    {on_message={type='Forward'}, do='duplicate'},
    {on_message={type='LeaseRequest'}, do='drop'},
    {on_message={type='LeaseReply', from='leader'}, do='note'})")) == "PASS");
}

TEST_CASE("a step that never ran says what it was waiting for") {
  const Case cases[] = {
      {"{when='n0.keys > 5', do='heal'}", R"("n0.keys > 5", and at the end n0.keys is 1)"},
      {"{at='2s', do='crash', node='follower[2]'}", R"(no node is "follower[2]")"},
      {"{on_message={type='TimeoutNow'}, do='drop'}", "message number 1, and there were 0"},
      {"{when='n0.keys > 5', do='heal', optional=true}, {after='0s', do='heal'}",
       "optional step in line 5"},
      {"{client='a', do='pause'}, {client='a', do='get', key='x'}", "a is paused"},
  };
  for (const Case& each : cases) {
    const RunResult result = run(kPut + each.input);

    check_contains(verdict(result), each.message);
    CHECK(result.line == 5);
  }
}

TEST_CASE("a key without an effect gets a warning") {
  const Case cases[] = {
      {"[[clients]]\ncalls = true\nwatchers = true\nkeepers = true", R"("calls" has no effect)"},
      {"[[clients]]\nkeepers = true", "no lease can exist"},
      {"[[clients]]\nsessions = true\ncalls = true", R"("sessions" has no effect)"},
      {"[cluster]\nlease_drift_ppm = 5", "without lease_reads"},
      {"[network]\nreplay_age = '1s'", "without replay"},
      {"[disk.n1]\nspike = '1s'", "without spikes"},
      {"[service]\nthink_time = '1s'", "without random clients"},
  };
  for (const Case& each : cases) {
    const std::string warning = parse("", each.input).value().warnings.value.at(0);

    check_contains(warning, "f:6:");
    check_contains(warning, each.message);
  }
}

TEST_CASE("a cluster that lacks a founder is reported as not formed") {
  const std::string said = verdict(run("{at='0s', do='crash', node='n4'}", ""));

  check_contains(said, "the cluster has not bootstrapped");
  check_contains(said, "n4: it has been down");
  check_contains(said, "preformed = true");
}

TEST_CASE("a leader whose followers do not hear each other is not stuck") {
  const RunResult result = run("{at='3s', do='cut', from='followers', to='followers'}", "");

  CHECK(result.passed);
  CHECK(result.stuck.empty());
}

TEST_CASE("a missing final value names the put that failed") {
  const RunResult result = run("{at='3s', do='put', node='follower[0]', key='k', value='v'}",
                               "[final]\nvalue = { k = 'v' }");

  check_contains(verdict(result), "the put in line 4 failed with the answer \"redirect to n");
}

TEST_CASE("a transfer is not done if another node than its target wins") {
  const RunResult result = run(R"(
    {at='10ms', do='timeout', node='n0'},
    {at='1s', do='cut', from='n0', to='rest'},
    {after='0s', do='transfer', to='n1'},
    {after='20ms', do='timeout', node='n1'},
    {after='20ms', do='timeout', node='n2'},
    {when='leader == n2', do='heal'})");

  CHECK(result.counts.missed_transfers == 1);
  CHECK(result.marks[Mark("transfer done")] == 0);
  CHECK(run("{at='3s', do='transfer'}").marks[Mark("transfer done")] == 1);
}

}  // namespace
}  // namespace vesper::sim::scenario_steps_test
