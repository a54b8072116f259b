// The coverage of a search: each mark counts how often its event happened, and nothing else.
#include "sim/check/coverage/coverage.h"

#include <doctest/doctest.h>

#include <string>

#include "sim/run/runner.h"
#include "sim/scenario/parser.h"

namespace vesper::sim::coverage_test {
namespace {

Marks marks_of(const std::string& text) {
  const auto scenario = parse_scenario("version = 1\nname = \"m\"\nseed = 5\n" + text, "m");
  REQUIRE_MESSAGE(scenario.ok(), (scenario.ok() ? std::string() : scenario.error().message));
  const RunResult result = run_scenario(scenario.value(), {.seed = 5, .observers = {}});
  CHECK_MESSAGE(result.passed, result.violation << ": " << result.detail);
  return result.marks;
}

constexpr const char* kCalm = R"(
duration = "5s"
[cluster]
nodes = 3
[[clients]]
count = 2
keys = 4
rate = "40/s"
put = 1.0
)";

TEST_CASE("the report lists the pairs of features that no run has combined") {
  const auto with = [](const std::string& keys) {
    return marks_of("duration = \"2s\"\n[cluster]\nnodes = 3\n" + keys);
  };
  const auto lists = [](const FeaturePairs& pairs, const std::string& text) {
    return std::ranges::count(pairs.never_met(), text) == 1;
  };
  FeaturePairs pairs;
  pairs.add(with("named = true\n"));
  pairs.add(with("lease_reads = true\n"));
  pairs.add(with("[[step]]\nat = \"1s\"\ndo = \"clock\"\nnode = \"n0\"\njump = \"1s\"\n"));
  CHECK(lists(pairs, "etcd's flags with lease reads"));
  CHECK(lists(pairs, "etcd's flags with clock fault"));
  CHECK(lists(pairs, "restore with any feature"));
  CHECK(!lists(pairs, "bootstrap with lease reads"));
  CHECK(!lists(pairs, "lease reads with clock fault"));  // vesper forbids this pair

  pairs.add(with("named = true\nlease_reads = true\n"));
  CHECK(!lists(pairs, "etcd's flags with lease reads"));
}

}  // namespace

TEST_CASE("a run without faults reaches only the marks of its election") {
  const Marks marks = marks_of(kCalm);
  CHECK(marks["leader elected"] == 1);
  CHECK(marks["election"] >= 1);
  for (const Mark mark :
       {Mark("crash"), Mark("restart"), Mark("pause"), Mark("partition"), Mark("one direction cut"),
        Mark("frame lost"), Mark("snapshot made"), Mark("snapshot installed"),
        Mark("transfer started"), Mark("put tried again"), Mark("clock drift"),
        Mark("leader change under load"), Mark("lease read"), Mark("follower read")}) {
    CAPTURE(mark.name());
    CHECK(marks[mark] == 0);
  }
}

TEST_CASE("a full disk does not count as a slow disk") {
  constexpr const char* kFull = R"(
[[step]]
at = "2s"
do = "disk-full"
node = "n0"
[[step]]
at = "3s"
do = "disk-room"
node = "n0"
)";
  constexpr const char* kSlow = R"(
[[step]]
at = "4s"
do = "disk"
node = "n0"
sync = "20ms"
)";
  CHECK(marks_of(std::string(kCalm) + kFull)["disk slowed"] == 0);
  CHECK(marks_of(std::string(kCalm) + kFull + kSlow)["disk slowed"] == 1);
}

TEST_CASE("faults are counted one by one") {
  const Marks marks = marks_of(std::string(kCalm) + R"(
[[step]]
at = "1s"
do = "crash"
node = "leader"
as = "old"
[[step]]
at = "2s"
do = "restart"
node = "old"
[[step]]
at = "2500ms"
do = "pause"
node = "n0"
[[step]]
at = "2600ms"
do = "resume"
node = "n0"
[[step]]
at = "3s"
do = "partition"
groups = [["n0"], ["rest"]]
[[step]]
at = "3100ms"
do = "heal"
[[step]]
at = "4s"
do = "transfer"
)");
  CHECK(marks["crash"] == 1);
  CHECK(marks["restart"] == 1);
  CHECK(marks["all nodes down"] == 0);
  CHECK(marks["pause"] == 1);
  CHECK(marks["partition"] == 1);
  CHECK(marks["frame lost"] > 0);
  CHECK(marks["leader elected"] >= 3);
  CHECK(marks["transfer started"] == 1);
  CHECK(marks["transfer done"] == 1);
}

TEST_CASE("snapshots, sessions and reads of each kind are seen") {
  const Marks marks = marks_of(R"(
duration = "12s"
[cluster]
nodes = 3
snapshot_entries = 20
trailing_entries = 0
lease_reads = true
[[clients]]
count = 4
keys = 4
rate = "60/s"
put = 0.5
sessions = true
twice = 0.3
follower_reads = 0.5
[[step]]
at = "2s"
do = "crash"
node = "follower[0]"
as = "away"
[[step]]
at = "8s"
do = "restart"
node = "away"
)");
  for (const Mark mark :
       {Mark("snapshot made"), Mark("snapshot piece sent"), Mark("snapshot installed"),
        Mark("log cut"), Mark("whole log cut"), Mark("restart from a snapshot"),
        Mark("put tried again"), Mark("retry given the first answer"), Mark("follower read"),
        Mark("lease read")}) {
    CAPTURE(mark.name());
    CHECK(marks[mark] > 0);
  }
  CHECK(marks["crash"] == 1);
}

TEST_CASE("the report adds up the runs, and names the marks that no run reached") {
  Marks one;
  one.hit("crash", 3);
  one.hit("pause");
  Marks other;
  other.hit("crash");
  Coverage coverage;
  coverage.add(one, Duration::seconds(1));
  coverage.add(other, Duration::seconds(1));
  coverage.add(Marks(), Duration::seconds(1));

  const std::string report = coverage.report();
  CHECK(report.find("\ncrash                                      2   66.6 %           4\n") !=
        std::string::npos);
  CHECK(report.find("\npause                                      1   33.3 %           1\n") !=
        std::string::npos);
  const std::size_t never = report.find("\nnever happened: cluster formed, restart, ");
  CHECK(never != std::string::npos);
  CHECK(report.find(" crash,", never) == std::string::npos);
  const std::string json = coverage.json();
  CHECK(json.starts_with("{\"runs\": 3, \"reached\": {\"crash\": {\"runs\": 2, \"times\": 4}"));
  CHECK(json.find("\"never_reached\": [\"cluster formed\"") != std::string::npos);
}

}  // namespace vesper::sim::coverage_test
