// Tests each remark that CallJudge (sim/remarks/judge.h) makes about a mistake in a user's program.
// Also tests that correct programs with very similar calls get no remark.
#include <doctest/doctest.h>

#include "sim/remarks/facts.h"
#include "sim/remarks/judge.h"
#include "sim/remarks/watches.h"
#include "sim/serve/control.h"
#include "sim/service/server.h"

namespace vesper::sim::call_remarks_test {
namespace {

constexpr kv::KeyRange kJobs{"jobs/", "jobs0"};
constexpr Duration kLongEnough = remarks::kFairTime + Duration::seconds(3);

// A cluster of one member. The test acts as the user's program, over named connections. The judge
// ignores the connection kOperatorName, so changes made through it are not the program's own.
struct Served {
  Served() {
    cluster.servers = {&server};
    world.attach({}, server);
    world.start();
    wait(Duration::seconds(2));
  }

  void wait(Duration time) {
    world.after(time, [] {});
    world.run_until(world.now() + time);
  }
  void settle() { wait(Duration::milliseconds(200)); }
  Connection& connection(const std::string& client) {
    std::shared_ptr<Connection>& found = connections[client];
    if (!found || found->is_broken()) found = server.accept();
    found->set_outside_client(client);
    return *found;
  }
  std::uint64_t open(const std::string& client, const service::Request& request) {
    const auto call = std::make_shared<ClientCall>(ClientCall{++cluster.last_id, request});
    if (const auto* execute = call->as<service::Execute>())
      call->decoded = copy_call(as_text(execute->operation), {});
    const auto on_reply = [this](const service::Reply& reply) { last = reply; };
    connection(client).open({call->id, call, {{authorization}}}, {on_reply, [](auto&&...) {}});
    settle();
    return call->id;
  }
  // Returns the revision of the store.
  kv::Revision execute(const std::string& client, const kv::Operation& operation) {
    open(client, service::Execute(operation));
    return last.revision;
  }
  kv::Revision list(const std::string& client = "a") { return execute(client, {kv::Range{kJobs}}); }
  kv::Revision change(const char* key) { return execute(kOperatorName, {kv::Put{key}}); }
  kv::Revision compact() { return execute(kOperatorName, {kv::Compact{change("elsewhere")}}); }
  std::uint64_t watch(kv::Revision from, const std::string& client = "a") {
    const std::uint64_t stream = open(client, service::OpenWatchStream());
    connection(client).send(stream, service::CreateWatch{"jobs/", "jobs0", {}, from});
    settle();
    return stream;
  }
  void renew(const std::string& client = "a") {
    const std::uint64_t stream = open(client, service::OpenKeepAliveStream());
    connection(client).send(stream, service::RenewLease{7});
    settle();
    connection(client).cancel(stream);
  }
  void repeat(const std::function<void()>& step) {
    for (int second = 0; second < 18; ++second, wait(Duration::seconds(1))) step();
  }
  void note(const char* client, const char* text, Duration lasts = {}) {
    judge.on_call_step(world.now(), {0, CallStep::Noted{text, lasts}, client});
  }

  // The program lists the jobs, but its watch from that point is refused as compacted. So the
  // program misses the put of jobs/1 at revision 2.
  void lose_watch_to_compaction() {
    list();
    change("jobs/1");
    compact();
    watch(2);
  }
  // The stream breaks after the event of revision 2, and the program lacks jobs/2 of revision 3.
  void lose_stream() {
    watch(2);
    change("jobs/1");
    cluster.faults.add({CallFault::Kind::kLoseReply, {"WatchEvents"}});
    change("jobs/2");
  }
  void lose_lease(const kv::Operation& write = {kv::Put{"services/a", "up", 7}}) {
    execute("a", {kv::Grant{7, 60}});
    execute("a", write);
    execute(kOperatorName, {kv::Revoke{7}});
    renew();
  }

  kv::Revision fail_compare(const std::string& client) {
    return execute(client, {kv::Transaction{.compares = {{.keys = kJobs}}}});
  }

