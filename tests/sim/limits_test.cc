// Tests the simulator's resource limits: the bandwidth and queues of links, the throughput of
// disks, and the CPU time of a node's turns.
#include <doctest/doctest.h>

#include <map>
#include <string>
#include <tuple>

#include "sim/run/runner.h"
#include "sim/scenario/parser.h"
#include "sim/scenario/serializer.h"
#include "sim/scenario/text.h"
#include "sim/world/pipe.h"

namespace vesper::sim::limits_test {
namespace {

using node::Lane;

Instant at_ms(std::int64_t count) {
  return Instant() + Duration::milliseconds(count);
}

Result<Scenario> parsed(const std::string& text) {
  return parse_scenario("version = 1\nname = 'a'\nduration = '4s'\ncluster.nodes = 3\n" + text,
                        "a");
}

struct Meter final : WorldObserver {
  void on_frame(Instant /*at*/, const FrameStep& step) override {
    const auto lane = std::tuple(step.from, step.to, node::lane_of(step.bytes));
    if (step.kind == FrameStep::Kind::kDeparted) queued[step.number] = step.queued;
    if (step.kind != FrameStep::Kind::kArrived) return;
    if (std::exchange(last[lane], step.number) > step.number) ++overtaken;
    const Duration each_byte = queued[step.number] / std::ssize(step.bytes);
    Duration& least = fastest.try_emplace({step.from, step.to}, each_byte).first->second;
    least = std::min(least, each_byte);
  }
  void on_busy(Instant at, NodeId node, Duration lasts) override { free_at[node] = at + lasts; }
  void on_turn_end(Instant at, const node::Node& node, const SimDisk& /*disk*/) override {
    if (at < free_at[node.config().id]) ++early_turns;
  }

  WorldCounts run(const std::string& text) {
    const RunResult result = run_scenario(parsed(text).value(), {.seed = 1, .observers = {this}});
    REQUIRE_MESSAGE(result.passed, result.detail);
    return result.counts;
  }

