// Tests how faults are aimed at calls, and how such faults are parsed and reported.
// scenarios/aimed_*.toml show what each kind of fault does.
#include <doctest/doctest.h>

#include "sim/run/runner.h"
#include "sim/scenario/parser.h"
#include "sim/scenario/serializer.h"
#include "sim/service/server.h"
#include "sim/shrink/shrink.h"

namespace vesper::sim::call_faults_test {
namespace {

using Kind = CallFault::Kind;

Result<Scenario> parse(const std::string& text) {
  return parse_scenario("version = 1\nname = 'a'\ncluster = {nodes = 3, preformed = true}\n" + text,
                        "file");
}

// A cluster of one member. execute() calls it as a real program does under `vesper-sim serve`.
struct Outside {
  Outside() {
    cluster.servers = {&server};
    world.attach({}, server);
    world.start();
    world.run_until(world.now() + Duration::seconds(2));
  }
  void execute(const std::string& client, const kv::Operation& operation) {
    const service::Execute request(operation);
    const auto call = std::make_shared<ClientCall>(
        ClientCall{++cluster.last_id, request, {}, copy_call(as_text(request.operation), {})});
    const auto connection = server.accept();
    connection->set_outside_client(client);
    connection->open({++cluster.last_id, call}, {[](auto&&...) {}, [](auto&&...) {}});
    world.run_until(world.now() + Duration::milliseconds(200));
  }