  std::string remark_lines() const { return lines_of_remarks(judge.remarks()); }
  void check_remark(const char* kind, const char* part) {
    wait(kLongEnough);
    const std::string lines = remark_lines();
    CAPTURE(lines);
    CHECK(std::ranges::count(lines, '\n') == 1);
    CHECK(lines.starts_with(std::string("remark: ") + kind + " at "));
    CHECK(lines.find(part) != std::string::npos);
    CHECK(!judge.needs_time());
  }
  void check_innocent() {
    wait(kLongEnough * 2);
    CHECK(remark_lines() == "");
    CHECK(!judge.needs_time());
  }

  CallJudge judge{CallJudge::Subject::kRealProgram};
  World world{{.nodes = 1, .preformed = true}, {&judge}};
  const ServiceSpec spec{};
  Marks marks;
  ServiceObserver rules;
  Cluster cluster{world, spec, rules, marks};
  Server server{cluster, {}};
  std::map<std::string, std::shared_ptr<Connection>> connections;
  service::Authorization authorization;
  service::Reply last;
};

TEST_CASE_FIXTURE(Served, "a compacted watch needs a new read") {
  lose_watch_to_compaction();

  SUBCASE("nothing follows") {
    CHECK(judge.has_suspicion());
    CHECK(lines_of_suspicions(judge.remarks()).starts_with("suspicion: abandoned watch"));
    check_remark("abandoned watch", "misses the put of \"jobs/1\" at revision 2");
  }
  SUBCASE("the watch jumps over the gap") {
    watch(3);
    check_remark("skipped events", "after a compaction, the watch of the keys under \"jobs/\"");
  }
  SUBCASE("the program compares only one key") {
    watch(3);
    execute("a", {kv::Transaction{.compares = {{.keys = {"jobs/2", {}}}}}});
    check_remark("skipped events", "jobs/1");
  }
  SUBCASE("the watch starts from the present") {
    watch(0, "b");
    check_remark("skipped events", "resumed at revision 4");
  }
  SUBCASE("the watch is tried for ever") {
    repeat([&] { watch(2); });
    watch(list() + 1);
    check_remark("compaction loop", "from revision 2, which is compacted");
  }
  SUBCASE("a read on another connection") {
    watch(list("b") + 1, "c");
    check_innocent();
  }
  SUBCASE("a read after the new watch") {
    watch(0);
    list("b");
    check_innocent();
  }
  SUBCASE("a failed compare before the new watch") {
    watch(fail_compare("b") + 1, "c");
    check_innocent();
  }
  SUBCASE("a few tries before the read") {
    for (int tries = 0; tries < 6; ++tries) watch(2);
    REQUIRE(judge.remarks().size() == 1);
    CHECK(describe(judge.remarks()[0]).starts_with("suspicion: compaction loop"));
    watch(list() + 1);
    check_innocent();
  }
}

TEST_CASE_FIXTURE(Served, "a program owes a read only while it needs the watch, and has had time") {
  lose_watch_to_compaction();

  SUBCASE("the program closes its client") {
    connection("a").reset();
    check_innocent();
  }
  SUBCASE("the next test begins") {
    note(kTestsName, "second begins");
    check_innocent();
  }
  SUBCASE("the program turns to other keys") {
    execute("b", {kv::Put{"second_test/key"}});
    check_innocent();
    change("jobs/2");
    check_remark("abandoned watch", "jobs/2");
  }
  SUBCASE("a fault takes the program's time") {
    note("a", "is held", kLongEnough * 2);
    wait(kLongEnough * 2);
    CHECK(remark_lines() == "");
    check_remark("abandoned watch", "jobs/1");
  }
  SUBCASE("a late read withdraws the remark") {
    check_remark("abandoned watch", "jobs/1");
    list();
    CHECK(judge.remarks().empty());
  }
}

TEST_CASE_FIXTURE(Served, "a rival that waits for the same keys does not replace a watch") {
  std::uint64_t stream = watch(0, "rival");
  lose_watch_to_compaction();
  repeat([&] {
    connection("rival").cancel(stream);
    stream = watch(fail_compare("rival") + 1, "rival");
  });

  check_remark("abandoned watch", "(a)");
}

TEST_CASE_FIXTURE(Served, "a compacted watch may do no harm") {
  SUBCASE("its keys have not changed") {
    change("elsewhere");
    compact();
  }
  SUBCASE("a key came and went") {
    change("jobs/1");
    execute(kOperatorName, {kv::Delete{kJobs}});
    compact();
  }
  SUBCASE("a test asks for the error") {
    change("jobs/1");
    execute("b", {kv::Compact{change("jobs/2")}});
  }
  watch(2);

  CHECK(std::get<service::WatchEnded>(last.body).compacted > 2);
  check_innocent();
}

TEST_CASE_FIXTURE(Served, "a broken watch resumes where it was") {
  lose_stream();
  CHECK(judge.needs_time());

  SUBCASE("it skips a revision") {
    watch(4);
    check_remark("skipped events", "only up to revision 2");
  }
  SUBCASE("it skips nothing") {
    watch(3, "b");
    check_innocent();
  }
  SUBCASE("another watcher comes first") {
    watch(4, "b");
    watch(3);
    check_innocent();
  }
  SUBCASE("it reads again") {
    watch(list("b") + 1);
    check_innocent();
  }
  SUBCASE("a later event replaces the lost one") {
    watch(4);
    change("jobs/2");
    check_innocent();
  }
  SUBCASE("it wants only news") {
    watch(0);
    check_innocent();
  }
  SUBCASE("it ends soon") {
    const std::uint64_t stream = watch(4);
    connection("a").cancel(stream);
    check_innocent();
  }
}

TEST_CASE_FIXTURE(Served, "a watch that is cancelled on purpose owes nothing") {
  const std::uint64_t stream = watch(list() + 1);
  SUBCASE("by a message") {
    connection("a").send(stream, service::CancelWatch{0});
  }
  SUBCASE("with its connection") {
    connection("a").reset();
  }
  watch(change("jobs/1") + 1);

  check_innocent();
}

TEST_CASE_FIXTURE(Served, "a watch continues the read before it") {
  change("jobs/1");
  const kv::Revision listed = list();

  SUBCASE("it starts from the present") {
    execute(kOperatorName, {kv::Delete{kJobs}});
    watch(0, "b");
    check_remark("late watch", "misses the deletion of \"jobs/1\" at revision 3");
  }
  SUBCASE("it starts after the read") {
    change("jobs/2");
    watch(listed + 1);
    check_innocent();
  }
  SUBCASE("the program has made the change itself") {
    execute("b", {kv::Put{"jobs/2"}});
    watch(0);
    check_innocent();
  }
  SUBCASE("the read was long ago") {
    change("jobs/2");
    wait(Duration::seconds(3));
    watch(0);
    check_innocent();
  }
}

TEST_CASE_FIXTURE(Served, "a watch does not wait for a revision that a restore has taken") {
  cluster.faults.add({CallFault::Kind::kRestore, {"Put", "trigger"}});
  for (const char* key : {"jobs/1", "jobs/2", "jobs/3"}) execute("b", {kv::Put{key}});
  const kv::Revision before = list();
  execute("b", {kv::Put{"trigger"}});
  wait(Duration::seconds(5));

  SUBCASE("it waits") {
    watch(before + 1);
    check_remark("lost revision", "waits for revision 5");
  }
  SUBCASE("it notices") {
    watch(before + 1);
    REQUIRE(last.revision < before);
    watch(list() + 1);
    check_innocent();
  }
  SUBCASE("it waits for a revision that never was") {
    watch(before + 100);
    check_innocent();
  }
}

TEST_CASE_FIXTURE(Served, "a read at a compacted revision is not repeated for ever") {
  change("jobs/1");
  compact();
  kv::Range page{.keys = kJobs, .revision = 2};

  SUBCASE("it is") {
    repeat([&] { execute("a", {page}); });
    check_remark("compaction loop", "to read the keys under \"jobs/\" at revision 2");
  }
  SUBCASE("the program starts again") {
    repeat([&] {
      execute("a", {page});
      list();
    });
    check_innocent();
  }
}

TEST_CASE_FIXTURE(Served, "a key is registered again after its lease has ended") {
  lose_lease();

  SUBCASE("it is not") {
    check_remark("lost registration", "has not written the key \"services/a\" again");
  }
  SUBCASE("it gets only a new lease") {
    execute("a", {kv::Grant{8, 600}});
    check_remark("lost registration", "lease 7");
  }
  SUBCASE("under another name") {
    execute("b", {kv::Grant{8, 600}});
    execute("b", {kv::Put{"services/8", "up", 8}});
    check_innocent();
  }
  SUBCASE("the program cleans up") {
    execute("b", {kv::Revoke{7}});
    check_innocent();
  }
  SUBCASE("the program exits") {
    connection("a").reset();
    check_innocent();
  }
}

TEST_CASE_FIXTURE(Served, "a lease that has ended is not used again") {
  lose_lease({kv::Transaction{{{.keys = {"lock", {}}}}, {{kv::Put{"lock", "", 7}}}}});

  SUBCASE("it is renewed") {
    repeat([&] { renew(); });
    check_remark("dead lease", "lease 7 has ended");
  }
  SUBCASE("it is given to a key") {
    repeat([&] { execute("b", {kv::Put{"lock", "", 7}}); });
    check_remark("dead lease", "lease 7 has ended");
  }
  SUBCASE("keep-alives that were held back arrive together") {
    const std::uint64_t stream = open("a", service::OpenKeepAliveStream());
    for (int held = 0; held < 8; ++held) connection("a").send(stream, service::RenewLease{7});
    settle();
    CHECK(lines_of_suspicions(judge.remarks()).find("dead lease") == std::string::npos);
  }
  SUBCASE("the holder of a lock gives up") {
    for (int tries = 0; tries < 6; ++tries) renew();
    check_innocent();
  }
}

TEST_CASE_FIXTURE(Served, "a refused token needs a login") {
  execute("b", {kv::ChangeRules{kv::SetUser{kv::kRoot}}});
  execute("b", {kv::ChangeRules{kv::Assign{kv::kRoot, kv::kRoot}}});
  execute("b", {kv::ChangeRules{kv::SetAuth{true}}});
  const auto use_token = [&](std::uint64_t expires) {
    authorization = service::Token{"ann", expires};
    list();
  };

  SUBCASE("none follows") {
    repeat([&] { use_token(1); });
    CHECK(!judge.has_suspicion());
    check_remark("refused token", "a token of the user \"ann\" has been refused");
  }
  SUBCASE("each refusal gets one") {
    repeat([&] {
      use_token(1);
      open("b", service::Authenticate{{"ann", "secret"}});
    });
    check_innocent();
  }
  SUBCASE("each refusal is of another token") {
    repeat([&, expires = std::uint64_t{0}]() mutable { use_token(++expires); });
    check_innocent();
  }
}

TEST_CASE_FIXTURE(Served, "with too many watchers, the judge keeps silent") {
  const std::uint64_t stream = open("b", service::OpenWatchStream());
  for (std::size_t count = 0; count <= remarks::Watches::kWatchersMax; ++count)
    connection("b").send(stream, service::CreateWatch{"other"});
  lose_watch_to_compaction();

  check_innocent();
}

TEST_CASE("the judge forgets changes before they exceed its memory") {
  kv::Store store;
  remarks::LatestChanges changes;
  const auto put = [&](const std::string& key) {
    store.put({.key = key});
    store.commit();
    changes.follow(store.keys());
  };
  const remarks::Need need{remarks::Keys::of(kJobs)};
  put("jobs/1");
  REQUIRE(changes.missed(need));

  constexpr std::size_t kKeyBytes = 1 << 16;
  for (std::size_t count = 0; count <= remarks::LatestChanges::kBytesMax / kKeyBytes; ++count)
    put(std::to_string(count) + std::string(kKeyBytes, 'x'));

  CHECK(!changes.missed(need));
}

}  // namespace
}  // namespace vesper::sim::call_remarks_test
