// Tests that a violation refers to its witnesses, which are the client operations that demonstrate
// it, and that OperationLog resolves these references.
#include <doctest/doctest.h>

#include "sim/check/service/checker.h"
#include "sim/clients/client.h"
#include "sim/picture/operation_log.h"
#include "sim/service/server.h"

namespace vesper::sim::witnesses_test {
namespace {

using Lines = std::vector<std::string>;

// A cluster of one correct member. To cause a violation, a test reports a made-up wrong answer to
// the checkers.
struct Observed {
  Observed() {
    calls.set_audience({&log});
    cluster.servers = {&server};
    cluster.client_names = {{1, "ann"}, {2, "bob"}};
    world.attach({}, server);
    world.start();
    run();
  }
  void run() { world.run_until(world.now() + Duration::seconds(2)); }
  Attempt call(Client& client, const service::Request& request) {
    const std::uint64_t id = client.call(request, {});
    Attempt attempt{cluster.last_id, std::make_shared<ClientCall>(ClientCall{id, request})};
    run();
    return attempt;
  }
  void take(RequestId id, const node::Request& request) {
    log.on_submitted(world.now(), {}, id, request, {});
    calls.on_submitted(world.now(), {}, id, request, {});
  }
  Lines named_by(const std::optional<Violation>& violation) const {
    Lines lines;
    for (const auto& each : log.witnesses(violation.value_or(Violation()).evidence))
      lines.push_back(each.operation->client + ": " + each.operation->asked.text);
    return lines;
  }

  Violations violations;
  Altered altered{1, violations};
  CallChecker calls{altered, 0, {}};
  OperationLog log{0};
  World world{{.nodes = 1, .preformed = true}, {&calls, &log}};
  const ServiceSpec spec{};
  Marks marks;
  std::unique_ptr<ServiceObserver> rules =
      make_service_checker(world, spec, calls, violations, marks);
  Cluster cluster{world, spec, *rules, marks};
  Server server{cluster, {}};
  Client ann{cluster, 1, {}};
  Client bob{cluster, 2, {}};
};

TEST_CASE_FIXTURE(Observed,
                  "a keep-alive with its neighbour's answer names both, and their grants") {
  call(ann, service::GrantLease{1, 60});
  call(bob, service::GrantLease{2, 90});
  take(RequestId(1), node::KeepAlive{1});
  take(RequestId(2), node::KeepAlive{2});

  calls.on_request_answered(world.now(), {}, RequestId(1), node::Unknown());
  calls.on_request_answered(world.now(), {}, RequestId(2), node::LeaseTime{60, 60});

  CHECK(named_by(calls.violation()) ==
        Lines{"n0's service: renew lease 2", "bob: grant lease 2 for 90 s",
              "n0's service: renew lease 1", "ann: grant lease 1 for 60 s"});
}

TEST_CASE_FIXTURE(Observed, "a second holder of a lock names the first") {
  call(ann, service::GrantLease{1, 60});
  call(bob, service::GrantLease{2, 60});
  call(ann, service::Campaign{"door", 1, "", true});
  const Attempt waiter = call(bob, service::Campaign{"door", 2, "", true});

  rules->on_reply(waiter, {3, service::Locked{"door/2"}});

  CHECK(named_by(violations.first()) ==
        Lines{"bob: lock \"door\" with lease 2", "ann: lock \"door\" with lease 1"});
}

TEST_CASE_FIXTURE(Observed,
                  "a gap names its watcher among those of a stream, and the missed write") {
  const std::uint64_t stream = call(ann, service::OpenWatchStream()).call->id;
  ann.send(stream, service::CreateWatch{.key = "k", .id = 5});
  ann.send(stream, service::CreateWatch{.key = "other", .id = 6});
  call(bob, service::Execute({kv::Put{"k", "missed"}}));
  call(bob, service::Execute({kv::Delete{{"k", {}}}}));

  rules->on_watched({{"k", {}}}, 1, {{{kv::Record::tombstone("k", 3)}, {}}}, stream, 5);

  CHECK(named_by(violations.first()) ==
        Lines{"ann: watch the key \"k\" from now", "bob: put \"k\" = \"missed\""});
}

TEST_CASE_FIXTURE(Observed, "a stream as a witness is its newest watcher") {
  const std::uint64_t stream = call(ann, service::OpenWatchStream()).call->id;
  ann.send(stream, service::CreateWatch{.key = "other"});
  ann.send(stream, service::CreateWatch{.key = "leader", .end = "leades", .from = 5});
  run();

  CHECK(log.find(CallRef{stream})->asked.text == R"(watch "leader" after revision 4)");
}

TEST_CASE_FIXTURE(Observed, "calls and answers have the words of a client") {
  using namespace std::string_view_literals;
  const auto told = [this](const kv::Operation& operation) {
    const auto& logged = *log.find(CallRef{call(ann, service::Execute(operation)).call->id});
    return logged.asked.text + " -> " + logged.answer;
  };
  const kv::Transaction claim{{{{"k/a"}}}, {{kv::Put{"k/a", "1"}}}, {{kv::Range{{"k/a"}}}}};
  const std::string commit =
      R"(commit Txn().if_absent("k/a").put("k/a", "1").otherwise().get("k/a"))";
  const std::string xs(40, 'x');
  const std::string longer = xs + 'y';
  const std::vector<std::pair<kv::Operation, std::string>> all{
      {{kv::Range{{"k/", "k0"}}}, R"(list "k/" -> nothing at revision 1)"},
      {{claim}, commit + " -> true at revision 2"},
      {{claim}, commit + R"( -> false; "k/a" = "1" at revision 2)"},
      {{kv::Put{"k/\xff\n", longer}},
       R"(put "k/\377\012" = ")" + xs + R"("... -> done at revision 3)"},
      {{kv::Range{{kv::kNoEnd, kv::kNoEnd}, 1}},
       R"(list "", limit 1 -> "k/a" = "1", out of 2 keys at revision 3)"},
      {{kv::Range{{"k/a\0"sv, "k0"}, 0, 2}},
       R"(list "k/" after "k/a" at revision 2 -> nothing at revision 3)"},
      {{kv::Delete{{"a", "c"}}}, R"(erase from "a" up to "c" -> nothing erased at revision 3)"},
      {{kv::Delete{{"k/\xff", "k0"}}}, R"(erase_prefix "k/\377" -> 1 key erased at revision 4)"}};
  for (const auto& each : all) CHECK(told(each.first) == each.second);
}

TEST_CASE("a long value is not cut inside a character") {
  CHECK(shortened("a\xc3\xa4z", 2) == "a...");
}

TEST_CASE("the deciding change of the rules is the last that changed the verdict") {
  const Witnesses found = deciding_rule(
      {.rules = 9}, [](StoreModel::Moment at) { return at.rules == 2 || at.rules == 5; });

  REQUIRE(found.size() == 1);
  CHECK(std::get<RulesRef>(found.front().operation).value() == 6);
}

}  // namespace
}  // namespace vesper::sim::witnesses_test