  World world{{.nodes = 1, .preformed = true}, {}};
  const ServiceSpec spec{};
  Marks marks;
  ServiceObserver rules;
  Cluster cluster{world, spec, rules, marks};
  Server server{cluster, {}};
};

TEST_CASE_FIXTURE(Outside, "a chosen fault is aimed without the id in its key") {
  cluster.faults.set_chooser([](const Target& target) {
    return target.nth_of_method == 3 ? std::optional(FaultChoice{Kind::kLoseReply}) : std::nullopt;
  });
  for (const char* key : {"jobs/17", "other", "jobs/fe80"})
    execute("one", {kv::Transaction{.success = {{kv::Put{key}}}}});

  REQUIRE(cluster.faults.fired().size() == 1);
  CHECK(cluster.faults.fired()[0].sentence ==
        "the reply to the second Txn on jobs/ was lost after its commit");
}

TEST_CASE_FIXTURE(Outside, "a chosen restore takes back at least half of the revisions") {
  cluster.has_rules = false;
  cluster.faults.set_chooser([](const Target& target) {
    return target.nth_of_method == 12 ? std::optional(FaultChoice{Kind::kRestore}) : std::nullopt;
  });
  for (int i = 0; i < 11; ++i) execute("one", {kv::Put{"k"}});
  CHECK(cluster.faults.revision() == 12);

  execute("one", {kv::Put{"k"}});
  world.run_until(world.now() + Duration::seconds(2));
  execute("one", {kv::Put{"k"}});
  CHECK(cluster.faults.revision() == 5);

  world.run_until(world.now() + Duration::seconds(1));
  CHECK(cluster.faults.revision() == 6);  // the last put has waited
}

TEST_CASE("a stall outlasts the lease of a lock's holder, and spares that of its rival") {
  for (const char* writer : {"shared", "another connection"}) {
    Outside run;
    run.cluster.faults.add({Kind::kStallRequest, {"Put", "data"}});
    run.execute("shared", {kv::Grant{1, 60}});
    run.execute("shared", {kv::Grant{2, 30}});
    run.execute("shared", {kv::Put{"lock/2", "", 2}});
    run.execute("shared", {kv::Put{"lock/1", "", 1}});
    run.execute(writer, {kv::Put{"data"}});

    CHECK(run.cluster.faults.is_withheld(2));
    CHECK(!run.cluster.faults.is_withheld(1));
    CHECK(run.cluster.faults.fired().at(0).lasts == Duration::seconds(32));
  }
}

// The lease 1 holds a lock, 2 and 3 wait for it in this order, and 4 has registered a service. Each
// lease has a connection with its number, unless the clients share one.
struct Locked : Outside {
  Locked(const CallFault& fault, bool is_shared) {
    cluster.faults.add(fault);
    for (const kv::LeaseId lease : {1, 2, 3, 4}) {
      const std::string client = is_shared ? "shared" : std::to_string(lease);
      const std::string key = (lease == 4 ? "services/" : "lock/") + std::to_string(lease);
      execute(client, {kv::Grant{lease, 60}});
      const kv::Operation put{kv::Put{key, "", lease}};
      kv::Transaction claim{.success = {put}, .failure = {put}};
      claim.compares.push_back({.keys = {key}});
      execute(client, lease == 4 ? put : kv::Operation{claim});
    }
  }
  std::string ended_leases() {
    std::string ended;
    for (const kv::LeaseId lease : {1, 2, 3, 4}) {
      if (!world.node(NodeId()).machine()->store().lease(lease)) ended += std::to_string(lease);
    }
    return ended;
  }
};

TEST_CASE("a revocation strikes the leases that its key `whose` names") {
  using enum WhoseLeases;
  const struct {
    WhoseLeases whose;
    const char* client;
    const char* key;
    const char* ended;
  } rows[] = {{kHolder, "2", "lock/", "14"},       {kCaller, "1", "data", "1"},
              {kCaller, "2", "data", "2"},         {kCaller, "stranger", "data", ""},
              {kWaiter, "1", "lock/", ""},         {kWaiter, "2", "lock/", "2"},
              {kWaiter, "2", "data", ""},          {kWaiter, "4", "data", "4"},
              {kWaiter, "stranger", "lock/", "3"}, {kWaiter, "stranger", "lock/1", "2"},
              {kWaiter, "shared", "lock/1", "2"},  {kWaiter, "shared", "lock/3", "4"}};
  for (const auto& row : rows) {
    CAPTURE(std::string(row.client) + " reads " + row.key);
    Locked run({.kind = Kind::kEndLease, .aim = {"Range"}, .whose = row.whose},
               std::string(row.client) == "shared");
    run.execute(row.client, {kv::Range{{row.key}}});
    CHECK(run.ended_leases() == row.ended);
  }
}

TEST_CASE("a stall of a waiter's call does not keep the holder from renewing its lease") {
  Locked run({.kind = Kind::kStallReply, .aim = {"Range"}, .whose = WhoseLeases::kCaller}, false);
  run.execute("2", {kv::Range{{"data"}}});
  CHECK(run.cluster.faults.is_withheld(2));
  CHECK_FALSE(run.cluster.faults.is_withheld(1));
}

TEST_CASE("the withheld keep-alives of a waiter are released when the waiter gets the lock") {
  Locked run({.kind = Kind::kWithholdKeepAlives, .aim = {"Range"}, .whose = WhoseLeases::kCaller},
             false);
  run.execute("2", {kv::Range{{"data"}}});
  CHECK(run.cluster.faults.is_withheld(2));
  run.execute("1", {kv::Revoke{1}});
  CHECK_FALSE(run.cluster.faults.is_withheld(2));
}

struct Idle final : Driver {
  std::optional<Violation> after_event() override { return std::nullopt; }
  bool is_done() const override { return false; }
};

TEST_CASE("random faults break no invariant, and their file hits the same calls") {
  std::set<Kind> kinds;
  // Some kinds fit only few calls, so the seeds go on until each kind has fired.
  for (std::uint64_t seed = 1;
       seed <= 12 || (seed <= 60 && kinds.size() < std::size(kCallFaultWords) - 1); ++seed) {
    CAPTURE(seed);
    Scenario scenario = parse(
                            "service = {writers = 2, watchers = 3, lease_holders = 2, candidates = "
                            "3, window_bytes = 300}")
                            .value();
    const auto choose = [&](Cluster& cluster, const StoreModel&) {
      cluster.faults.set_chooser(
          [draws = cluster.draws(Cluster::Draws::kClientFaults, 0)](const Target& call) mutable {
            // Watch calls get a fault more often, because few calls suit the faults that need a
            // watch.
            const std::uint64_t kind = draws.below(call.method == "Watch" ? 30 : 200);
            FaultChoice choice{static_cast<Kind>(kind)};
            if (choice.kind >= Kind::kCutMember) choice.length = Duration::milliseconds(500);
            return kind < std::size(kCallFaultWords) ? std::optional(choice) : std::nullopt;
          });
      cluster.faults.set_listener([&](const FiredFault& fired) {
        scenario.call_faults.push_back(fired.fault);
        kinds.insert(fired.fault.kind);
      });
      return std::make_unique<Idle>();
    };

    const RunResult chosen = run_scenario(scenario, {.seed = seed, .make_driver = choose});
    const Scenario saved = parse_scenario(serialize_scenario(scenario), "saved").value();
    const RunResult listed = run_scenario(saved, {.seed = seed});

    CHECK_MESSAGE(chosen.passed, chosen.violation << ": " << chosen.detail);
    CHECK(saved == scenario);
    CHECK(listed.hash == chosen.hash);
    CHECK(listed.remarks.empty());
  }
  // No restore may fire, because the checkers can handle one only if the scenario lists it.
  CHECK(!kinds.contains(Kind::kRestore));
  CHECK(kinds.size() == std::size(kCallFaultWords) - 1);
}

TEST_CASE("restores and ended tokens break no invariant of random clients") {
  const Scenario restores = parse(R"(service = {writers = 2, watchers = 2, lease_holders = 2}
    fault = [{do = 'restore', on_call.nth = 40}, {do = 'restore', on_call.nth = 150}])")
                                .value();
  const Scenario tokens = parse(R"(service = {writers = 2, watchers = 2, users = true}
    fault = [{do = 'error', error = 'invalid_token', on_call.nth = 60},
             {do = 'error', error = 'invalid_token', on_call.nth = 90}])")
                              .value();
  for (std::uint64_t seed = 1; seed <= 4; ++seed) {
    CAPTURE(seed);
    for (const Scenario& scenario : {restores, tokens}) {
      const RunResult result = run_scenario(scenario, {.seed = seed, .strict = true});
      CHECK_MESSAGE(result.passed, result.violation << ": " << result.detail);
    }
  }
}

TEST_CASE("a fault that never fires gets a remark, and shrinking removes it") {
  Scenario scenario = parse(R"(fault = [{do = 'reset', on_call = {method = 'Put', nth = 22}},
    {do = 'lose_request', on_call = {}}]
    step = [{client = 'a', do = 'put', key = 'k', value = '1', expect.may_fail = true}])")
                          .value();
  const RunResult result = run_scenario(scenario, {.strict = true});
  CHECK(result.detail == "the fault reset at the 22nd Put never fired");
  CHECK(result.line == 4);

