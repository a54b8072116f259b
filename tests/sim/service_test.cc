// Tests the simulated clients and their connections, and tests that the service checker notices
// wrong replies. The planted bugs of the kind "service" test the checker against a faulty service.
#include <doctest/doctest.h>

#include "sim/check/service/checker.h"
#include "sim/clients/client.h"
#include "sim/clients/retries.h"
#include "sim/run/runner.h"
#include "sim/scenario/parser.h"
#include "sim/service/crypto.h"
#include "sim/service/server.h"

namespace vesper::sim::service_test {
namespace {

// A cluster in which only n0 serves clients. If n0 is the only member, it is already the leader.
struct Single {
  explicit Single(std::uint32_t members = 1,
                  const ServiceSpec& limits = {.window_bytes = 100, .call_slots = 1})
      : world({.nodes = members, .preformed = true}, {&calls}), spec(limits) {
    cluster.servers = {&server};
    world.attach({}, server);
    world.start();
    run(2000);
  }
  void run(std::int64_t ms) { world.run_until(world.now() + Duration::milliseconds(ms)); }
  std::string broken() const { return violations.first() ? violations.first()->invariant : ""; }
  // Tells the checker that a call has begun, without sending the request to the server.
  Attempt pretend(const service::Request& request, const service::CallOptions& options = {}) {
    const std::uint64_t id = next_pretended++;
    Attempt attempt{id, std::make_shared<ClientCall>(ClientCall{id, request}), options};
    rules->on_open(attempt);
    return attempt;
  }
  // Tells the checker of a stream with watcher 0, which watches "k" from revision 2 on.
  Attempt pretend_watcher() {
    Attempt stream = pretend(service::OpenWatchStream());
    rules->on_long_lived(stream);
    rules->on_message(stream, service::CreateWatch{"k"});
    rules->on_reply(stream, {1, service::WatchCreated()});
    return stream;
  }
  void write(const kv::Operation& operation) {
    client.call(service::Execute(operation), {});
    run(100);
  }

