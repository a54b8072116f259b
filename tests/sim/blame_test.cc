// Which faults excuse a cluster that cannot work, and which do not.
#include "sim/check/liveness/blame.h"

#include <doctest/doctest.h>

#include <string>

#include "tests/sim/three_nodes.h"

namespace vesper::sim::blame_test {
namespace {

// Three nodes that have run for four seconds, and the ledger of their faults.
struct Bench {
  FaultLedger faults{3};
  World world;
  Crowd crowd{world};

  Bench() : world(three_nodes(), {&faults}) {
    world.start();
    run(4);
    REQUIRE_FALSE(blame().is_stuck);
  }
  void run(std::int64_t seconds) { world.run_until(world.now() + Duration::seconds(seconds)); }
  Blame blame() const { return find_blame(world, faults, whole_cluster(world)); }
  bool says(const std::string& text) const { return blame().text.find(text) != std::string::npos; }
};

TEST_CASE("a cluster with a working majority is not stuck, even if a node is missing") {
  Bench bench;
  bench.world.crash(NodeId(2));

  CHECK_FALSE(bench.blame().is_stuck);
  CHECK(bench.blame().text.empty());
}

TEST_CASE("each missing node is named with its fault and the time of the fault") {
  Bench bench;
  bench.world.crash(NodeId(0));
  bench.run(1);
  bench.world.pause(NodeId(1));

  CHECK(bench.blame().is_stuck);
  CHECK(bench.blame().is_proved);
  CHECK(bench.blame().text ==
        "needs 2 of {n0, n1, n2}; n0: it has been down since 4.000 s; "
        "n1: it has been paused since 5.000 s");
  bench.world.resume(NodeId(1));
  CHECK_FALSE(bench.blame().is_stuck);
}

TEST_CASE("a stalled, full or wiped disk explains why its node is missing") {
  Bench bench;
  bench.world.stall_disk(NodeId(0), storage::DiskLane::kLog);
  bench.world.wipe(NodeId(1));
  CHECK(bench.blame().is_proved);
  CHECK(bench.says("n0: its disk has been stalled since 4.000 s"));
  CHECK(bench.says("n1: its disk was wiped at 4.000 s"));

  bench.world.mend_disk(NodeId(0));
  CHECK_FALSE(bench.blame().is_stuck);
  bench.world.set_disk_room(NodeId(0), SimDisk::Room{.bytes = 0, .is_in_place = true});
  bench.run(5);
  CHECK(bench.says("n0: its disk has been full since 4.000 s"));
  CHECK(bench.blame().is_proved);
}

TEST_CASE("a disk that stalls only snapshots is not an excuse") {
  Bench bench;
  bench.world.crash(NodeId(1));
  bench.world.stall_disk(NodeId(0), storage::DiskLane::kBackground);
  CHECK_FALSE(bench.blame().is_stuck);
}

TEST_CASE("damage to a disk explains why a log is in doubt") {
  Bench bench;
  for (const NodeId node : {NodeId(0), NodeId(1)}) {
    bench.world.crash(node);
    bench.world.damage(node, DamagePart::kFirstRecord);
    bench.world.restart(node);
  }
  CHECK(bench.blame().is_proved);
  CHECK(bench.says("n1: its log is in doubt until a leader of a term above "));
  CHECK(bench.says("; its disk was damaged at 4.000 s"));
}

TEST_CASE("a node that stopped itself is an excuse only if its disk had a fault") {
  Bench bench;
  bench.world.refuse(NodeId(0), {.operation = DiskOperation::kSync, .lasts = true});
  bench.run(1);
  bench.world.crash(NodeId(1));
  REQUIRE(bench.world.has_stopped(NodeId(0)));
  CHECK(bench.blame().is_proved);
  CHECK(bench.says("n0: it stopped itself at 4."));

  // The same node, but this time its disk gave no error.
  bench.faults.on_start(bench.world.now(), NodeId(0), 1);
  bench.faults.on_stopped(bench.world.now(), NodeId(0), {ErrorCode::kIo, "tired"});

  CHECK(bench.blame().is_stuck);
  CHECK_FALSE(bench.blame().is_proved);
  CHECK(bench.says("n0: it stopped itself at 5.000 s: tired (no fault explains it)"));
}

TEST_CASE("a stop because of a full disk is excused, even if the disk has room again") {
  const World world(three_nodes(), {});
  FaultLedger faults(3);
  faults.on_fault(Instant(), DiskFilled{.node = NodeId(0), .bytes = 0, .is_in_place = false});
  faults.on_fault(Instant(), DiskFault{DiskFault::Kind::kHasRoom, NodeId(0)});
  faults.on_stopped(Instant(), NodeId(0), {ErrorCode::kNoSpace, "no space left"});
  CHECK(faults.explains_stop(world, NodeId(0)));

  faults.on_start(Instant(), NodeId(0), 2);
  faults.on_stopped(Instant(), NodeId(0), {ErrorCode::kNoSpace, "no space left"});
  CHECK_FALSE(faults.explains_stop(world, NodeId(0)));
}

TEST_CASE("a node that is no member may stop for that reason, but not for a disk error") {
  Bench bench;
  FaultLedger faults(4);
  const auto is_explained = [&](NodeId node, ErrorCode code) {
    faults.on_stopped(Instant(), node, {code, "stopped"});
    return faults.explains_stop(bench.world, node);
  };

  CHECK(is_explained(NodeId(3), ErrorCode::kMismatch));
  CHECK_FALSE(is_explained(NodeId(3), ErrorCode::kIo));
  CHECK_FALSE(is_explained(NodeId(0), ErrorCode::kMismatch));
  faults.on_wipe(Instant(), NodeId(0));  // a later fault explains nothing
  CHECK_FALSE(faults.explains_stop(bench.world, NodeId(0)));
}

TEST_CASE("a node's word that it was removed, or that a mount covers it, is not believed") {
  Bench bench;
  const auto is_explained = [&](ErrorCode code) {
    bench.faults.on_stopped(bench.world.now(), NodeId(0), {code, "stopped"});
    return bench.faults.explains_stop(bench.world, NodeId(0));
  };
  CHECK_FALSE(is_explained(ErrorCode::kRemoved));
  CHECK_FALSE(is_explained(ErrorCode::kUnavailable));
  CHECK_FALSE(is_explained(ErrorCode::kCovered));

  bench.faults.on_fault(bench.world.now(), ProcessFault{ProcessFault::Kind::kMounted, NodeId(0)});
  CHECK(is_explained(ErrorCode::kCovered));
  bench.faults.on_start(bench.world.now(), NodeId(0), 3);
  CHECK_FALSE(is_explained(ErrorCode::kCovered));

  bench.world.wipe(NodeId(0));
  CHECK(is_explained(ErrorCode::kUnavailable));
  CHECK_FALSE(is_explained(ErrorCode::kRemoved));
}

TEST_CASE("a link that loses all frames from some number on separates its nodes") {
  const RunResult result = run_text(std::string(kThreeNodes) +
                                    "[[link]]\nfrom = \"n0\"\nto = \"n1\"\nlose = [\"20..\"]\n" +
                                    step_at("6s", "do = \"crash\"\nnode = \"n2\""));
  CHECK_MESSAGE(result.passed, result.violation << ": " << result.detail);
  CHECK(result.stuck.find("; n0 and n1 do not hear each other, because message ") !=
        std::string::npos);
}

TEST_CASE("a cut explains why working nodes do not hear each other") {
  Bench bench;
  bench.world.crash(NodeId(0));
  bench.run(1);
  bench.world.cut(NodeId(1), NodeId(2));

  CHECK(bench.blame().is_proved);
  CHECK(bench.says("; n1 and n2 do not hear each other, since 5.000 s"));
}

TEST_CASE("a cluster must work if its faults leave a majority, even if they never end") {
  const RunResult result =
      run_text(std::string(kThreeNodes) +
               step_at("3s", "do = \"disk-stall\"\nnode = \"n0\"\nlane = \"log\""));
  CHECK_MESSAGE(result.passed, result.violation << ": " << result.detail);
  CHECK(result.stuck.empty());
}

TEST_CASE("a run whose faults leave no majority passes, and says which faults are the reason") {
  const RunResult result =
      run_text(std::string(kThreeNodes) +
               step_at("3s", "do = \"disk-stall\"\nnode = [\"n0\", \"n1\"]\nlane = \"log\""));
  CHECK_MESSAGE(result.passed, result.violation << ": " << result.detail);
  CHECK(result.stuck ==
        "needs 2 of {n0, n1, n2}; n0: its disk has been stalled since 3.000 s; "
        "n1: its disk has been stalled since 3.000 s");
}

TEST_CASE("a stopped clock is not an excuse") {
  const RunResult result =
      run_text(std::string(kThreeNodes) +
               step_at("3s", "do = \"clock\"\nnode = \"all\"\nstands_still = true") +
               step_at("4s", "do = \"crash\"\nnode = \"leader\""));
  CHECK(result.violation == "progress");
  CHECK(result.stuck.empty());
}

TEST_CASE("poor links of a node that has never led do not excuse the lack of a leader") {
  const RunResult result =
      run_text(std::string(kThreeNodes) + step_at("0s", "do = \"network\"\ndrop = 0.01") +
               step_at("0s", "do = \"clock\"\nnode = \"all\"\nstands_still = true") +
               step_at("0s", "do = \"link\"\nfrom = \"n0\"\nto = \"rest\"\ndrop_bulk = 1.0"));
  CHECK(result.violation == "progress");
  CHECK(result.stuck.empty());
}

}  // namespace
}  // namespace vesper::sim::blame_test
