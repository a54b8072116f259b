// A broken program fails whatever its leases and timeouts are, and a correct one passes.
#include <doctest/doctest.h>

#include "sim/property/summary.h"
#include "tests/property/cases.h"

namespace vesper::property::verdict_test {
namespace {

void check_has(const std::string& text, const char* part) {
  CHECK_MESSAGE(text.find(part) != std::string::npos, text);
}

std::string verdict_of_counter(const Plan<int>& plan, Time time_to_live, bool is_fenced) {
  return verdict_of([&](Simulation& simulation) {
    int added = 0;
    simulation.always("complete", [&](const State& at) { return at.get("n").number() >= added; });
    simulation.run(plan, [&](Client& client, int) -> Task<> {
      const Lease lease = co_await client.grant(time_to_live);
      client.keep_alive(lease);
      const Lock lock = co_await client.lock("lock", lease);
      const KeyValue counter = co_await client.get("n");
      Txn write = Txn().put("n", std::to_string(counter.number() + 1));
      if (is_fenced) write.if_held(lock);
      if (co_await client.commit(write)) ++added;
      co_await client.revoke(lease);
    });
  });
}

TEST_CASE("random plans break an unfenced lock with any lease") {
  const auto plans = gen::plan(rc::gen::just(0));
  for (const Time lease : {30s, 60s, 600s}) {
    const auto plan = [&](std::uint64_t seed) { return plans(rc::Random(seed), 50).value(); };
    std::uint64_t seed = 0;
    while (seed < 100 && verdict_of_counter(plan(seed), lease, false) == "passes") ++seed;
    check_has(verdict_of_counter(plan(seed), lease, false), "always: ");
    CHECK(verdict_of_counter(plan(seed), lease, true) == "passes");
  }
}

TEST_CASE("a long fault outlasts a timeout, unless the property sets its length") {
  for (const bool is_set : {false, true}) {
    Time paused = 0ms;
    const Body body = [&](Client& client) -> Task<> {
      co_await client.watch("k", 0, 1min);
      const Time began = client.now();
      co_await client.sleep(0ms);
      paused = client.now() - began;
    };
    run_case([&](Simulation& simulation) {
      simulation.given("k", "1");
      if (is_set) simulation.set_long_fault(3s);
      run_once(simulation, body, ClientFault{ClientFault::kPauseBefore, 2, Fault::kLong});
    });
    CHECK(paused == (is_set ? 3s : 128s));
  }
}

TEST_CASE("to wait for the lease of a crashed holder is not to be stuck") {
  const Plan<int> plan{
      .operations = {{0, 0s, 0, ClientFault{ClientFault::kCrashAfter, 2}}, {1, 1s, 0}}};
  CHECK(verdict_of_counter(plan, 3min, true) == "passes");
}

TEST_CASE("a deadlock, and loops that get nowhere, are stuck") {
  const Body deadlock = [](Client& client) -> Task<> {
    for (;;) {
      const Lease lease = co_await client.grant(1h);
      client.keep_alive(lease);
      co_await client.lock("lock", lease);
    }
  };
  const Body leaks_leases = [](Client& client) -> Task<> {
    for (const Time pause = 1s;;) {
      co_await client.grant(10s);
      co_await client.sleep(pause);
    }
  };
  const Body spins = [](Client& client) -> Task<> {
    for (const Time pause = 0ms;;) co_await client.sleep(pause);
  };
  const Body watches_late = [](Client& client) -> Task<> {
    co_await client.get("k");
    co_await client.sleep(2s);
    const Client::Watch watch = client.open_watch("k", 2);
    co_await client.next_changes(watch);
  };
  const std::pair<Body, const char*> rows[] = {
      {deadlock, R"(lock "lock". If this is no deadlock, give it more time with set_timeout())"},
      {leaks_leases, "background()"},
      {spins, "while no time passed; its last call is sleep 0 ms"},
      {watches_late, R"(too late for revision 2, where "k" = "1")"}};
  for (const auto& row : rows) {
    const std::string verdict = verdict_of([&](Simulation& simulation) {
      simulation.set_timeout(5s);
      simulation.eventually("unrelated", [](const State&) { return true; });
      run_plan(simulation, {.operations = {{0, 0s, row.first}, {1, 1s, put_one}}});
    });
    check_has(verdict, "stuck: client 0: ");
    check_has(verdict, row.second);
  }
}

Task<> copy_for_ever(Client& client) {
  for (Revision at = 1;;) {
    const std::vector<KeyValue> changes = co_await client.watch("k", at, 2s);
    for (const KeyValue& each : changes) {
      co_await client.put("copy", each.value);
      at = each.modified;
    }
  }
}

TEST_CASE("an operation that is a controller is judged by eventually") {
  const std::pair<std::string, const char*> rows[] = {
      {"1", "passes"}, {"2", "eventually: "}, {"", "stuck: "}};
  for (const auto& row : rows) {
    const auto property = [&](Simulation& simulation) {
      const auto is_copied = [&](const State& at) { return at.get("copy").value == row.first; };
      if (!row.first.empty()) simulation.eventually("copied", is_copied);
      simulation.set_timeout(5s);
      run_plan(simulation, {.operations = {{0, 0s, copy_for_ever}, {1, 1s, put_one}}});
    };
    check_has(verdict_of(property), row.second);
  }
}

TEST_CASE("a background program starts again after a crash or an error, but not after its end") {
  for (const ClientFault::Kind kind : {ClientFault::kCrashBefore, ClientFault::kLoseRequest}) {
    std::string starts;
    const auto property = [&](Simulation& simulation) {
      simulation.background("copier", [&](Client& client) {
        starts += "copier ";
        return copy_for_ever(client);
      });
      simulation.background("once", [&](Client& client) {
        starts += "once ";
        return client.sleep(1s);
      });
      simulation.eventually("copied", [](const State& at) { return at.get("copy").exists(); });
      run_plan(simulation, {.operations = {{0, 1s, put_one, ClientFault{kind, 2, 3s}}}});
    };
    CHECK(verdict_of(property) == "passes");
    CHECK(starts == "copier once copier ");
  }
}

TEST_CASE("the summary counts uncaught errors, and needs each sometimes to hold in one case") {
  const auto put_with = [](Lease lease) {
    return run_case([lease](Simulation& simulation) {
      simulation.sometimes("put", [](const State& state) { return state.get("a").exists(); });
      const Body put = [lease](Client& client) { return client.put("a", "1", lease); };
      run_plan(simulation, {.operations = {{0, 0s, put_one}, {0, 0s, put}, {0, 0s, put}}});
    });
  };
  Summary summary;
  summary.add(put_with(Lease{7}));
  check_has(summary.details(), " 2 in put, 2 of them Rejected: etcdserver: requested lease not");
  check_has(summary.verdict("p"), R"(FAIL property="p" violation=sometimes)");
  summary.add(put_with(Lease::kNone));
  check_has(summary.details(), R"("put" held in 1 of 2 cases)");
  CHECK(summary.verdict("p") == "PASS property=\"p\" cases=2 operations=6 completed=4 faults=0\n");
}

}  // namespace
}  // namespace vesper::property::verdict_test
