// What the calls of a Client give, also under faults.
#include <doctest/doctest.h>

#include "tests/property/cases.h"

namespace vesper::property::calls_test {
namespace {

void check_completes(const Plan<Body>& plan) {
  const CaseReport report = run_case([&](Simulation& simulation) { run_plan(simulation, plan); });
  CHECK(report.result.detail == "");
  CHECK(report.history.completed == plan.operations.size());
}

void check_completes(const Body& body, std::optional<ClientFault> fault = {}) {
  check_completes(Plan<Body>{.operations = {{.what = body, .fault = fault}}});
}

template <class T>
Task<std::string> outcome_of(Task<T> call) {
  std::string outcome = "returns";
  try {
    co_await call;
  } catch (const Rejected& error) {
    const auto* compacted = dynamic_cast<const Client::Compacted*>(&error);
    outcome = compacted ? "compacted " + std::to_string(compacted->oldest) : "rejected";
  } catch (const Unknown&) {
    outcome = "unknown";
  }
  co_return outcome + ';';
}

// In a new store, these puts make the revisions 2 to 4.
Task<> put_three(Client& client) {
  const std::vector<std::string> keys{"k/a", "k/b", "k/c"};
  for (const std::string& key : keys) co_await client.put(key, "1");
}

TEST_CASE("pages come from one revision") {
  check_completes([](Client& client) -> Task<> {
    co_await put_three(client);
    const Client::Page first = co_await client.list_at("k/", 0, 2);
    const std::int64_t erased = co_await client.erase_prefix("k/");
    const Client::Page last = co_await client.list_at("k/", first.revision, 2, "k/b");
    const Client::Page beyond = co_await client.list_at("k/", first.revision, 2, "z");
    const KeyValue old = co_await client.get_at("k/a", 2);
    CHECK(describe(first.keys) == R"("k/a" = "1", "k/b" = "1")");
    CHECK(describe(last.keys) == R"("k/c" = "1")");
    CHECK((first.has_more && !last.has_more && last.revision == 4 && beyond.keys.empty()));
    CHECK(erased == 3);
    CHECK(old.value == "1");
  });
}

TEST_CASE("a transaction compares, and reads and writes in one of its branches") {
  const std::vector<std::pair<Txn, bool>> rows{
      {Txn().if_created("k", Txn::kLess, 3), true},
      {Txn().if_modified("k", Txn::kLess, 4), false},
      {Txn().if_modified("k", Txn::kGreater, 3), true},
      {Txn().if_version("k", Txn::kEqual, 3), true},
      {Txn().if_version("k", Txn::kNotEqual, 3), false},
      {Txn().if_value_is("k", Txn::kGreater, "09"), true},
      {Txn().if_value_is("absent", Txn::kNotEqual, "1"), false}};
  check_completes([&](Client& client) -> Task<> {
    for (int i = 0; i < 3; ++i) co_await put_one(client);
    const std::int64_t version = co_await client.version_of("k");
    CHECK(version == 3);
    for (const auto& row : rows) {
      Txn txn = row.first;
      txn.put("p/a", "then").list("p/").otherwise().erase_prefix("p/").get("p/a").get("k");
      const Txn::Result result = co_await client.transact(txn);
      CHECK(result.succeeded == row.second);
      CHECK(result.reads.size() == (row.second ? 1 : 2));
      CHECK(describe(result.reads.at(0)) == (row.second ? R"("p/a" = "then")" : "nothing"));
    }
  });
  CHECK_THROWS_AS(Txn().otherwise().if_absent("k"), std::invalid_argument);
}

TEST_CASE("a compacted revision has its own kind of Rejected") {
  check_completes([](Client& client) -> Task<> {
    co_await put_three(client);
    co_await client.compact(4);
    co_await client.sleep(1s);
    std::string seen = co_await outcome_of(client.get_at("k/a", 3));
    seen += co_await outcome_of(client.compact(3));
    seen += co_await outcome_of(client.watch("k/", 1, 1h));
    seen += co_await outcome_of(client.watch("k/", 3, 1h));
    seen += co_await outcome_of(client.compact(99));
    CHECK(seen == "compacted 0;compacted 0;compacted 4;returns;rejected;");
  });
}

TEST_CASE("an open watch collects changes across a crash of all nodes and a compaction") {
  const Body watcher = [](Client& client) -> Task<> {
    const Client::Watch watch = client.open_watch("k/", 1);
    co_await client.sleep(20s);
    const std::vector<KeyValue> changes = co_await client.next_changes(watch);
    const std::vector<KeyValue> more = co_await client.next_changes(watch, 1s);
    const std::string late = co_await outcome_of(client.watch("k/", 1, 1s));
    CHECK((changes.size() == 3 && more.empty()));
    CHECK(late == "compacted 4;");
    client.close_watch(watch);
    CHECK_THROWS_AS((void)client.next_changes(watch), std::invalid_argument);
  };
  check_completes(
      Plan<Body>{.faults = {{Fault::kCrash, Fault::kAll, 1s}, {Fault::kCompact, 0, 15s}},
                 .operations = {{0, 0s, watcher}, {1, 10s, put_three}}});
}

TEST_CASE("a client that is cut off or silenced runs on, and learns that its lease is lost") {
  for (const ClientFault::Kind kind : {ClientFault::kCutOff, ClientFault::kSilence}) {
    const Body holder = [kind](Client& client) -> Task<> {
      const Lease lease = co_await client.grant(5s);
      client.keep_alive(lease);
      co_await client.put("k", "1", lease);
      const Client::Watch watch = client.open_watch("k", client.revision());
      const bool is_lost_early = co_await client.wait_for_loss(lease, 20s);
      const Time began = client.now();
      const bool is_lost = co_await client.wait_for_loss(lease);
      CHECK((!is_lost_early && is_lost && client.now() <= began + 5s));
      std::string read;
      for (int i = 0; i < 8 && read != "returns;"; ++i) read = co_await outcome_of(client.get("k"));
      CHECK(read == (kind == ClientFault::kCutOff ? "rejected;" : "returns;"));
      const std::vector<KeyValue> changes = co_await client.next_changes(watch);
      CHECK(describe(changes) == R"("k" is absent)");
      CHECK((client.now() >= began + 60s && client.is_lost(lease)));
    };
    check_completes(holder, ClientFault{kind, 4, 60s});
  }
}

TEST_CASE("the next renewal tells that a lease was revoked") {
  check_completes([](Client& client) -> Task<> {
    const Lease lease = co_await client.grant(30s);
    client.keep_alive(lease);
    co_await client.revoke(lease);
    const bool is_lost = co_await client.wait_for_loss(lease, 11s);
    CHECK(is_lost);
  });
}

TEST_CASE("the library does not hide a lost read or grant by repeating it") {
  for (const auto kind :
       {ClientFault::kLoseRequest, ClientFault::kDelayRequest, ClientFault::kLoseAnswer}) {
    for (const int call : {1, 2}) {
      const Body body = [call](Client& client) -> Task<> {
        std::string seen = co_await outcome_of(client.get("k"));
        seen += co_await outcome_of(client.grant(2s));
        CHECK(seen == (call == 1 ? "rejected;returns;" : "returns;unknown;"));
      };
      check_completes(body, ClientFault{kind, call, 1s});
    }
  }
}

}  // namespace
}  // namespace vesper::property::calls_test
