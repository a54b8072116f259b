// The checkers of promotions and of the room for votes, tested with the behaviour of nodes that
// break their rules.
#include <doctest/doctest.h>

#include <string>
#include <vector>

#include "sim/check/safety/promotions.h"
#include "sim/check/safety/room.h"
#include "tests/sim/fed_checker.h"

namespace vesper::sim::check_room_test {
namespace {

using testing::entry;

Instant at(std::int64_t ms) {
  return Instant() + Duration::milliseconds(ms);
}

node::NodeView view_of(std::uint32_t id, std::uint64_t last = 0) {
  node::NodeView view;
  view.id = NodeId(id);
  view.role = id == 0 ? node::Role::kLeader : node::Role::kFollower;
  view.last = Index(last);
  return view;
}

template <class Checker>
std::string invariant(const Checker& checker) {
  return checker.violation() ? checker.violation()->invariant : "none";
}

}  // namespace

TEST_CASE("a new voter has every entry that its leader's log had a while ago") {
  const auto learner = raft::Configuration::of_founders({Incarnation(1), Incarnation(2)})
                           .with_learner("n2")
                           .value()
                           .with_incarnation(NodeId(2), Incarnation(3))
                           .value();
  const auto promoted = learner.with_change({.promote = {NodeId(2)}, .remove = {}}).value();
  for (const std::uint64_t has : {9U, 10U}) {
    PromotionChecker checker(3, Duration::milliseconds(100));
    checker.on_configuration(at(0), view_of(0), Index(1), learner);
    checker.on_ready(at(10), view_of(0, 10), {});
    checker.on_ready(at(20), view_of(2, has), {});
    checker.on_ready(at(150), view_of(0, 20), {});
    checker.on_configuration(at(200), view_of(0, 21), Index(21), promoted);
    CHECK(invariant(checker) == (has < 10 ? "promotion" : "none"));
  }
}

TEST_CASE("on a full disk, entries leave room for votes and for a new leader's first entry") {
  constexpr std::uint64_t kReserve = 4096;
  raft::Ready command;
  command.entries = {entry(5, 1)};
  raft::Ready noop;
  noop.entries = {raft::Entry::make({Term(1), Index(5)}, raft::EntryKind::kNoop, {})};
  struct {
    const raft::Ready& ready;
    bool was_full;
    std::uint64_t room;
    const char* expected;
  } const rows[] = {{command, true, 2048, "none"},  {command, true, 1536, "vote-room"},
                    {command, false, 1536, "none"}, {noop, true, 1024, "none"},
                    {noop, true, 512, "vote-room"}, {raft::Ready(), true, 512, "none"}};
  for (const auto& row : rows) {
    CAPTURE(row.room);
    RoomChecker checker(2, kReserve);
    node::NodeView view = view_of(1);
    view.log_full = row.was_full;
    view.log_room = 3000;
    checker.on_ready(at(1), view, {});
    view.log_full = true;
    view.log_room = row.room;
    checker.on_ready(at(2), view, row.ready);
    CHECK(invariant(checker) == row.expected);
  }
}

}  // namespace vesper::sim::check_room_test