  std::uint64_t next_pretended = 1000;
  Violations violations;
  Altered altered{2, violations};
  CallChecker calls{altered, 0, {}};
  World world;
  const ServiceSpec spec;
  Marks marks;
  std::unique_ptr<ServiceObserver> rules =
      make_service_checker(world, spec, calls, violations, marks);
  Cluster cluster{world, spec, *rules, marks};
  Server server{cluster, {}};
  Client client{cluster, 1, {}};
};

TEST_CASE("the library repeats a grant after UNAVAILABLE, but no other write") {
  const ClientCall grant{1, service::GrantLease()};
  const ClientCall unlock{2, service::Unlock()};

  CHECK(retry_after(service::timed_out(), grant) == Retry::kYes);
  CHECK(retry_after(service::timed_out(), unlock) == Retry::kNo);
  CHECK(retry_after(service::deadline_exceeded(), unlock) == Retry::kYes);
  CHECK(retry_after(service::error_of(kv::Failure::kOldPassword), unlock) == Retry::kAfterLogin);
}

TEST_CASE_FIXTURE(Single, "a full window holds events back, and a crash leaves nothing behind") {
  kv::Revision heard = 0;
  const std::uint64_t stream =
      client.call(service::OpenWatchStream(),
                  {.on_reply = [&](const service::Reply& reply) { heard = reply.revision; }});
  client.send(stream, service::CreateWatch{"k"});
  client.stop_reading(stream, Duration::seconds(2));
  for (int i = 0; i < 9; ++i) client.call(service::Execute({kv::Put{"k"}}), {});

  run(1000);
  CHECK(heard == 2);
  run(2000);
  CHECK(heard == 10);
  CHECK(server.usage().calls == 1);
  client.crash({});
  run(100);
  CHECK(server.usage() == service::Service::Usage());
  CHECK(broken() == "");
}

TEST_CASE_FIXTURE(Single, "a call that GOAWAY refuses is made again after the restart") {
  std::optional<Response> response;
  client.call(service::Execute({kv::Put{"k", "#first"}}), {});
  client.call(service::Execute({kv::Put{"k", "#second"}}), {},
              [&](const Response& got) { response = got; });
  world.pause({});  // so that both calls and the signal come at once
  run(100);

  world.terminate({}, Duration::milliseconds(10));
  run(1);
  world.resume({});
  run(4000);

  CHECK(marks["call refused by GOAWAY"] == 1);
  REQUIRE((response && !response->error));
  CHECK(response->reply->revision == 3);
  CHECK(broken() == "");
}

TEST_CASE("an error without its cause breaks a rule") {
  const std::pair<service::RpcError, std::string> cases[] = {
      {service::deadline_exceeded(), "deadline"},
      {service::no_leader(), "has-leader"},
      {service::server_stopped(), "call-error"},
      {service::timed_out(), "call-error"},
      {service::too_many_requests(), "limit"},
      {service::error_of(kv::Failure::kDenied), "access"},
      {service::error_of(kv::Failure::kOldPassword), "token"}};
  for (const auto& each : cases) {
    Single one;
    one.rules->on_end(one.pretend(service::ListLeases(), {.timeout = Duration::seconds(1)}),
                      {each.first});
    CHECK(one.broken() == each.second);
  }
}

TEST_CASE("an observer counts as a request only while it may wait for its member to be proven") {
  const auto verdict_on_refusal = [](bool rotates, std::int64_t waited_ms) {
    Single leaderless(2, {.requests_max = 3});
    leaderless.world.crash(NodeId(1));
    leaderless.run(120'000);  // long past the start, during which any observer may wait
    for (int i = 0; i < 3; ++i) {
      leaderless.rules->on_long_lived(leaderless.pretend(
          service::GetLeader{.name = "vote", .observes = true}, {.rotates = rotates}));
    }
    leaderless.run(waited_ms);
    leaderless.rules->on_end(leaderless.pretend(service::ListLeases()),
                             {service::too_many_requests()});
    return leaderless.broken();
  };

  CHECK(verdict_on_refusal(true, 0) == "");
  CHECK(verdict_on_refusal(false, 0) == "limit");
  CHECK(verdict_on_refusal(true, 10'000) == "limit");
}

TEST_CASE_FIXTURE(Single, "wrong replies, repeated writes and silence break rules") {
  std::string rule;
  SUBCASE("a lock without a key") {
    rules->on_reply(pretend(service::Campaign{"lock", 1, "", true}),
                    {1, service::Locked{"lock/1"}});
    rule = "lock-holder";
  }
  SUBCASE("two calls may write the same value") {
    for (int i = 0; i < 2; ++i) client.call(service::Execute({kv::Put{"k", "#same"}}), {});
  }
  SUBCASE("one write twice") {
    const std::uint64_t first = client.call(service::Execute({kv::Put{"k", "#same"}}), {});
    run(1000);
    cluster.last_id = first - 1;  // so the rules see the same call again
    client.call(service::Execute({kv::Put{"k", "#same"}}), {});
    rule = "at-most-once";
  }
  SUBCASE("an event that never was") {
    rules->on_watched({{"k", {}}}, 1, {{{kv::Record::tombstone("k", 2)}, {}}}, 1000, 0);
    rule = "watch-resume";
  }
  SUBCASE("no reply") {
    pretend(service::GetStatus());
    rule = "call-hangs";
  }
  run(200'000);
  CHECK(broken() == rule);
}

TEST_CASE_FIXTURE(Single, "a new watcher's time counts from its own request") {
  const Attempt stream = pretend(service::OpenWatchStream());
  rules->on_long_lived(stream);
  rules->on_message(stream, service::CreateWatch{.key = "k", .from = 100});
  rules->on_reply(stream, {1, service::WatchCreated()});
  rules->on_message(stream, service::RequestProgress());  // the reply waits for revision 100
  run(60'000);

  rules->on_message(stream, service::CreateWatch{"k"});
  run(15'000);
  CHECK(broken() == "");
  run(60'000);
  CHECK(broken() == "watch-stalls");
}

TEST_CASE_FIXTURE(Single, "a stream is charged for each of its watchers") {
  const Attempt stream = pretend_watcher();
  rules->on_account(stream, 4096 + 514);
  CHECK(broken() == "");
  rules->on_account(stream, 4096);
  CHECK(broken() == "watch-account");
}

TEST_CASE("unsent events are read again as they were") {
  for (const std::string_view reread_key : {"k", "other"}) {
    Single one;
    const Attempt stream = one.pretend_watcher();
    one.write({kv::Put{"k"}});
    const std::vector<kv::Event> events = one.calls.model().events({{"k", {}}}, 2, 2);
    const auto unread = std::make_shared<service::UnreadEvents>(
        one.world.node({}).machine()->store().keys(),
        std::make_shared<kv::Interest>(kv::Interest{{reread_key, {}}}), events,
        std::make_shared<service::EventCache>());
    one.rules->on_reply(stream, {2, service::WatchEvents{.events = events, .unread = unread}});
    CHECK(one.broken() == (reread_key == "k" ? "" : "watch-position"));
  }
}

TEST_CASE("compaction may end a watcher only if its client has stalled") {
  for (const bool has_stalled : {true, false}) {
    Single one;
    const Attempt stream = one.pretend_watcher();
    if (has_stalled) one.rules->on_unsent(stream, 1000);
    one.run(2000);
    for (int i = 0; i < 2; ++i) one.write({kv::Put{"k"}});
    one.write({kv::Compact{3}});
    one.rules->on_reply(stream, {3, service::WatchEnded{.compacted = 3}});
    CHECK(one.broken() == (has_stalled ? "" : "watch-steady"));
  }
}

TEST_CASE_FIXTURE(Single, "a member does not answer a keep-alive in its leader's place") {
  const Attempt stream = pretend(service::OpenKeepAliveStream());
  rules->on_long_lived(stream);
  rules->on_message(stream, service::RenewLease{1});
  CHECK(broken() == "");
  rules->on_reply(stream, {1, service::LeaseRenewed{1, 10}});
  CHECK(broken() == "renewal");
}

TEST_CASE("only the present candidacy may proclaim") {
  for (const kv::Revision created : {2, 1}) {
    Single one;
    one.write({kv::Put{"election/1", "value"}});
    one.rules->on_reply(one.pretend(service::Proclaim{"election/1", created, "value"}),
                        {2, service::Done()});
    CHECK(one.broken() == (created == 2 ? "" : "lock-fencing"));
  }
}

TEST_CASE("a candidate waits only while another is before it") {
  for (const bool is_held : {true, false}) {
    Single one;
    for (const kv::LeaseId lease : {1, 2}) one.write({kv::Grant{lease, 1000}});
    if (is_held) one.write({kv::Put{"lock/2", "", 2}});
    one.write({kv::Put{"lock/1", "", 1}});
    one.rules->on_long_lived(one.pretend(service::Campaign{"lock", 1, "", true}));
    one.run(60'000);
    CHECK(one.broken() == (is_held ? "" : "lock-waiter"));
  }
}

TEST_CASE_FIXTURE(Single, "a member hashes a correct password three times at most") {
  const std::string salt(16, 's');
  const std::string verifier = verifier_for("secret", salt);
  write({kv::ChangeRules{kv::SetUser{"user", verifier}}});
  for (int i = 0; i < 3; ++i) rules->on_hash({}, "secret", salt);
  CHECK(broken() == "");
  rules->on_hash({}, "secret", salt);
  CHECK(broken() == "needless-work");
}

TEST_CASE("only a client's own wrong passwords explain that its correct one is hashed again") {
  const struct {
    std::uint64_t guesser;  // client 1 has the correct password
    int wrong_calls;
    bool is_guess_hashed;
    std::int64_t later_ms;
    const char* broken;
  } rows[] = {{1, 16, false, 0, ""},
              {1, 15, false, 0, "needless-work"},
              {2, 16, false, 0, "needless-work"},
              {1, 1, true, 0, ""},
              {2, 1, true, 0, "needless-work"},
              {1, 1, true, 2000, "needless-work"}};
  for (const auto& row : rows) {
    Single one;
    const auto call = [&](std::uint64_t client, const std::string& password) {
      const service::Credentials credentials{service::Password{"user", password}, "", client};
      one.rules->on_cancel(one.pretend(service::Execute({kv::Put{"k"}}), {credentials}));
    };
    one.write({kv::ChangeRules{kv::SetUser{"user", verifier_for("secret")}}});
    for (int i = 0; i < row.wrong_calls; ++i) call(row.guesser, "wrong");
    if (row.is_guess_hashed) one.rules->on_hash({}, "wrong", kFixedSalt);
    one.run(row.later_ms);
    call(1, "secret");
    for (int i = 0; i < 4; ++i) one.rules->on_hash({}, "secret", kFixedSalt);
    CHECK(one.broken() == row.broken);
  }
}

TEST_CASE("without access rules, no get is denied") {
  for (const bool is_denied : {false, true}) {
    Single one;
    const RequestId id(1000);
    one.calls.on_submitted({}, {}, id, node::Get{.key = "k", .caller = {"user"}}, {});
    one.calls.on_request_answered(
        {}, {}, id,
        is_denied ? node::Answer(node::Failed{.why = kv::Failure::kDenied}) : node::Got());
    CHECK(one.calls.violation().value_or(Violation()).invariant == (is_denied ? "rights" : ""));
  }
}

TEST_CASE("the workloads reach what the rules are about") {
  const char* const text = R"(
version = 1
name = "all"
duration = "40s"
cluster = { nodes = 3, spares = 1 }
[service]
writers = 2
watchers = 6
lease_holders = 2
candidates = 4
operators = 4
users = true
token_seconds = 3
message_bytes = 300
window_bytes = 200
)";
  const RunResult result = run_scenario(parse_scenario(text, "all").value(), {});

  CHECK_MESSAGE(result.passed, result.detail);
  for (const Mark mark : {Mark("call repeated by its library"), Mark("stream's window full"),
                          Mark("token outlived its first time"), Mark("watch resumed"),
                          Mark("watch fragment"), Mark("lock won after a wait"),
                          Mark("waiter left the queue"), Mark("snapshot saved by a client"),
                          Mark("change relayed to the leader"), Mark("calls probed at a member")}) {
    CHECK_MESSAGE(result.marks[mark] > 0, std::string(mark.name()));
  }
}

}  // namespace
}  // namespace vesper::sim::service_test
