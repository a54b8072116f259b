// Draws the recordings of a small simulated cluster, and compares the picture with what happened.
#include "sim/replay/timeline.h"

#include <doctest/doctest.h>
#include <fmt/format.h>
#include <rapidjson/document.h>

#include <algorithm>
#include <map>
#include <ranges>

#include "sim/picture/picture.h"
#include "tests/sim/recorded_cluster.h"

namespace vesper::sim::timeline_test {
namespace {

using recorded_cluster::Clocks;
using recorded_cluster::kNodes;
using Cluster = recorded_cluster::World;

constexpr std::int64_t kLatency = 2000;  // all times of a picture are microseconds
constexpr std::int64_t kSecond = 1'000'000;
constexpr ReplayOptions kOptions{.program = recorded_cluster::kProgram};

// The wall clocks are seconds off, and the monotonic clocks drift far more than real ones.
constexpr std::array<Clocks, kNodes> kBadClocks{{
    {.uptime = Duration::seconds(90'000), .drift_ppm = 1000, .wall_error = Duration::seconds(7)},
    {.uptime = Duration::seconds(5), .drift_ppm = -2000, .wall_error = Duration::seconds(-3)},
    {.uptime = Duration::seconds(400), .wall_error = Duration::milliseconds(20)},
}};

recorded_cluster::Setup with_clocks(std::array<Clocks, kNodes> clocks) {
  return {.recorded = kNodes, .latency = Duration::microseconds(kLatency), .clocks = clocks};
}

// What the page reads from the records of a picture (Picture::Kind).
struct Page {
  explicit Page(const std::string& json) {
    rapidjson::Document document;
    REQUIRE_FALSE(document.Parse(json.c_str()).HasParseError());
    thinned = document["thinned"].GetUint64();
    for (const auto& record : document["records"].GetArray()) read(record);
  }
  void read(const rapidjson::Value& record) {
    enum Kind : std::uint8_t { kEvent, kFrame, kFate, kLife = 7, kFault, kOperation = 13 };
    constexpr int kUnrecorded = 7;
    const int kind = record[0].GetInt();
    if (kind == kEvent) {
      REQUIRE(record[2].GetInt64() >= 0);
      end += record[2].GetInt64();
    } else if (kind == kFrame) {
      under_way[record[1].GetUint64()] = end;
    } else if (kind == kFate) {
      const auto sent = under_way.extract(record[1].GetUint64());
      const auto fate = static_cast<FrameStep::Kind>(record[2].GetInt());
      if (fate == FrameStep::Kind::kArrived) delays.push_back(end - sent.mapped());
      ++fates[fate];
    } else if (kind == kFault) {
      faults.emplace(record[1].GetString(), end);
    } else if (kind == kLife && record[2].GetInt() == kUnrecorded) {
      unrecorded.emplace(record[1].GetUint(), end);
    } else if (kind == kOperation) {
      ++operations;
    }
  }
  // The time of the first fault whose text begins so; -1: there is none.
  std::int64_t time_of(const std::string& text) const {
    const auto found = faults.lower_bound(text);
    return found != faults.end() && found->first.starts_with(text) ? found->second : -1;
  }

  std::int64_t end = 0;
  std::uint64_t thinned = 0;
  std::size_t operations = 0;
  std::map<std::uint64_t, std::int64_t> under_way;
  std::vector<std::int64_t> delays;
  std::map<FrameStep::Kind, std::size_t> fates;
  std::map<std::string, std::int64_t> faults;
  std::map<std::uint32_t, std::int64_t> unrecorded;
};

std::string json_of(const std::vector<ByteView>& files) {
  return picture_of_recordings(files, kOptions, "test", {});
}

bool is_near(std::int64_t time, std::int64_t expected) {
  return std::abs(time - expected) <= kSecond / 10;
}

TEST_CASE("recordings from one machine keep their true times, also for identical frames") {
  Cluster cluster(recorded_cluster::kRoom, with_clocks({}));
  cluster.run(3000);

  Page page(json_of(cluster.files()));

  REQUIRE(page.delays.size() > 1000);
  CHECK(std::ranges::min(page.delays) == kLatency);
  CHECK(std::ranges::max(page.delays) <= kLatency + 1000);  // a node reads its clock in its turn
  CHECK(page.fates.size() == 1);
  CHECK(page.end == 3 * kSecond);
  CHECK(page.faults.empty());
  CHECK(page.unrecorded.empty());
}

TEST_CASE("with wrong and drifting clocks, each frame arrives about one latency after it is sent") {
  Cluster cluster(recorded_cluster::kRoom, with_clocks(kBadClocks));
  cluster.run(8000);

  Page page(json_of(cluster.files()));

  REQUIRE(page.delays.size() > 1000);
  CHECK(std::ranges::min(page.delays) > 0);
  CHECK(std::ranges::max(page.delays) < 3 * kLatency);
  CHECK(page.fates.size() == 1);
  CHECK(page.under_way.size() < 10);
  CHECK(is_near(page.end, 8 * kSecond));
  CHECK(page.faults.empty());
}

TEST_CASE("no frame arrives before it is sent if the clocks drift by more than a round trip") {
  auto clocks = kBadClocks;
  clocks[0].drift_ppm = 100'000;
  Cluster cluster(recorded_cluster::kRoom, with_clocks(clocks));
  cluster.run(3000);

  const Page page(json_of(cluster.files()));

  // A frame that the picture took before its sending would stay under way.
  CHECK(page.delays.size() > 1000);
  CHECK(page.under_way.size() < 10);
}

TEST_CASE("the order of the recordings does not change the picture") {
  Cluster cluster(recorded_cluster::kRoom, with_clocks(kBadClocks));
  cluster.run(1000);
  cluster.start(1);
  cluster.run(500);
  std::vector<ByteView> files = cluster.files();
  const std::string json = json_of(files);

  std::ranges::reverse(files);

  CHECK((json_of(files) == json));
}

TEST_CASE("a stalled leader, and its successor that is cut off, appear at their times") {
  Cluster cluster(recorded_cluster::kRoom, with_clocks(kBadClocks));
  cluster.run(2000);
  const std::uint32_t first = cluster.paused = cluster.leader();
  cluster.run(2000);
  const std::uint32_t second = cluster.leader();
  cluster.paused = kNodes;
  cluster.run(1000);
  cluster.cut_off = second;
  cluster.run(2000);
  cluster.cut_off = kNodes;
  cluster.run(2000);

  Page page(json_of(cluster.files()));

  CHECK(is_near(page.time_of(fmt::format("stall n{} for ", first)), 2 * kSecond));
  CHECK(is_near(page.time_of(fmt::format("resume n{}", first)), 4 * kSecond));
  CHECK(page.time_of("clog") == -1);
  CHECK(page.unrecorded.empty());
  CHECK(is_near(page.time_of(fmt::format("cut n{} -> n{}", second, first)), 5 * kSecond));
  // The link is known to work again when its next frame arrives.
  CHECK(page.time_of(fmt::format("mend n{} -> n{}", second, first)) > 7 * kSecond - kSecond / 10);
  CHECK(page.time_of(fmt::format("mend n{} -> n{}", second, first)) < 8 * kSecond);
  CHECK(page.time_of(fmt::format("cut n{} -> n{}", first, 3 - first - second)) == -1);
  CHECK(page.fates[FrameStep::Kind::kDropped] > 20);
}

TEST_CASE("frames that a stalled node never gets show no cut link") {
  Cluster cluster(recorded_cluster::kRoom, with_clocks(kBadClocks));
  cluster.run(2000);
  const std::uint32_t node = cluster.paused = cluster.cut_off = (cluster.leader() + 1) % kNodes;
  cluster.run(3000);
  cluster.paused = cluster.cut_off = kNodes;
  cluster.run(1000);

  Page page(json_of(cluster.files()));

  CHECK(is_near(page.time_of(fmt::format("stall n{} for ", node)), 2 * kSecond));
  CHECK(page.time_of("cut") == -1);
  CHECK(page.fates[FrameStep::Kind::kNotRunning] > 20);
}

TEST_CASE("frames that arrive late at a running node show a clogged link") {
  Cluster cluster(recorded_cluster::kRoom, with_clocks(kBadClocks));
  cluster.run(2000);
  const std::uint32_t leader = cluster.leader();
  const std::uint32_t node = cluster.clogged = (leader + 1) % kNodes;
  cluster.run(1000);
  cluster.clogged = kNodes;
  cluster.run(1000);

  const Page page(json_of(cluster.files()));

  CHECK(is_near(page.time_of(fmt::format("clog n{} -> n{}", leader, node)), 2 * kSecond));
  CHECK(is_near(page.time_of(fmt::format("unclog n{} -> n{}", leader, node)), 3 * kSecond));
  CHECK(page.time_of("stall") == -1);
  CHECK(page.fates.size() == 1);
}

TEST_CASE("a life after a reboot follows the earlier life, although its clocks say otherwise") {
  Cluster cluster(recorded_cluster::kRoom, with_clocks(kBadClocks));
  cluster.run(2000);
  const std::uint32_t node = (cluster.leader() + 1) % kNodes;
  cluster.kill(node);
  cluster.run(1000);
  cluster.reboot(node, {.uptime = Duration::seconds(-2), .wall_error = Duration::seconds(-60)});
  cluster.run(2000);
  std::vector<ByteView> files = cluster.files();

  Page whole(json_of(files));
  files.erase(files.begin() + node + 1);
  Page without_second_life(json_of(files));

  CHECK(is_near(whole.time_of(fmt::format("crash n{}", node)), 2 * kSecond));
  CHECK(is_near(whole.time_of(fmt::format("restart n{}", node)), 3 * kSecond));
  CHECK(whole.faults.size() == 2);
  CHECK(whole.fates[FrameStep::Kind::kNotRunning] > 10);
  CHECK(is_near(without_second_life.unrecorded[node], 2 * kSecond));
  CHECK(without_second_life.faults.empty());
  CHECK(without_second_life.fates.size() == 1);
}

TEST_CASE("no frame to a node without a recording counts as lost") {
  Cluster cluster;
  cluster.run(2000);

  const Page page(json_of(cluster.files()));

  CHECK(page.unrecorded == decltype(page.unrecorded){{1, 0}, {2, 0}});
  CHECK(page.fates.size() == 1);
  CHECK(page.faults.empty());
  CHECK(page.operations > 100);
}

TEST_CASE("a long picture is thinned out, and keeps an early stall") {
  Cluster cluster(recorded_cluster::kRoom, with_clocks({}));
  cluster.run(1000);
  cluster.paused = 2;
  cluster.run(1000);
  cluster.paused = kNodes;
  cluster.run(50'000);

  const Page page(json_of(cluster.files()));

  CHECK(page.thinned > Picture::kEventsMost / 10);
  CHECK(page.time_of("stall n2 for 1.001s") == kSecond);
  CHECK(page.end == 52 * kSecond);
}

TEST_CASE("a real run takes faults and operations from its surroundings, and finds other stalls") {
  Cluster cluster(recorded_cluster::kRoom, with_clocks({}));
  for (const std::uint32_t paused : {kNodes, 0U, kNodes, 1U, kNodes}) {
    cluster.paused = paused;
    cluster.run(1000);
  }
  std::vector<ByteView> files = cluster.files();
  files[2] = files[2].first(20);
  Scenario scenario;
  scenario = drawn(scenario, 1);
  const RunResult result{.at = Instant() + Duration::seconds(4)};
  const Instant pause = Instant() + Duration::milliseconds(500);
  const Surroundings around{
      .scenario = scenario,
      .result = result,
      .origin = Instant() + Clocks().uptime + Duration::milliseconds(500),
      .told = {{pause, [&](WorldObserver& to) { to.on_pause(pause, NodeId(0)); }},
               {pause, [&](WorldObserver& to) { to.on_invoke(pause, {.id = OperationId(1)}); }}}};

  const Page page(picture_of_real_run(files, kOptions, around));

  CHECK(page.time_of("stall n0") == -1);
  CHECK(page.time_of("stall n1") == 5 * kSecond / 2);
  CHECK(page.operations == 1);
  CHECK(page.unrecorded.contains(2));
  CHECK(page.end == 4 * kSecond);
}

}  // namespace
}  // namespace vesper::sim::timeline_test
