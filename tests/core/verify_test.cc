// verify() accepts what correct callers build, and ends the process if a caller breaks a rule that
// the class does not check itself.
#include <doctest/doctest.h>

#include "core/raft/raft.h"
#include "core/store/state_machine.h"
#include "tests/net/death.h"

namespace vesper::verify_test {
namespace {

// Checks that `verify` aborts the process with a message that contains `assertion`.
template <class Verify>
void check_fails(Verify verify, std::string_view assertion) {
  const net_test::Death death = net_test::death_of(verify);
  INFO(death.said);
  CHECK(death.signal == SIGABRT);
  CHECK(death.said.find(assertion) != std::string::npos);
}

TEST_CASE("a log that is truncated without telling Durability fails") {
  raft::Log log({raft::Entry::make({Term(1), Index(1)}, raft::EntryKind::kNoop, {})});
  raft::Durability durability({.term = Term(1)}, log.last_index());
  log.truncate_from(Index(1));
  check_fails([&] { durability.verify(log); }, "collected_ <= log.last_index()");
  durability.truncate_from(Index(1));
  durability.verify(log);
}

TEST_CASE("members that are in force must be those of the log's entry") {
  const auto founders = raft::Configuration::of_founders({Incarnation(7)});
  std::vector<std::byte> payload;
  founders.with_learner("a").value().encode(payload);
  const raft::Log log(
      {raft::Entry::make({Term(1), Index(1)}, raft::EntryKind::kConfiguration, payload)});
  raft::Configurations in_force(Index(0), founders);
  check_fails([&] { in_force.verify(log); }, "stack_");
  in_force.append(Index(1), founders.with_learner("b").value());
  check_fails([&] { in_force.verify(log); }, "encodes(");
  in_force.truncate_from(Index(1));
  in_force.append(Index(1), founders.with_learner("a").value());
  in_force.verify(log);
}

TEST_CASE("a member that is sent a snapshot must need one, and hold the log") {
  raft::Progress progress(NodeId(1), Index(1), 4);
  progress.begin_snapshot();
  progress.sending.emplace(Instant(), raft::SnapshotId{.last = {Term(1), Index(5)}, .bytes = 100});
  check_fails([&] { progress.verify(); }, "holds_log");
  progress.holds_log = true;
  progress.verify();
}

TEST_CASE("a key's lease must exist") {
  kv::Store store;
  store.put({.key = "k", .value = "v", .lease = 7});
  store.commit();
  check_fails([&] { store.verify(); }, "lease(fields.lease)");
  store.grant(7, 10);
  store.verify();
}

TEST_CASE("a sweep must know how many keys it deletes") {
  const auto sweeping = [](std::int64_t count) {
    kv::Store store;
    for (const char* const key : {"a", "b", "c"}) store.put({.key = key, .value = "v"});
    store.commit();
    store.begin_sweep({"a", "c"}, count);
    store.commit();
    return store;
  };
  sweeping(2).verify();
  check_fails([&] { sweeping(3).verify(); }, "keys_left");
}

TEST_CASE("a store stays consistent while it grows, deletes, compacts and frees in slices") {
  kv::Store store;
  for (int i = 0; i < 300; ++i) {
    store.put({.key = std::to_string(i * 7 % 200), .value = "v"});
    store.commit();
  }
  store.begin_sweep({"1", "5"}, store.keys().count({"1", "5"}));
  store.commit();
  while (store.keys().is_sweeping()) {
    store.put({.key = "9", .value = "meanwhile"});
    store.commit();
    store.verify();
    kv::Work work(20);
    store.sweep(work);
  }
  store.compact(store.keys().revision());
  for (kv::Work work(20); store.free(INT64_MAX, work); work = kv::Work(20)) store.verify();
  store.verify();
  CHECK(store.keys().compacted_memory() == 0);
}

TEST_CASE("a user's roles must exist") {
  kv::Users users;
  users.apply({kv::SetUser{.user = "u"}});
  users.apply({kv::Assign{.user = "u", .role = "r"}});
  check_fails([&] { users.verify(); }, "roles_.contains(role)");
  users.apply({kv::AddRole{"r"}});
  users.verify();
}

TEST_CASE("no session is newer than the applied entries") {
  kv::Sessions sessions;
  sessions.open(Index(5));
  sessions.verify(Index(5));
  check_fails([&] { sessions.verify(Index(4)); }, "last_use_ <= newest");
}

}  // namespace
}  // namespace vesper::verify_test
