// Sessions at their real limits, which the simulator's small clusters never reach.
#include <doctest/doctest.h>

#include <ctime>
#include <vector>

#include "core/snapshot/loader.h"
#include "core/snapshot/writer.h"

namespace vesper::kv::full_sessions_test {
namespace {

TEST_CASE("a snapshot of the most sessions, each with an owner and the most numbers, is loaded") {
  StateMachine machine;
  Index index;
  std::vector<std::byte> command;
  const auto apply = [&] {
    index = index.next();
    VESPER_CHECK(machine.apply(index, SharedBytes::copy_of(command)).value() == Verdict::kApplied);
    command.clear();
  };
  for (std::uint64_t owner = 1; owner <= limits::kSessions; ++owner) {
    encode_register(command, OwnerId(owner));
    apply();
    const SessionId session(index.value());
    for (std::uint64_t number = 1; number <= limits::kSessionNumbers; ++number) {
      encode_put(as_bytes("k"), as_bytes("1"), command,
                 IdempotencyKey{session, RequestNumber(number)});
      apply();
    }
  }
  storage::SnapshotHeader end;
  end.cluster = ClusterId(7);
  end.last.term = Term(1);
  end.last.index = index;
  const SharedBytes file =
      node::whole_snapshot(end, raft::Configuration::of_founders({Incarnation(1)}), machine);

  node::SnapshotLoader loader(file.size(), end.cluster, {});

  REQUIRE(loader.feed(file.view()).ok());
  REQUIRE(loader.finish().ok());
  CHECK(loader.take_machine().state_hash() == machine.state_hash());
}

TEST_CASE("the time to open a session does not grow with the older sessions of other owners") {
  const auto time_beside = [](std::uint64_t others) {
    Sessions sessions;
    for (std::uint64_t i = 1; i <= others; ++i) sessions.open(Index(i), OwnerId(1 + i));
    const std::clock_t begin = std::clock();
    for (std::uint64_t i = 1; i <= 50'000; ++i) sessions.open(Index(others + i), OwnerId(1));
    return std::clock() - begin;
  };

  CHECK(time_beside(2000) < 20 * time_beside(0));
}

}  // namespace
}  // namespace vesper::kv::full_sessions_test
