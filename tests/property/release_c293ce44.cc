// Uses every name of <vesper/property.h> as the release c293ce44 (0.8.0) has it. Users have such
// programs, so this one must compile and pass unchanged.
#include <vesper/property.h>

#include <sstream>
#include <tuple>
#include <type_traits>

using namespace vesper::property;

namespace {

static_assert(std::is_same_v<Time, std::chrono::milliseconds>);
static_assert(std::is_same_v<Revision, std::int64_t>);
static_assert(std::is_base_of_v<std::runtime_error, CallError>);
static_assert(std::is_base_of_v<CallError, Rejected> && std::is_base_of_v<CallError, Unknown>);
static_assert(std::is_base_of_v<Rejected, Client::Compacted>);
static_assert(std::is_same_v<std::underlying_type_t<Client::Watch>, std::uint64_t>);
static_assert(std::is_same_v<std::underlying_type_t<Lease>, std::int64_t>);
static_assert(std::is_convertible_v<Whether, Task<bool>>);
static_assert(Fault::kLong == 8001ms);

// A program's own names do not clash with later ones, and no function gains an overload.
struct Compacted {};
struct Watch {};
struct Page {};
static_assert(std::is_empty_v<Compacted> && std::is_empty_v<Watch> && std::is_empty_v<Page>);
[[maybe_unused]] constexpr std::tuple kMembers{
    &Client::get,           &Client::list,          &Client::erase,    &Client::commit,
    &Client::watch,         &Client::keep_alive,    &Txn::if_value,    &Txn::erase,
    &Client::get_at,        &Client::list_at,       &Client::transact, &Client::open_watch,
    &Client::next_changes,  &Client::wait_for_loss, &Txn::get,         &Txn::list,
    &Simulation::sometimes, &Simulation::background};

Task<std::int64_t> number_at(Client& client, std::string key) {
  co_return (co_await client.get(key)).number();
}

Whether create(Client& client, const std::string& key) {
  return client.commit(Txn().if_absent(key).put(key, "1"));
}

Task<> use_keys(Client& client) {
  const KeyValue given = co_await client.get("given", Read::kLinearizable);
  RC_ASSERT(given.exists() && given.key == "given" && given.value == "7");
  RC_ASSERT(given.created == given.modified && given.lease == Lease::kNone);
  co_await client.put("keys/a", "1");
  const Revision before = client.revision();

  Txn txn = Txn().if_absent("keys/b").if_value("keys/a", "1").if_unchanged(given);
  const bool has_held = co_await client.commit(txn.put("keys/b", "2").erase("keys/a"));
  const std::vector<KeyValue> changes = co_await client.watch("keys/", before, 5s);
  const std::vector<KeyValue> listed = co_await client.list("keys/");
  Task<std::int64_t> reading = number_at(client, "keys/b");
  Task<std::int64_t> moved = std::move(reading);
  const std::int64_t number = co_await moved;
  RC_ASSERT(has_held && changes.size() == 2 && listed.size() == 1 && number == 2);

  const bool has_existed = co_await client.erase("keys/b");
  const KeyValue absent = co_await client.get("absent", Read::kSerializable);
  const std::vector<KeyValue> none = co_await client.list("absent", Read::kSerializable);
  RC_ASSERT(has_existed && !absent.exists() && none.empty());

  const bool is_created = co_await create(client, "keys/c");
  Task<bool> erasing = client.erase("keys/c");
  const bool is_erased = co_await erasing;
  RC_ASSERT(is_created && is_erased);
}

Task<> use_leases(Client& client) {
  const Lease lease = co_await client.grant(2s);
  client.keep_alive(lease);
  co_await client.put("leased/a", "1", lease);
  const Lock lock = co_await client.lock("lock", lease);
  const Time began = client.now();
  co_await client.sleep(3s);
  const bool is_held = co_await client.commit(Txn().if_held(lock).put("leased/b", "2", lease));
  RC_ASSERT(is_held && !lock.key.empty() && lock.revision > 0 && client.now() >= began + 3s);
  const bool is_lost_early = co_await client.wait_for_loss(lease, 100ms);
  RC_ASSERT(!is_lost_early && !client.is_lost(lease));
  co_await client.unlock(lock);
  co_await client.revoke(lease);
  const bool is_lost = co_await client.wait_for_loss(lease);
  RC_ASSERT(is_lost && client.is_lost(lease));
}

Task<> use_transactions(Client& client) {
  co_await client.put("txn/a", "5");
  const Revision written = client.revision();
  const Txn::Relation equal = Txn::kEqual;
  Txn txn;
  txn.if_value_is("txn/a", Txn::kGreater, "10").if_created("txn/a", equal, written);
  txn.if_modified("txn/a", Txn::kLess, written + 1).if_version("txn/a", Txn::kNotEqual, 0);
  txn.list("txn/").erase_prefix("txn/").get("txn/a").otherwise().get("given");

  const Txn::Result first = co_await client.transact(txn);
  const Txn::Result second = co_await client.transact(txn);
  RC_ASSERT(first.succeeded && first.reads.at(0).size() == 1 && first.reads.at(1).empty());
  RC_ASSERT(!second.succeeded && second.reads.at(0).at(0).value == "7");
}

Task<> use_open_watches(Client& client) {
  const Client::Watch watch = client.open_watch("watched/", client.revision());
  co_await client.put("watched/a", "1");
  const std::vector<KeyValue> changes = co_await client.next_changes(watch);
  const std::vector<KeyValue> none = co_await client.next_changes(watch, 100ms);
  client.close_watch(watch);
  RC_ASSERT(changes.size() == 1 && changes[0].key == "watched/a" && none.empty());
}

Task<> use_history(Client& client) {
  co_await client.put("old/a", "1");
  co_await client.put("old/b", "1");
  const Revision then = client.revision();
  co_await client.put("old/a", "2");
  const std::int64_t version = co_await client.version_of("old/a");
  const std::int64_t erased = co_await client.erase_prefix("old/");
  const KeyValue old = co_await client.get_at("old/a", then);
  RC_ASSERT(version == 2 && erased == 2 && old.value == "1");

  const Client::Page first = co_await client.list_at("old/", then, 1);
  const Client::Page next = co_await client.list_at("old/", first.revision, 1, "old/a");
  const Client::Page newest = co_await client.list_at("old/", 0);
  RC_ASSERT(first.has_more && !next.has_more && next.keys.at(0).key == "old/b");
  RC_ASSERT(newest.keys.empty());

  co_await client.compact(newest.revision);
  Client::Compacted caught;
  try {
    co_await client.watch("old/", then, 5s);
  } catch (const Client::Compacted& error) {
    caught = Client::Compacted(error.oldest);
  }
  RC_ASSERT(caught.oldest == newest.revision);
}

bool has_committed_its_term(const State& state, std::size_t node) {
  const State::Log log = state.log(node);
  return log.last() + 1 == log.first + log.terms.size() && log.commit == log.last() &&
         log.term_at(log.commit) == state.nodes()[node].term;
}

void every_call_works(Simulation& simulation, const Plan<int>& plan) {
  const Simulation::Condition has_settled = [](const State& state) {
    int leaders = 0;
    for (const Node& node : state.nodes())
      leaders += node.is_up && node.is_leader && node.term > 0 && node.revision == state.revision();
    return leaders == 1 && state.now() > 0ms && state.list("leased/").empty();
  };
  simulation.given("given", "7");
  simulation.always("the given key stays",
                    [](const State& state) { return state.get("given").number() == 7; });
  simulation.eventually("it has settled", has_settled);
  simulation.eventually("n0 is up to date",
                        [](const State& state) { return has_committed_its_term(state, 0); });
  simulation.set_timeout(30s);
  simulation.background("a writer",
                        [](Client& client) -> Task<> { co_await client.put("background", "1"); });
  simulation.sometimes("the writer has run",
                       [](const State& state) { return state.get("background").exists(); });
  int finished = 0;
  simulation.run(plan, [&](Client& client, int what) -> Task<> {
    RC_ASSERT(client.id() == what);
    if (what == 0) co_await use_keys(client);
    if (what == 1) co_await use_leases(client);
    if (what == 2) {
      co_await use_transactions(client);
      co_await use_open_watches(client);
      co_await use_history(client);
    }
    ++finished;
  });
  RC_ASSERT(finished == 3);
}

Plan<int> calm_plan() {
  const Cluster cluster{
      .nodes = 3, .latency = 1ms, .loss_percent = 0, .snapshot_entries = 0, .seed = 1};
  const Operation<int> first{.client = 0, .at = 0ms, .what = 0, .fault = std::nullopt};
  return {.cluster = cluster, .faults = {}, .operations = {first, {1, 10ms, 1}, {2, 2s, 2}}};
}

Plan<int> plan_with_every_fault() {
  Plan<int> plan{{3, 2ms, 1, 10, 2}, {{Fault::kStop, Fault::kAll, 20s, Fault::kLong}}, {}};
  Time at = 0ms;
  for (const Fault::Kind kind : {Fault::kCrash, Fault::kPause, Fault::kIsolate, Fault::kCutLink,
                                 Fault::kClockJump, Fault::kCompact})
    plan.faults.push_back({.kind = kind, .node = Fault::kLeader, .at = at += 3s, .length = 1s});
  for (const ClientFault::Kind kind :
       {ClientFault::kPauseBefore, ClientFault::kPauseAfter, ClientFault::kCrashBefore,
        ClientFault::kCrashAfter, ClientFault::kLoseRequest, ClientFault::kDelayRequest,
        ClientFault::kLoseAnswer, ClientFault::kCutOff, ClientFault::kSilence,
        ClientFault::kTimeout, ClientFault::kTimeoutAfter, ClientFault::kEndLease,
        ClientFault::kLagMember, ClientFault::kCutMember, ClientFault::kOutage})
    plan.operations.push_back({0, 0ms, 1, ClientFault{.kind = kind, .call = 1, .length = 1s}});
  return plan;
}

void only_known_outcomes_count(Simulation& simulation, const Plan<int>& plan) {
  std::size_t begun = 0;
  std::size_t acknowledged = 0;
  std::size_t rejected = 0;
  simulation.set_long_fault(3s);
  simulation.eventually("it has each acknowledged put, and no rejected one", [&](const State& at) {
    return at.list("put/").size() >= acknowledged && at.list("put/").size() <= begun - rejected;
  });
  simulation.run(plan, [&](Client& client, int /*what*/) -> Task<> {
    const std::string key = "put/" + std::to_string(++begun);
    try {
      co_await client.put(key, "1");
      ++acknowledged;
    } catch (const Rejected&) {
      ++rejected;
    } catch (const Unknown&) {
    }
  });
}

void a_program_returns_a_call(Simulation& simulation, const Plan<int>& plan) {
  simulation.given("given", "7");
  simulation.eventually("it is erased", [](const State& at) { return !at.get("given").exists(); });
  simulation.run(plan, [](Client& client, int) -> Whether { return client.erase("given"); });
}

void plans_and_transactions_are_printed(Simulation& simulation, const Plan<int>& plan) {
  std::ostringstream plan_text;
  std::ostringstream txn_text;
  plan_text << plan;
  txn_text << Txn().put("a key", "1") << gen::txn({"a", "b"})(rc::Random(), 10).value();
  RC_ASSERT(!plan_text.str().empty() && txn_text.str().find("a key") != std::string::npos);
  only_known_outcomes_count(simulation, plan);
}

Plan<int> plan_with_more_faults() {
  const ClientFault pause{
      .kind = ClientFault::kPauseBefore, .call = 1, .length = 1s, .spares_background = true};
  const ClientFault loss{.kind = ClientFault::kLoseAnswer, .call = 1, .length = 1s};
  const Operation<int> operation{.client = 0, .what = 1, .fault = pause, .more_faults = {loss}};
  return {.operations = {operation},
          .background_faults = {BackgroundFault{.program = 0, .fault = loss}}};
}

void beside_a_background_program(Simulation& simulation, const Plan<int>& plan) {
  simulation.background("a reader", [](Client& client) -> Task<> { co_await client.get("a"); });
  only_known_outcomes_count(simulation, plan);
}

bool fault_models_and_more_faults_work() {
  const gen::PlanOptions listed{.fault_kinds = {"lose_reply"}, .planned_faults_max = 1};
  const gen::PlanOptions changed{.without_faults = {"clock"},
                                 .with_faults = {"end_lease"},
                                 .longest_fault = 2s,
                                 .planned_faults_max = 0};
  const rc::Gen<int> one = rc::gen::just(1);
  return check("more faults", rc::gen::just(plan_with_more_faults()),
               beside_a_background_program) &&
         check("listed faults", gen::plan(one, listed), only_known_outcomes_count) &&
         check("a changed fault model", gen::plan(one, changed), only_known_outcomes_count);
}

}  // namespace

int main() {
  const gen::PlanOptions options{.clients_max = 2,
                                 .operations_max = 4,
                                 .faults_max = 1,
                                 .client_fault_percent = 50,
                                 .clusters = gen::cluster(),
                                 .faults = gen::fault(),
                                 .client_faults = gen::client_fault()};
  const rc::Gen<int> one = rc::gen::just(1);
  const bool passes =
      check("every call", rc::gen::just(calm_plan()), every_call_works) &&
      check("a returned call", rc::gen::just(calm_plan()), a_program_returns_a_call) &&
      check("every fault", rc::gen::just(plan_with_every_fault()), only_known_outcomes_count) &&
      check("the default plans", gen::plan(one), only_known_outcomes_count) &&
      check("plans with options", gen::plan(one, options), plans_and_transactions_are_printed);
  return passes && fault_models_and_more_faults_work() ? 0 : 1;
}
