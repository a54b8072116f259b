// A put with a ttl gives its key a lease of its own.
#include <doctest/doctest.h>

#include "core/store/state_machine.h"

namespace vesper::kv::own_lease_test {
namespace {

struct Expiring {
  // Runs in slices of one step, so that a delete of several keys would be swept.
  std::optional<Failure> write(const Operation& operation, std::uint64_t memory_max = 0) {
    Execution execution;
    execution.begin(operation, store, memory_max);
    for (Work work(1); !execution.run(store, work); work = Work(1)) store.verify();
    store.verify();
    return execution.failure();
  }
  LeaseId lease_of(std::string_view key) const { return store.get(key)->fields().lease; }

  Store store;
};

TEST_CASE_FIXTURE(Expiring, "an own lease ends with each kind of write to its key") {
  const Operation writes[] = {
      {Put{"k", "v"}}, {Put{.key = "k", .ttl = 9}}, {Delete{{"k", {}}}}, {Delete{{"a", "z"}}}};
  for (const Operation& each : writes) {
    for (const char* const key : {"b", "c", "d"}) write({Put{key}});
    write({Put{.key = "k", .ttl = 5}});
    const LeaseId lease = lease_of("k");
    REQUIRE(store.lease(lease)->seconds == 5);

    write(each);

    CHECK_FALSE(store.lease(lease));
    CHECK(store.lease_count() == (least_ttl(each) == 0 ? 0 : 1));
  }
}

TEST_CASE_FIXTURE(Expiring, "an own lease takes no other key, and its end deletes only its key") {
  write({Put{.key = "k", .ttl = 5}});
  write({Put{"other"}});

  CHECK(write({Put{"other", "", lease_of("k")}}) == Failure::kLeaseNotFound);
  CHECK_FALSE(write({Revoke{lease_of("k")}}));

  CHECK(store.size() == 1);
  CHECK(store.lease_count() == 0);
}

TEST_CASE_FIXTURE(Expiring, "a put that keeps or names the key's own lease keeps the ttl") {
  write({Put{.key = "k", .ttl = 5}});
  for (const bool keeps : {true, false}) {
    const LeaseId before = lease_of("k");

    CHECK_FALSE(write({Put{.key = "k", .lease = keeps ? 0 : before, .keeps_lease = keeps}}));

    CHECK_FALSE(store.lease(before));
    CHECK(store.lease(lease_of("k"))->seconds == 5);
  }
}

TEST_CASE_FIXTURE(Expiring, "an own lease spares a client's lease that has its id") {
  const LeaseId taken = own_lease_id(3, 2);  // the grant takes the serial 2
  write({Grant{taken, 60}});

  write({Put{.key = "k", .ttl = 5}});

  CHECK(lease_of("k") == taken - 1);
  CHECK(store.lease(taken)->seconds == 60);
}

TEST_CASE_FIXTURE(Expiring, "a full store takes an overwrite with a ttl, but no new key") {
  write({Put{"k", "v"}});
  const std::uint64_t full = store.memory();

  CHECK_FALSE(write({Put{.key = "k", .value = "w", .ttl = 5}}, full));
  CHECK_FALSE(write({Put{.key = "k", .value = "x", .ttl = 5}}, full));
  CHECK(write({Put{.key = "new", .ttl = 5}}, full) == Failure::kNoSpace);
}

TEST_CASE_FIXTURE(Expiring, "a lease stays its key's own through a checkpoint and a snapshot") {
  write({Put{.key = "k", .ttl = 5}});
  const Lease lease = *store.lease(lease_of("k"));
  store.apply({Duration::seconds(1), {{lease.id, lease.serial, Duration::seconds(4)}}});
  std::vector<std::byte> snapshot;
  store.begin_capture();
  REQUIRE_FALSE(store.capture_next(SIZE_MAX / 2, snapshot));
  store = Store();
  ByteView bytes = snapshot;
  REQUIRE(store.load(bytes).ok());
  CHECK(store.lease(lease.id)->deadline == Duration::seconds(4));

  write({Delete{{"k", {}}}});

  CHECK(store.lease_count() == 0);
}

// Every member must choose the same id for a stored entry, also in later releases.
TEST_CASE("the id of an own lease never changes") {
  CHECK(own_lease_id(2, 2) == 0x78882a0e02c7736b);
  CHECK(own_lease_id(300, 5000) == 0x4b071c672c05edd6);
}

TEST_CASE("an entry with a ttl needs cluster version 7") {
  std::vector<std::byte> operation;
  encode_operation({Transaction{.failure = {{Put{.key = "k", .ttl = 5}}}}}, operation);
  std::vector<std::byte> entry;
  encode_call({.operation = operation}, entry);

  CHECK(StateMachine({}, kVersion7).apply(Index(1), SharedBytes::copy_of(entry)).ok());
  CHECK_FALSE(StateMachine({}, kVersion6).apply(Index(1), SharedBytes::copy_of(entry)).ok());
}

}  // namespace
}  // namespace vesper::kv::own_lease_test
