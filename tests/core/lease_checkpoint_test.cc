// Lease checkpoints in the Raft log, the store and its snapshots.
#include <doctest/doctest.h>

#include "core/offline/restoration.h"
#include "core/store/state_machine.h"

namespace vesper::kv::lease_checkpoint_test {
namespace {

constexpr Duration kClock = Duration::seconds(3);
constexpr Duration kDeadline = Duration::seconds(8);

SharedBytes command_of(const LeaseCheckpoint& checkpoint) {
  std::vector<std::byte> bytes;
  encode_lease_checkpoint(checkpoint, bytes);
  return SharedBytes::copy_of(bytes);
}

struct Checkpointed {
  Checkpointed() {
    store.grant(1, 10);
    store.grant(2, 10);
    serial = store.lease(1)->serial;
    memory = store.memory();
    store.apply({kClock, {{1, serial, kDeadline}}});
  }
  Store store;
  Revision serial = 0;
  std::uint64_t memory = 0;
};

TEST_CASE_FIXTURE(Checkpointed, "a deadline comes and goes, and changes nothing else of a lease") {
  CHECK(store.lease(1)->deadline == kDeadline);
  CHECK(store.memory() == memory);

  store.apply({{}, {{1, serial, {}}}});

  CHECK(store.lease(1)->deadline == Duration());
  CHECK(store.lease(1)->serial == serial);
  CHECK(store.lease(1)->seconds == 10);
  CHECK(store.lease_clock() == kClock);
}

TEST_CASE_FIXTURE(Checkpointed, "a checkpoint spares a newer lease with the same id") {
  Work work = Work::unlimited();
  REQUIRE(store.revoke(1, work));
  store.grant(1, 10);

  store.apply({kClock, {{1, serial, kDeadline}, {7, serial, kDeadline}}});

  CHECK(store.lease(1)->deadline == Duration());
  CHECK(store.lease_count() == 2);
}

TEST_CASE_FIXTURE(Checkpointed, "a snapshot that arrives byte by byte has the checkpoints") {
  store.alarms().apply({.alarm = {1, AlarmKind::kNoSpace}, .is_raised = true});
  std::vector<std::byte> bytes;
  store.begin_capture();
  while (store.capture_next(SIZE_MAX, bytes)) continue;
  REQUIRE(bytes.size() == store.capture_bytes());

  Store loaded;
  for (std::size_t used = 0, arrived = 1; arrived <= bytes.size(); ++arrived) {
    ByteView rest = ByteView(bytes).subspan(used, arrived - used);
    REQUIRE(loaded.load(rest).ok());
    used = arrived - rest.size();
  }

  CHECK(loaded.state_hash() == store.state_hash());
  CHECK(loaded.lease_clock() == kClock);
  CHECK(loaded.lease(1)->deadline == kDeadline);
}

TEST_CASE_FIXTURE(Checkpointed, "a restore gives each lease its full time") {
  StateMachine machine = StateMachine::of(std::move(store));

  node::restore_state({}, machine, {});

  CHECK(machine.store().lease(1)->deadline == Duration());
}

TEST_CASE("a checkpoint is invalid before version 4, with a lease twice, or with a negative time") {
  const auto is_applied = [](ClusterVersion version, const LeaseCheckpoint& checkpoint) {
    return StateMachine({}, version).apply(Index(1), command_of(checkpoint)).ok();
  };
  CHECK(is_applied(migration::kVersion4, {kClock, {{1, 2, kDeadline}}}));
  CHECK_FALSE(is_applied(migration::kVersion3, {kClock, {{1, 2, kDeadline}}}));
  CHECK_FALSE(is_applied(migration::kVersion4, {kClock, {{1, 2, kDeadline}, {1, 2, {}}}}));
  CHECK_FALSE(is_applied(migration::kVersion4, {kClock, {{1, 2, Duration::seconds(-1)}}}));
  CHECK_FALSE(is_applied(migration::kVersion4, {Duration::seconds(-1), {}}));
}

}  // namespace
}  // namespace vesper::kv::lease_checkpoint_test
