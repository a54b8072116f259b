// Tests the systematic search of property tests (PairSearch) without the random cases that normally
// precede it. Also tests the fault model, which limits the kinds and lengths of faults.
#include <doctest/doctest.h>

#include <set>

#include "sim/property/pair_search.h"

namespace vesper::property::pairs_test {
namespace {

using Property = std::function<void(Simulation&, const Plan<int>&)>;

PlanLimits limits_of(const rc::Gen<Plan<int>>& plans) {
  PlanLimits drawn;
  PlanLimits edited;
  const LimitsScope scope(drawn);
  for (std::uint64_t seed = 0; seed < 100; ++seed) edited.add(plans(rc::Random(seed), 100).value());
  return drawn.within(edited);
}

struct Outcome {
  std::optional<Plan<int>> failed;
  std::vector<Plan<int>> passed;
  sim::Planner::Coverage coverage;
};

Outcome search(const Property& property, const gen::PlanOptions& options = {}, int cases = 400) {
  const rc::Gen<Plan<int>> plans = gen::plan(rc::gen::inRange(1, 4), options);
  PairSearch pairs(limits_of(plans), 1);
  Outcome outcome;
  for (auto attempt = pairs.next(); attempt && cases-- > 0; attempt = pairs.next()) {
    const std::optional<PlanShape> shape = attempt->shape;
    const ShapeScope scope(shape);
    const Plan<int> plan = plans(rc::Random(attempt->seed), 100).value();
    CaseReport report;
    run_case([&](Simulation& simulation) { property(simulation, plan); }, {}, report);
    if (report.has_failed()) return {.failed = plan};
    outcome.passed.push_back(plan);
    pairs.learn(*attempt, report);
  }
  outcome.coverage = pairs.coverage();
  return outcome;
}

Property counter_under_leader(bool is_fenced) {
  return [is_fenced](Simulation& simulation, const Plan<int>& plan) {
    std::set<std::int64_t> used;
    simulation.run(plan, [&](Client& client, int) -> Task<> {
      const Lease lease = co_await client.grant(10s);
      client.keep_alive(lease);
      const Txn claim = Txn().if_absent("leader").put("leader", "me", lease);
      if (!co_await client.commit(claim)) co_return;
      const KeyValue next = co_await client.get("next");
      Txn write = Txn().put("next", std::to_string(next.number() + 1));
      if (is_fenced) write.if_unchanged(next);
      if (client.is_lost(lease)) co_return;
      if (co_await client.commit(write)) RC_ASSERT(used.insert(next.number()).second);
      co_await client.revoke(lease);
    });
  };
}

TEST_CASE("a paused holder writes while its rival acts") {
  CHECK(search(counter_under_leader(false)).failed);

  const Outcome fixed = search(counter_under_leader(true), {}, 200);
  CHECK_FALSE(fixed.failed);
  CHECK(fixed.coverage.tried > 30);
}

TEST_CASE(
    "operations on different keys are parts of their own, and rivals share the victim's keys") {
  const Outcome outcome = search(
      [](Simulation& simulation, const Plan<int>& plan) {
        simulation.run(plan, [](Client& client, int what) -> Task<> {
          const std::string key = what == 1 ? "counter" : "jobs/" + std::to_string(what);
          const KeyValue old = co_await client.get(key);
          co_await client.put(key, std::to_string(old.number() + 1));
        });
      },
      {}, 150);
  REQUIRE(outcome.coverage.parts.size() == 2);
  for (const auto& part : outcome.coverage.parts) CHECK(part.tried > 10);
  int rivals = 0;
  int strangers = 0;
  for (const Plan<int>& plan : outcome.passed) {
    const auto victim = std::ranges::find_if(
        plan.operations, [](const auto& each) { return each.fault.has_value(); });
    if (victim == plan.operations.end()) continue;
    for (const Operation<int>& each : plan.operations)
      ++((each.what == 1) == (victim->what == 1) ? rivals : strangers);
  }
  CHECK(strangers * 5 < rivals);
}

TEST_CASE("a pair is not tried if no rival uses the victim's keys") {
  const Outcome outcome = search(
      [](Simulation& simulation, const Plan<int>& plan) {
        std::string key = "own ";
        simulation.run(plan, [&](Client& client, int) -> Task<> {
          key += 'x';
          co_await client.put(std::string(key), "1");
        });
      },
      {.without_faults = {"crash"}}, 120);
  CHECK(outcome.coverage.pairs > 10);
  CHECK(outcome.coverage.tried == 0);
}

Task<> stay_registered(Client& client) {
  for (;;) {
    co_await client.put("services/api", "up");
    co_await client.sleep(5s);
  }
}

TEST_CASE("a service that has no rival is tried once its fault has struck") {
  const Outcome outcome = search(
      [](Simulation& simulation, const Plan<int>& plan) {
        simulation.background("service", stay_registered);
        simulation.run(plan,
                       [](Client& client, int) -> Task<> { co_await client.put("config", "on"); });
      },
      {}, 120);
  REQUIRE(outcome.coverage.parts.size() == 2);
  for (const auto& part : outcome.coverage.parts) CHECK(part.tried > 5);
}

TEST_CASE("a call that appears only after an error meets a second fault") {
  const Property tries_twice = [](Simulation& simulation, const Plan<int>& plan) {
    simulation.run(plan, [](Client& client, int) -> Task<> {
      int errors = 0;
      for (const char* key : {"main", "spare"}) {
        try {
          co_await client.put(key, "1");
          break;
        } catch (const CallError&) {
          ++errors;
        }
      }
      RC_ASSERT(errors < 2);
    });
  };
  CHECK_FALSE(search(tries_twice, {.fault_kinds = {"lose_reply"}, .planned_faults_max = 1}).failed);
  const Outcome outcome = search(tries_twice);
  REQUIRE(outcome.failed);
  CHECK(rc::toString(*outcome.failed).find(".more_faults = {ClientFault{") != std::string::npos);
}

// Returns a property with a background program and operations. It fails if one of the two, the
// victim, is held up for 7 s in a put while the other keeps running.
Property two_clocks(bool victim_is_background) {
  return [victim_is_background](Simulation& simulation, const Plan<int>& plan) {
    Time ticked = 0ms;
    const auto tick = [&](Client& client) -> Task<> {
      co_await client.sleep(500ms);
      ticked = client.now();
    };
    const auto notice = [&](Client& client) -> Task<> {
      const Time began = client.now();
      co_await client.put("x", "1");
      RC_ASSERT(client.now() < began + 7s || ticked < began + 2s);
      co_await client.sleep(500ms);
    };
    simulation.background("other", [&](Client& client) -> Task<> {
      while (true) {
        Task<> step = victim_is_background ? notice(client) : tick(client);
        co_await step;
      }
    });
    simulation.run(plan, [&](Client& client, int) -> Task<> {
      Task<> step = victim_is_background ? tick(client) : notice(client);
      co_await step;
    });
  };
}

TEST_CASE("a plan strikes an operation without the background program, or the reverse") {
  const Outcome of_operation = search(two_clocks(false), {.fault_kinds = {"pause"}});
  REQUIRE(of_operation.failed);
  CHECK(rc::toString(*of_operation.failed).find("spares_background = true") != std::string::npos);

  const Outcome of_background = search(two_clocks(true), {.fault_kinds = {"pause"}});
  REQUIRE(of_background.failed);
  CHECK(of_background.failed->background_faults.size() == 1);
}

TEST_CASE("planned cases stay within the user's own generators") {
  const gen::PlanOptions options{
      .clients_max = 2,
      .operations_max = 3,
      .faults_max = 0,
      .client_faults = rc::gen::just(ClientFault{ClientFault::kPauseBefore, 2, 2s})};
  const Outcome outcome = search(counter_under_leader(false), options);
  REQUIRE_FALSE(outcome.failed);  // the pause is shorter than the lease
  CHECK(outcome.coverage.tried > 0);
  for (const Plan<int>& plan : outcome.passed) {
    CHECK(plan.faults.empty());
    CHECK(plan.operations.size() <= 3);
    for (const Operation<int>& each : plan.operations) {
      const ClientFault fault = each.fault.value_or(ClientFault{ClientFault::kPauseBefore, 2, 2s});
      CHECK((each.client < 2 && fault.kind == ClientFault::kPauseBefore && fault.call == 2 &&
             fault.length == 2s));
    }
  }
  CHECK(search(counter_under_leader(false), {.client_fault_percent = 0}).passed.empty());
}

TEST_CASE("what the user's code adds to a plan or takes from it does not widen the search") {
  const auto edit = [](Plan<int> plan) {
    for (Operation<int>& each : plan.operations) {
      if (each.fault && each.fault->kind == ClientFault::kCutOff) each.fault.reset();
    }
    plan.operations.push_back({7, 1s, 0, ClientFault{ClientFault::kEndLease}});
    return plan;
  };
  const PlanLimits limits =
      limits_of(rc::gen::map(gen::plan(rc::gen::just(0), {.clients_max = 3}), edit));
  CHECK(limits.clients == 3);
  CHECK(limits.allows(ClientFault::kLoseAnswer, 1));
  CHECK_FALSE(limits.allows(ClientFault::kEndLease, 1));
  CHECK_FALSE(limits.allows(ClientFault::kCutOff, 1));
}

TEST_CASE("a lease of an hour gives valid plans") {
  const Property long_lease = [](Simulation& simulation, const Plan<int>& plan) {
    simulation.run(plan, [](Client& client, int) -> Task<> {
      const Lease lease = co_await client.grant(1h);
      co_await client.revoke(lease);
    });
  };
  const Outcome outcome = search(long_lease, {.operations_max = 4}, 60);
  CHECK_FALSE(outcome.failed);
  CHECK(outcome.coverage.tried > 0);
}

TEST_CASE("a pair counts as tried only if its own fault has struck its site") {
  const Property drops_faults = [](Simulation& simulation, Plan<int> plan) {
    for (Operation<int>& each : plan.operations) {
      if (each.fault) each.fault->kind = ClientFault::kLoseRequest;
    }
    simulation.run(plan, [](Client& client, int) -> Task<> {
      const KeyValue read = co_await client.get("a");
      RC_ASSERT(!read.exists());
    });
  };
  const Outcome outcome = search(drops_faults, {.fault_kinds = {"pause"}}, 30);
  CHECK(outcome.coverage.pairs > 0);
  CHECK(outcome.coverage.tried == 0);
}

TEST_CASE("the fault model chooses the kinds of drawn faults, and bounds their length") {
  const PlanLimits limits = limits_of(gen::plan(
      rc::gen::just(0),
      {.without_faults = {"crash", "clock"}, .with_faults = {"end_lease"}, .longest_fault = 2s}));
  CHECK(limits.of_clients.contains(ClientFault::kEndLease));
  CHECK_FALSE(limits.of_clients.contains(ClientFault::kOutage));
  CHECK_FALSE(limits.of_clients.contains(ClientFault::kCrashAfter));
  CHECK_FALSE(limits.of_nodes.contains(Fault::kCrash));
  CHECK_FALSE(limits.of_nodes.contains(Fault::kClockJump));
  for (const auto& [kind, lengths] : limits.of_clients)
    CHECK((lengths.longest <= 2s && !lengths.has_long));
  CHECK(limits.of_nodes.at(Fault::kCompact).longest == 2s);

  CHECK_THROWS_WITH(FaultFilter({.without_faults = {"pasue"}}),
                    doctest::Contains("did you mean 'pause'?"));
}

TEST_CASE("a shape survives the command that replays it, and a damaged one is refused") {
  const ClientFault fault{ClientFault::kLoseAnswer, 3, 7s, true};
  const PlanShape shape{{.faults = {{Fault::kCompact, Fault::kLeader, 1s, 2s}},
                         .operations = {{1, 5ms, 2, fault, {fault}}},
                         .background_faults = {{1, fault}}},
                        true};
  const std::string text = encode_shape(shape);
  const PlanShape again = decode_shape(text).value();
  CHECK(rc::toString(again.plan) == rc::toString(shape.plan));
  CHECK(again.keeps_cluster);
  for (const std::string& damaged :
       {text + ".1.1", text.substr(0, 9), std::string("1.x"), std::string()})
    CHECK_FALSE(decode_shape(damaged));
}

}  // namespace
}  // namespace vesper::property::pairs_test
