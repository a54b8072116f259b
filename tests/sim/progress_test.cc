// When a cluster without progress is a violation, and when it is excused.
#include "sim/check/liveness/progress.h"

#include <doctest/doctest.h>

#include <string>

namespace vesper::sim::progress_test {
namespace {

Instant at(std::int64_t milliseconds) {
  return Instant() + Duration::milliseconds(milliseconds);
}

// A leader within 100 ms, an answer to each request within 40 ms.
struct Watched {
  ProgressChecker checker{
      3, {.elect = Duration::milliseconds(100), .request = Duration::milliseconds(40)}};
  Situation situation{.has_majority = true, .has_leader = true, .last_fault_at = {}};

  // Calls the checker once per millisecond, from `from` up to and including `to`.
  void watch(std::int64_t from, std::int64_t to) {
    for (std::int64_t now = from; now <= to; ++now) checker.observe(at(now), situation);
  }
  void ask(std::uint64_t request, std::uint32_t node, std::int64_t now) {
    checker.on_request_taken(at(now), NodeId(node), RequestId(request));
  }
  void answer(std::uint64_t request, std::uint32_t node, std::int64_t now) {
    checker.on_request_answered(at(now), NodeId(node), RequestId(request), {});
  }
  bool is_fine() const { return !checker.violation(); }
  std::string invariant() const { return is_fine() ? "none" : checker.violation()->invariant; }
};

// --- Leaders ---

TEST_CASE("a majority without a leader for longer than the bound is a violation") {
  Watched cluster;
  cluster.situation.has_leader = false;

  cluster.watch(0, 100);
  CHECK(cluster.is_fine());
  cluster.watch(101, 101);

  REQUIRE(cluster.invariant() == "progress");
  CHECK(cluster.checker.violation()->at == at(101));
  CHECK(cluster.checker.violation()->detail.find("elected no leader") != std::string::npos);
}

TEST_CASE("without a majority no leader is required, and the time starts again") {
  Watched cluster;
  cluster.situation.has_leader = false;

  cluster.watch(0, 90);
  cluster.situation.has_majority = false;
  cluster.watch(91, 1000);
  cluster.situation.has_majority = true;
  cluster.watch(1001, 1101);
  CHECK(cluster.is_fine());
  cluster.watch(1102, 1102);

  CHECK(cluster.invariant() == "progress");
}

TEST_CASE("a cluster that loses its leader has the full time again to elect one") {
  Watched cluster;

  cluster.watch(0, 500);
  cluster.situation.has_leader = false;
  cluster.watch(501, 601);
  CHECK(cluster.is_fine());
  cluster.situation.has_leader = true;
  cluster.watch(602, 700);
  cluster.situation.has_leader = false;
  cluster.watch(701, 801);
  CHECK(cluster.is_fine());
  cluster.watch(802, 802);

  CHECK(cluster.invariant() == "progress");
}

TEST_CASE("after a fault, an election has its full time again") {
  Watched cluster;
  cluster.situation.has_leader = false;

  cluster.watch(0, 99);
  cluster.situation.last_fault_at = at(99);
  cluster.watch(100, 199);
  CHECK(cluster.is_fine());
  cluster.watch(200, 200);

  CHECK(cluster.invariant() == "progress");
}

// --- Requests ---

TEST_CASE("a node must answer each request within the time limit") {
  struct {
    std::int64_t answered_at;
    const char* expected;
  } const rows[] = {{140, "none"}, {142, "request-hangs"}};
  for (const auto& row : rows) {
    Watched cluster;
    cluster.ask(1, 1, 100);

    cluster.watch(100, row.answered_at - 1);
    cluster.answer(1, 1, row.answered_at);
    cluster.watch(row.answered_at, 300);

    CHECK(cluster.invariant() == row.expected);
  }
}

TEST_CASE("each request has its own deadline, in whatever order requests are answered") {
  Watched cluster;
  for (std::uint64_t id = 1; id <= 3; ++id)
    cluster.ask(id, 0, 100 + 10 * static_cast<std::int64_t>(id));

  cluster.answer(2, 0, 135);
  cluster.answer(1, 0, 136);
  cluster.watch(136, 170);
  CHECK(cluster.is_fine());
  cluster.watch(171, 171);

  CHECK(cluster.invariant() == "request-hangs");
}

TEST_CASE("a process that ended or was paused does not have to answer, all others do") {
  struct Disturbance {
    const char* why;
    void (*happen)(ProgressChecker& checker);
    const char* expected;
  };
  const Disturbance disturbances[] = {
      {"nothing happened", [](ProgressChecker&) {}, "request-hangs"},
      {"it crashed", [](ProgressChecker& to) { to.on_crash(at(110), NodeId(1)); }, "none"},
      {"it started", [](ProgressChecker& to) { to.on_start(at(110), NodeId(1), 2); }, "none"},
      {"it stopped itself",
       [](ProgressChecker& to) {
         to.on_stopped(at(110), NodeId(1), {ErrorCode::kIo, "sync"});
       },
       "none"},
      {"it was held", [](ProgressChecker& to) { to.on_pause(at(110), NodeId(1)); }, "none"},
      {"the network failed it", [](ProgressChecker& to) { to.on_fault(at(110), NetworkFault()); },
       "request-hangs"},
      {"another node crashed", [](ProgressChecker& to) { to.on_crash(at(110), NodeId(2)); },
       "request-hangs"},
  };

  for (const Disturbance& disturbance : disturbances) {
    CAPTURE(disturbance.why);
    Watched cluster;
    cluster.ask(1, 1, 100);
    disturbance.happen(cluster.checker);
    cluster.watch(110, 500);
    CHECK(cluster.invariant() == disturbance.expected);
  }
}

TEST_CASE("a violation contains the time at which it was found") {
  Watched cluster;
  cluster.ask(1, 0, 100);

  cluster.watch(141, 141);

  REQUIRE_FALSE(cluster.is_fine());
  CHECK(cluster.checker.violation()->at == at(141));
  CHECK(cluster.checker.violation()->detail == "n0 has not answered a request for 41 ms");
}

}  // namespace
}  // namespace vesper::sim::progress_test