  std::map<std::uint64_t, Duration> queued;
  std::map<std::tuple<NodeId, NodeId, Lane>, std::uint64_t> last;
  std::map<std::pair<NodeId, NodeId>, Duration> fastest;  // least queueing time per byte
  std::map<NodeId, Instant> free_at;
  int overtaken = 0;
  int early_turns = 0;
};

TEST_CASE("two lanes share a pipe equally, and one alone gets all of it") {
  Pipe<Lane, char> pipe;
  pipe.set_bandwidth(at_ms(0), Bandwidth::of_bytes(1000));
  pipe.push(at_ms(0), Lane::kBulk, 1000, 'a');
  pipe.push(at_ms(0), Lane::kBulk, 10, 'b');
  pipe.push(at_ms(100), Lane::kControl, 50, 'c');

  CHECK_FALSE(pipe.pop(at_ms(199)));
  for (const auto& each : {std::pair(200, 'c'), std::pair(1050, 'a'), std::pair(1060, 'b')}) {
    REQUIRE(pipe.next_at() == at_ms(each.first));
    CHECK(pipe.pop(at_ms(each.first)) == each.second);
  }
  CHECK(pipe.next_at() == Instant::never());
}

TEST_CASE("only a link with a bandwidth keeps each lane in order") {
  Meter unlimited;
  Meter limited;

  unlimited.run("[[clients]]");
  limited.run("network.bandwidth = '1MB/s'\n[[clients]]");

  CHECK(unlimited.overtaken > 0);
  CHECK(limited.overtaken == 0);
}

// If the node is destroyed too early, this test may pass unless it is built with ASan.
TEST_CASE("an observer can read a crashing node while the node's queued frames are dropped") {
  struct Reader final : WorldObserver {
    void on_opened(Instant, const node::Node& node) override { nodes[node.config().id] = &node; }
    void on_crash(Instant, NodeId node) override { nodes.erase(node); }
    void on_frame(Instant, const FrameStep& step) override {
      if (step.kind != FrameStep::Kind::kDropped) return;
      CHECK(nodes.at(step.from)->config().id == step.from);
      ++dropped;
    }
    std::map<NodeId, const node::Node*> nodes;
    int dropped = 0;
  } reader;
  const auto scenario = parsed(
      "network.bandwidth = '20kB/s'\n[[clients]]\ncount = 4\nput = 1\nvalue_bytes = 5000\n"
      "[[step]]\nat = '3s'\ndo = 'crash'\nnode = 'all'");

  run_scenario(scenario.value(), {.seed = 1, .observers = {&reader}});

  CHECK(reader.dropped > 0);
}

TEST_CASE("no step lifts the bandwidth of a link") {
  Meter meter;

  meter.run(R"(network.bandwidth = '1MB/s'
               link = [{from = 'n0', to = 'n1', bandwidth = '100kB/s'}]
               step = [{at = '0s', do = 'network', bandwidth = '1GB/s'}, {at = '2s', do = 'calm'}]
               [service])");

  CHECK(meter.fastest.at({NodeId(0), NodeId(1)}) == Duration::microseconds(10));
  CHECK(meter.fastest.at({NodeId(1), NodeId(0)}) == Duration::microseconds(1));
}

TEST_CASE("a full queue is dropped, and the cluster goes on") {
  const std::string load =
      "network.bandwidth = '100kB/s'\n[[clients]]\ncount = 8\nvalue_bytes = 2000";

  CHECK(Meter().run(load).overflows == 0);
  CHECK(Meter().run("network.queue = '5kB'\n" + load).overflows > 0);
}

TEST_CASE("a disk's throughput bounds the writes") {
  const std::string load = "[[clients]]\nput = 1\nvalue_bytes = 10000";

  CHECK(Meter().run(load).put_successes > 100);
  CHECK(Meter().run("disk.throughput = '100kB/s'\n" + load).put_successes <= 40);
}

TEST_CASE("each cost keeps a node busy, and it takes no turn meanwhile") {
  for (const std::string cost : {"per_input", "per_kib", "per_key"}) {
    CAPTURE(cost);
    Meter meter;

    const WorldCounts counts = meter.run("cpu.n1." + cost + " = '3ms'\n[[clients]]\ncalls = true");

    CHECK(counts.late_turns > 0);
    CHECK(meter.early_turns == 0);
    CHECK(meter.free_at[NodeId(0)] == Instant());
  }
}

TEST_CASE("limits have units and ranges, which single machines inherit") {
  const Scenario scenario = parsed(R"(network = {bandwidth = ['1Mbit/s', '1.5MB/s'], queue = '2KiB'}
      link = [{from = 'n0', to = 'n1', queue = '2kB'}]
      disk = {size = ['1GB', '1GiB'], n1.throughput = '1MiB/s'}
      cpu = {per_key = ['1us', '1ms'], n2.per_kib = '1us'})")
                                .value();

  const Scenario one = drawn(scenario, 5);

  CHECK(scenario.network.bandwidth == Range(Bandwidth{1'000'000}, Bandwidth{12'000'000}));
  CHECK(one.network.queue.value() == Size{2048});
  CHECK(one.links[0].link.bandwidth.value() == one.network.bandwidth.value());
  CHECK(one.disks.at(1).size.value() == one.disk.size.value());
  CHECK(one.cpus.at(2).per_key.value() == one.cpu.per_key.value());
  for (const Scenario& each : {scenario, one})
    CHECK(parse_scenario(serialize_scenario(each), "again").value() == each);
}

TEST_CASE("sizes, bandwidths and durations are read as people write them") {
  for (const char* text : {"300 MiB", "300Mi", "300M", "300mib", "314572800"})
    CHECK(parse_size(text).value() == Size{300 << 20});
  for (const char* text : {"10Mbps", "10mbit", "10 Mb/s", "0.01 Gbit/s", "1.25MBps"})
    CHECK(parse_bandwidth(text).value() == Bandwidth{10'000'000});
  for (const char* text : {"1m30s", "1 min 30 s", "1.5min", "90 sec", "0.025h"})
    CHECK(parse_duration(text).value() == Duration::seconds(90));
  for (const char* text : {"1m30", "1 0s", "s", "1s-1s", "4000000h", "30"})
    CHECK_FALSE(parse_duration(text).ok());
}

TEST_CASE("a wrong limit is refused with what was expected") {
  for (const auto& each : std::map<std::string, std::string>{
           {"network.bandwidth = '10MB'", "such as \"10Mbit/s\""},
           {"network.bandwidth = '10mbps'", R"("10Mbit/s" or "10MB/s")"},
           {"network.bandwidth = '10M/s'", "such as \"10Mbit/s\""},
           {"network.bandwidth = '1bit/s'", "from 8kbit/s to 1000Gbit/s"},
           {"network.bandwidth = ['0bit/s', '1Mbit/s']", "begins above 0"},
           {"disk.size = -300", "such as \"300MiB\""},
           {"disk.size = '2000GB'", "at most 1000GB"},
           {"disk.size = '17179869184GiB'", "a size"},
           {"cpu.per_key = '2s'", "from 0s to 1s"},
           {"cpu.n3.per_key = '1us'", "below n3"}}) {
    const Result<Scenario> result = parsed(each.first);

    REQUIRE_FALSE_MESSAGE(result.ok(), each.first);
    CHECK_MESSAGE(result.error().message.find(each.second) != std::string::npos,
                  result.error().message);
  }
}

}  // namespace
}  // namespace vesper::sim::limits_test
