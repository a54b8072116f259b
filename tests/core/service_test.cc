// Handlers without a node: the test gives the node's answers itself.
#include "core/service/service.h"

#include <doctest/doctest.h>

namespace vesper::service {
namespace {

struct Seen {
  std::vector<Reply> replies;
  std::optional<Ending> ending;
  std::size_t unsent = 0;
};

struct SeenResponder final : Responder {
  explicit SeenResponder(Seen& to) : seen(to) {}
  void send(const Reply& reply) override { seen.replies.push_back(reply); }
  void end(const Ending& ending) override { seen.ending = ending; }
  std::size_t unsent() const override { return seen.unsent; }
  Seen& seen;
};

struct LoneService final : node::Clock, WallClock, Cryptography, PasswordHasher, Replica, Peers {
  explicit LoneService(const node::NodeConfig& config = {.waiting_requests_max = 18})
      : service({}, config, {*this, *this, *this, *this, *this, *this}) {
    service.start();
    pass(Duration::seconds(60));
  }

  Instant now() const override { return time; }
  std::uint64_t seconds_since_1970() const override { return 1; }
  std::string random_bytes(std::size_t count) override { return std::string(count, 'r'); }
  Key digest(std::string_view) const override { return {}; }
  Key hmac(std::string_view, std::string_view) const override { return {}; }
  bool is_equal(std::string_view one, std::string_view other) const override {
    return one == other;
  }
  void begin(const std::string& password, const std::string&) override {
    hashed.push_back(password);
  }
  const node::NodeView& view() const override { return state; }
  node::MemoryUse memory() const override { return {}; }
  const kv::Store* store() const override { return data; }
  ClusterVersion cluster_version() const override { return kNewestVersion; }
  const raft::Raft* raft() const override { return nullptr; }
  std::string address_of(const raft::Member& member) const override { return member.address; }
  Result<std::string> normalize(std::string_view url) const override { return std::string(url); }
  RequestId relay(NodeId, const node::Request& change, const Authorization&) override {
    return submit(change);
  }
  void report(node::MemoryPressure) override {}
  kv::Revision compaction_horizon() const override { return 0; }
  RequestId submit(const node::Request& request) override {
    asked.push_back(request);
    return RequestId(asked.size());
  }

  CallId open(Seen& seen, const Request& request, const CallOptions& options = {}) {
    return service.open(request, options, std::make_unique<SeenResponder>(seen));
  }
  void answer(std::size_t number, const node::Answer& with) {
    service.on_answer(RequestId(number), with);
    service.run();
  }
  void pass(Duration span) {
    time = time + span;
    service.run();
  }

