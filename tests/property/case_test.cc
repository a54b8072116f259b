// Single cases: what each fault does to a program, and how each kind of failure is reported.
#include <doctest/doctest.h>

#include "sim/picture/operation_log.h"
#include "tests/property/cases.h"

namespace vesper::property::case_test {
namespace {

TEST_CASE("a condition reads a log that grows, is compacted, and is empty while its node is down") {
  std::string seen;
  const auto see = [&](const char* what) {
    if (seen.find(what) == std::string::npos) seen += what;
  };
  const auto property = [&](Simulation& simulation) {
    simulation.always("the log fits its node", [&](const State& state) {
      const Node node = state.nodes()[0];
      const State::Log log = state.log(0);
      if (!node.is_up) see("down ");
      if (log.commit < log.last()) see("uncommitted ");
      if (log.first > 1) see("compacted ");
      if (node.term > 1 && log.term_at(log.commit) == node.term) see("reelected ");
      if (!node.is_up) return log.last() == 0 && log.commit == 0;
      return log.term_at(log.first - 1) == 0 && log.term_at(log.first) > 0 &&
             log.term_at(log.last()) <= node.term && log.commit <= log.last() &&
             std::cmp_greater_equal(log.commit + 1, node.revision);
    });
    Plan<Body> plan{.cluster = {.nodes = 1, .snapshot_entries = 4}, .faults = {{.at = 5s}}};
    plan.operations.assign(20, {.what = put_one});
    simulation.eventually("the new leader commits", [](const State& state) {
      return state.log(0).term_at(state.log(0).commit) > 1;
    });
    run_plan(simulation, plan);
  };
  CHECK(verdict_of(property) == "passes");
  CHECK(seen == "uncommitted compacted down reelected ");
  CHECK(verdict_of([](Simulation& simulation) {
          simulation.always("no node", [](const State& state) { return state.log(3).commit > 0; });
          run_once(simulation, put_one);
        }).starts_with("exception: the node of State::log "));
}

TEST_CASE("a fault of a client decides what the program sees, and whether its write happens") {
  struct {
    ClientFault::Kind kind;
    std::string events;
  } const rows[] = {
      {ClientFault::kPauseBefore, "later written returned "},
      {ClientFault::kPauseAfter, "written later returned "},
      {ClientFault::kCrashBefore, "later "},
      {ClientFault::kCrashAfter, "written later "},
      {ClientFault::kLoseRequest, "unknown later "},
      {ClientFault::kDelayRequest, "unknown later written "},
      {ClientFault::kLoseAnswer, "written unknown later "},
      {ClientFault::kTimeout, "later unknown "},
      {ClientFault::kTimeoutAfter, "written later unknown "},
      {ClientFault::kOutage, "unknown later "},
  };
  for (const auto& row : rows) {
    std::string events;
    const auto add = [&](const char* event) {
      if (events.find(event) == std::string::npos) events += event;
    };
    const auto body = [&](Client& client) -> Task<> {
      try {
        co_await put_one(client);
        add("returned ");
      } catch (const Unknown&) {
        add("unknown ");
      }
    };
    const auto property = [&](Simulation& simulation) {
      simulation.always("observe", [&](const State& state) {
        if (state.get("k").exists()) add("written ");
        if (state.now() > 4s) add("later ");
        return true;
      });
      simulation.eventually("wait", [](const State& state) { return state.now() > 4s; });
      run_once(simulation, body, ClientFault{row.kind, 1, 5s});
    };
    CHECK(verdict_of(property) == "passes");
    CHECK(events == row.events);
  }
}

TEST_CASE("a fault of the leader brings another term, and ends by itself") {
  for (const Fault::Kind kind : {Fault::kCrash, Fault::kStop, Fault::kPause, Fault::kIsolate}) {
    const auto property = [kind](Simulation& simulation) {
      std::uint64_t first = 0;
      simulation.always("observe", [&](const State& state) {
        if (first == 0) first = state.nodes().front().term;
        return true;
      });
      simulation.eventually("all have a later term", [&](const State& state) {
        return std::ranges::all_of(state.nodes(), [&](auto& node) { return node.term > first; });
      });
      simulation.run(Plan<int>{.faults = {{.kind = kind, .at = 1s, .length = 5s}}},
                     [](Client& client, int) { return put_one(client); });
    };
    CHECK(verdict_of(property) == "passes");
  }
}

TEST_CASE("a lease is renewed until its operation ends") {
  const auto property = [](Simulation& simulation) {
    simulation.eventually("gone", [](const State& state) { return state.list("").empty(); });
    run_once(simulation, [](Client& client) -> Task<> {
      const Lease lease = co_await client.grant(2s);
      client.keep_alive(lease);
      co_await client.put("k", "1", lease);
      const std::vector<KeyValue> changes = co_await client.watch("", client.revision(), 10s);
      RC_ASSERT(changes.empty());
      const KeyValue found = co_await client.get("k");
      RC_ASSERT(found.lease == lease);
    });
  };
  const CaseReport report = run_case(property);
  CHECK(report.result.detail == "");
  CHECK(report.history.completed == 1);
}

TEST_CASE("always sees each revision, even if several commit at once") {
  std::set<Revision> seen;
  run_case([&](Simulation& simulation) {
    Plan<int> plan{.cluster = {.latency = 20ms}};
    for (int client = 0; client < 20; ++client) plan.operations.push_back({client, 1s, 0});
    simulation.always("observe", [&](const State& state) {
      seen.insert(state.get("k").modified);
      return true;
    });
    simulation.run(plan, [](Client& client, int) { return put_one(client); });
  });
  CHECK(seen.size() == 21);
}

TEST_CASE("a failed condition names what it has read, and the calls with those keys") {
  const auto is_zero = [](const State& state) { return state.get("k").value == "0"; };
  sim::OperationLog log(0);
  const auto property = [&](Simulation& simulation) {
    simulation.given("k", "0");
    simulation.always("zero", is_zero);
    run_once(simulation, [](Client& client) -> Task<> {
      co_await client.get("other");
      co_await put_one(client);
    });
  };
  const CaseReport report = run_case(property, {&log});
  CHECK(report.result.detail == R"("zero" is false at revision 3, where "k" = "1")");
  CHECK(log.witnesses(report.result.evidence).size() == 1);

  const auto only_at_first = [&](Simulation& simulation) {
    simulation.given("k", "0");
    simulation.eventually("zero", is_zero);
    simulation.set_timeout(2s);
    run_once(simulation, put_one);
  };
  CHECK(verdict_of(only_at_first) ==
        R"(eventually: "zero" is still false after 2000 ms, at revision 3, where "k" = "1")");
}

TEST_CASE("the first witness is the call that made the failing revision, even if it arrived late") {
  const auto body = [](Client& client) -> Task<> {
    try {
      co_await client.put("k", "late");
    } catch (const Unknown&) {
      // The request is still on its way.
    }
    co_await client.put("k", "repair");
    co_await client.get("k");
    co_await client.sleep(3s);
  };
  const auto property = [&](Simulation& simulation) {
    simulation.always("not late",
                      [](const State& state) { return state.get("k").value != "late"; });
    run_once(simulation, body, ClientFault{ClientFault::kDelayRequest, 1, 2s});
  };
  sim::OperationLog log(0);
  const auto witnesses = log.witnesses(run_case(property, {&log}).result.evidence);

  REQUIRE(witnesses.size() == 3);
  CHECK(witnesses[0].operation->client == "client 0");
  CHECK(witnesses[0].operation->asked.text.find("late") != std::string::npos);
  CHECK(witnesses[0].role == "makes revision 3, at which the condition is false");
  CHECK(witnesses[1].role == R"(reads "k", answered at revision 2)");
  CHECK(witnesses[2].role == R"(asks to change "k", answered at revision 2)");
}

TEST_CASE("a condition sees each change of a variable, but is not asked after each heartbeat") {
  int value = 0;
  std::set<int> seen;
  int checks = 0;
  int checks_of_time = 0;
  const auto property = [&](Simulation& simulation) {
    simulation.always("variable", [&](const State&) { return seen.insert(value), ++checks > 0; });
    simulation.always("time",
                      [&](const State& state) { return ++checks_of_time, state.now() > 0s; });
    run_once(simulation, [&](Client& client) -> Task<> {
      for (; value < 5; ++value) co_await client.sleep(1ms);
      co_await client.sleep(10s);
    });
  };
  CHECK(verdict_of(property) == "passes");
  CHECK(seen.size() == 6);
  CHECK(checks * 5 < checks_of_time);
}

TEST_CASE("a correct program passes when heartbeats become rare, and frequent again") {
  const Body body = [](Client& client) -> Task<> {
    co_await client.sleep(17s);
    const Lease lease = co_await client.grant(10s);
    client.keep_alive(lease);
    for (int i = 0; i < 30; ++i) co_await put_one(client);
  };
  for (std::uint32_t seed = 1; seed <= 150; ++seed) {
    CAPTURE(seed);
    const Plan<Body> plan{.cluster = {.nodes = 3, .latency = 5ms, .loss_percent = 10, .seed = seed},
                          .operations = {{.what = body}}};
    CHECK(verdict_of([&](Simulation& simulation) { run_plan(simulation, plan); }) == "passes");
  }
}

TEST_CASE("a program that hangs, throws or makes an invalid call fails its case") {
  const std::pair<Body, std::string> rows[] = {
      {[](Client& client) { return client.sleep(1h); }, "stuck: client 0: "},
      {[](Client& client) { return client.put("", "v"); }, "key is not provided"},
      {[](Client& client) { return client.sleep(-1s); }, "is -1000, but must be from 0"},
      {[](Client& client) -> Task<> { co_await client.commit(Txn().put("k", "").put("k", "")); },
       "duplicate key"},
      {[](Client& client) -> Task<> { (co_await client.get("text")).number(); },
       R"(exception: client 0: "text" = "1x" is not a number)"},
      {[](Client&) -> Task<> { RC_FAIL("wrong"); }, "assertion: client 0: "},
  };
  for (const auto& row : rows) {
    const std::string verdict = verdict_of([&](Simulation& simulation) {
      simulation.given("text", "1x");
      run_once(simulation, row.first);
    });
    CHECK_MESSAGE(verdict.find(row.second) != std::string::npos, verdict);
  }
}

TEST_CASE("a property that would check nothing fails") {
  CHECK(verdict_of([](Simulation&) {}).starts_with("exception: the property does not call run()"));
  const auto too_late = [](Simulation& simulation) {
    run_once(simulation, put_one);
    simulation.always("never checked", [](const State&) { return false; });
  };
  CHECK(verdict_of(too_late).starts_with("exception: always() comes after run()"));

  const auto plans = gen::plan(rc::gen::just(0), {.operations_max = 1, .faults_max = 0});
  const auto never_succeeds = [](Simulation& simulation, const Plan<int>& plan) {
    simulation.run(plan, [](Client& client, int) { return client.put("k", "v", Lease{7}); });
  };
  CHECK_FALSE(check("every call fails", plans, never_succeeds));
  const auto discards = [](Simulation&, const Plan<int>&) { RC_DISCARD("no"); };
  CHECK_FALSE(check("every case is discarded", plans, discards));
}

TEST_CASE("an invalid plan is refused") {
  const auto property = [](Simulation& simulation) {
    simulation.run(Plan<int>{.cluster = {.nodes = 0}},
                   [](Client& client, int) { return put_one(client); });
  };
  CHECK(verdict_of(property) == "exception: Cluster::nodes is 0, but must be from 1 to 9");
}

}  // namespace
}  // namespace vesper::property::case_test