  std::get<actions::ByClient>(scenario.steps[0].action).expect = {};
  const FindFailed find = [](const std::vector<Scenario>& all) -> FindFailed::result_type {
    for (std::size_t i = 0; i < all.size(); ++i) {
      const RunResult run = run_scenario(all[i], {});
      if (run.found.find("broken") != std::string::npos) return {{i, run.at}};
    }
    return std::nullopt;
  };
  const Shrunk shrunk = shrink_scenario(scenario, {.at = find({scenario}).value().at}, find);
  CHECK(shrunk.scenario.call_faults == std::vector{scenario.call_faults[1]});
}

TEST_CASE("the parser says what is wrong with a fault") {
  const std::string steps =
      "step = [{client = 'a', do = 'get', key = 'k'}, {at = '1s', from = 'a', ";
  const std::pair<std::string, const char*> cases[] = {
      {"fault = [{do = 'reset'}]", "expected on_call, such as"},
      {"fault = [{do = 'lose', on_call = {}}]", "lose_request, lose_reply"},
      {"fault = [{do = 'reset', on_call.method = 'Get'}]", "one of Range, Put"},
      {"fault = [{do = 'compact', on_call.method = 'Put'}]", "one of Range, Watch, WatchEvents"},
      {"fault = [{do = 'error', error = 'no_space', on_call.method = 'Range'}]", "no_space needs"},
      {"fault = [{do = 'error_reply', error = 'no_leader', on_call = {}}]", "only timeouts"},
      {"fault = [{do = 'reset', on_call.nth = 0}]", "nth"},
      {"fault = [{do = 'reset', on_call.client = 'b'}]", "no step has client"},
      {"fault = [{do = 'reset', on_call = {method = 'LeaseGrant', key = 'k'}}]", "has no key"},
      {"service.writers = 1\nfault = [{do = 'restore', on_call = {}}]\nexpect = [{never = "
       "'count(a) > 1'}]",
       "each cluster has its own"},
      {"step = [{do = 'reset', on_call = {}}]", "[[fault]]"},
      {steps + "do = 'cut', to = 'a'}]", "no link between two clients"},
      {steps + "do = 'link', to = 'n0', drop = 0.5}]", "only cut, mend"}};
  for (const auto& each : cases) {
    const Result<Scenario> parsed = parse(each.first);
    REQUIRE(!parsed.ok());
    CHECK_MESSAGE(parsed.error().message.find(each.second) != std::string::npos,
                  parsed.error().message);
  }
}

}  // namespace
}  // namespace vesper::sim::call_faults_test