  Instant time;
  const kv::Store* data = nullptr;
  std::vector<std::string> hashed;
  node::NodeView state{.is_current = true};
  // The requests that the service has submitted. Check only their types, because the string views
  // in them dangle.
  std::vector<node::Request> asked;
  Service service;
};

Execute any_put() {
  return Execute({kv::Put{"key", "value"}});
}

TEST_CASE("at its deadline a write is cancelled, and its end tells whether it may take effect") {
  LoneService lone;
  Seen seen;
  lone.open(seen, any_put(), {.timeout = Duration::seconds(1)});
  lone.pass(Duration::seconds(1));
  REQUIRE(is_any_of<node::Cancel>(lone.asked.back()));
  REQUIRE(!seen.ending);
  SUBCASE("it has not left") {
    lone.answer(1, node::Rejected());
    CHECK(seen.ending.value().effect == Effect::kNone);
  }
  SUBCASE("it has left") {
    lone.answer(1, node::Unknown());
    CHECK(!seen.ending);
    lone.pass(Duration::milliseconds(250));
    CHECK(seen.ending.value().effect == Effect::kPossible);
  }
  CHECK(seen.ending.value().error == deadline_exceeded());
}

TEST_CASE("an update that a member already shows succeeds only if that is committed") {
  LoneService lone;
  Seen seen;
  lone.open(seen, UpdateMember{NodeId(1), "moved"});
  lone.answer(1, node::Called{std::make_shared<kv::Outcome>()});  // the read barrier
  REQUIRE(is_any_of<node::ListMembers>(lone.asked.back()));
  auto listed = std::make_shared<node::MembersView>();
  listed->configuration = raft::Configuration::of_founders({Incarnation(1), Incarnation(2)});
  listed->configuration.fill_addresses({"first", "moved"});
  SUBCASE("it is") {
    listed->is_committed = true;
    lone.answer(lone.asked.size(), node::MembersListed(listed));
    CHECK(seen.replies.size() == 1);
  }
  SUBCASE("an election may undo it") {
    lone.answer(lone.asked.size(), node::MembersListed(listed));
    CHECK(seen.replies.empty());
    CHECK(is_any_of<node::MoveMember>(lone.asked.back()));
  }
}

// The service of an unproven follower: one that has not completed a linearizable read yet
// (core/service/fitness.h).
struct Following {
  Following() {
    lone.state.leader = NodeId(1);
    lone.pass({});
  }
  LoneService lone;
  Seen seen;
};

TEST_CASE_FIXTURE(Following,
                  "a rotating client's write leaves only a follower that has proved itself") {
  lone.open(seen, any_put(), {.rotates = true});
  REQUIRE(lone.asked.size() == 1);
  SUBCASE("the read takes long") {
    lone.pass(Duration::seconds(1));
    CHECK(lone.asked.size() == 1);
    CHECK(seen.ending.value().error == try_elsewhere());
    CHECK(seen.ending.value().effect == Effect::kNone);
  }
  SUBCASE("the read fails, and is repeated once for a call that came later") {
    Seen later;
    lone.open(later, any_put(), {.rotates = true});
    lone.answer(1, node::Rejected());
    REQUIRE(lone.asked.size() == 2);
    lone.answer(2, node::Overloaded());
    lone.pass(Duration::seconds(1));
    CHECK(lone.asked.size() == 2);
    CHECK(later.ending.value().error == try_elsewhere());
  }
  SUBCASE("the member is removed before it forwards the write") {
    lone.answer(1, node::Failed{kv::Failure::kDenied});
    lone.state.leader.reset();
    lone.state.phase = node::Phase::kStopped;
    lone.answer(2, node::Rejected());
    CHECK(seen.ending.value().error == try_elsewhere());
  }
  SUBCASE("the member stops") {
    lone.service.drain();
    CHECK(seen.ending.value().error == try_elsewhere());
  }
  SUBCASE("the read succeeds, and the follower lags later") {
    lone.answer(1, node::Failed{kv::Failure::kDenied});
    CHECK(lone.asked.size() == 2);
    lone.state.is_lagging = true;
    lone.pass({});
    Seen next;
    lone.open(next, any_put(), {.rotates = true});
    lone.pass(Duration::seconds(1));
    CHECK(next.ending.value().error == try_elsewhere());
    CHECK(!seen.ending);  // the first write was submitted, and may take effect
  }
  lone.service.verify();
}

TEST_CASE_FIXTURE(Following, "a sick follower gives each client the error that it can use") {
  lone.open(seen, Execute({kv::Range{.keys = {"key", {}}}}));
  lone.state.ailment = node::Ailment::kDiskFull;
  lone.pass({});
  CHECK(seen.ending.value().error == no_leader());
  Seen rotating;
  lone.open(rotating, any_put(), {.rotates = true});
  CHECK(rotating.ending.value().error == try_elsewhere());
}

TEST_CASE_FIXTURE(Following, "a sick follower ends the watches that are better served elsewhere") {
  Seen careful;
  lone.open(seen, OpenWatchStream());
  lone.open(careful, OpenWatchStream(), {.needs_leader = true});
  lone.state.ailment = node::Ailment::kSlowUplink;
  lone.pass({});
  CHECK(!careful.ending);
  lone.state.ailment = node::Ailment::kBehind;
  lone.pass({});
  CHECK(careful.ending.value().error == no_leader());
  CHECK(!seen.ending);
  lone.state.ailment = node::Ailment::kDiskFull;
  lone.pass({});
  CHECK(seen.ending.value().error == no_leader());
}

TEST_CASE_FIXTURE(Following,
                  "a rotating client's streams leave a member that has lost its leader") {
  Seen renewing, plain;
  lone.open(seen, OpenWatchStream(), {.rotates = true});
  lone.answer(1, node::Failed{kv::Failure::kDenied});
  lone.open(plain, OpenWatchStream());
  lone.service.on_message(lone.open(renewing, OpenKeepAliveStream(), {.rotates = true}),
                          RenewLease{7});
  lone.pass(Duration::seconds(10));
  CHECK((!seen.ending && !renewing.ending));
  lone.state.leader.reset();
  lone.pass({});
  lone.pass(Duration::seconds(10));
  CHECK(seen.ending.value().error == try_elsewhere());
  CHECK(renewing.ending.value().error == try_elsewhere());
  CHECK(!plain.ending);
}

TEST_CASE("a member without a leader keeps a stream for 70 ms, however short calls are") {
  LoneService lone({.store = {.call_timeout = Duration::milliseconds(100)}});
  Seen seen;
  lone.open(seen, OpenWatchStream(), {.rotates = true});
  lone.pass(Duration::milliseconds(69));
  CHECK(!seen.ending);
  lone.pass(Duration::milliseconds(1));
  CHECK(seen.ending.value().error == try_elsewhere());
}

TEST_CASE("a cancelled call counts until the node has answered, and only for its client") {
  LoneService lone;
  Seen greedy, other;
  for (int i = 0; i < 18; ++i) lone.service.cancel(lone.open(greedy, any_put(), {{.client = 1}}));
  CHECK(greedy.ending.value().error == too_many_requests());
  lone.open(other, any_put(), {{.client = 2}});
  lone.open(other, ListMembers(), {{.client = 1}});
  CHECK(!other.ending);
  for (std::size_t number = 1; number <= lone.asked.size(); ++number)
    lone.answer(number, node::Unknown());
  CHECK(lone.service.usage() == Service::Usage());
}

TEST_CASE("a watch stream polls only while its client reads") {
  LoneService lone;
  Seen seen{.unsent = Config().unsent_bytes + 1};
  const CallId call = lone.open(seen, OpenWatchStream());
  lone.service.on_message(call, CreateWatch{"key"});
  CHECK(is_any_of<node::Watch>(lone.asked.back()));
  seen.unsent = 0;
  lone.service.on_written(call);
  CHECK(is_any_of<node::Poll>(lone.asked.back()));
}

TEST_CASE("keep-alives beyond the memory of streams wait, and leave room for new streams") {
  LoneService lone;
  std::vector<Seen> streams(300);
  const std::size_t each = Config().keep_alive_window;
  for (Seen& seen : streams) {
    const CallId call = lone.open(seen, OpenKeepAliveStream());
    for (std::size_t i = 0; i < each; ++i) lone.service.on_message(call, RenewLease{1});
  }
  CHECK(lone.asked.size() < limits::kWaitingKeepAlives);

  for (std::size_t number = 1; number <= lone.asked.size(); ++number)
    lone.answer(number, node::LeaseTime());

  for (const Seen& seen : streams) CHECK(seen.replies.size() == each);
}

TEST_CASE("passwords wait until their bytes fill the queue, and then those of other clients do") {
  LoneService lone;
  HashQueue queue(lone);
  int refused = 0;
  const auto count = [&](const std::optional<Key>& key) { refused += key ? 0 : 1; };

  for (char i = 0; i < 100; ++i) queue.add("short", "salt", Key{i}, 1, count);
  queue.add(std::string(1 << 20, 'p'), "salt", Key{100}, 1, count);
  queue.add("short", "salt", Key{101}, 2, count);
  CHECK(refused == 0);

  queue.add("short", "salt", Key{102}, 1, count);
  CHECK(refused == 1);
  queue.verify();
}

TEST_CASE("a graceful stop ends streams at once, and waits for a write") {
  LoneService lone;
  Seen stream, write;
  lone.open(stream, OpenKeepAliveStream());
  lone.open(write, any_put());
  lone.service.drain();
  CHECK(stream.ending.value().error == server_stopped());
  CHECK(!lone.service.may_exit(false));
  lone.answer(1, node::Called{std::make_shared<kv::Outcome>()});
  CHECK(write.replies.size() == 1);
  CHECK(!lone.service.may_exit(false));
  REQUIRE(is_any_of<node::PrepareStop>(lone.asked.back()));
  lone.answer(lone.asked.size(), node::ReadyToStop());
  CHECK(lone.service.may_exit(false));
  CHECK(!lone.service.may_exit(true));
}

TEST_CASE("a stopped service lets go of a call that waits for a password's hash") {
  LoneService lone;
  Seen seen;
  lone.open(seen, SetPassword{"ann", "secret"});
  lone.service.stop();
  CHECK(seen.ending.value().error == server_stopped());
  CHECK(lone.service.usage() == Service::Usage());
}

TEST_CASE("a long password that replaces its bcrypt hash during a login is checked in full") {
  const std::string password(80, 'p');
  kv::Store store;
  store.users().apply({kv::SetUser{kv::kRoot, "$2a$04$" + std::string(53, 'a')}});
  store.users().apply({kv::Assign{kv::kRoot, kv::kRoot}});
  store.users().apply({kv::SetAuth{true}});
  LoneService lone;
  lone.data = &store;
  Authenticator authenticator({lone, lone, lone, lone, lone, lone}, {});

  authenticator.make_token({"root", password}, 0, [](const Or<Token>&) {});
  store.users().apply({kv::SetUser{kv::kRoot, std::string(49, '\x0f'), false}});
  authenticator.on_hashed(Key());

  CHECK(lone.hashed == std::vector{password.substr(0, 72), password});
}

}  // namespace
}  // namespace vesper::service
