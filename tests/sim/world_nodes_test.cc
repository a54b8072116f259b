// Difficult cases for nodes in a simulated world: a crash while the cluster forms, a long backlog
// to apply, a leader whose disk hangs.
#include <doctest/doctest.h>

#include <map>
#include <vector>

#include "sim/clients/crowd.h"
#include "sim/clients/operator.h"
#include "sim/world/world.h"

namespace vesper::sim::world_nodes_test {
namespace {

constexpr Duration kSecond = Duration::seconds(1);

WorldConfig config_of(std::uint64_t seed, std::uint32_t nodes) {
  WorldConfig config;
  config.seed = seed;
  config.nodes = nodes;
  config.node.wal.segment_bytes = 64 * 1024;
  return config;
}

void run(World& world, Duration time) {
  world.run_until(world.now() + time);
}

TEST_CASE("a crash at any moment while a cluster forms leaves directories that open") {
  for (const std::uint32_t nodes : {1U, 3U}) {
    for (std::uint64_t seed = 1; seed <= 300; ++seed) {
      CAPTURE(nodes);
      CAPTURE(seed);
      World world(config_of(seed, nodes), {});
      world.start();
      run(world,
          Duration::microseconds(static_cast<std::int64_t>(seed) * (nodes == 1 ? 50 : 1500)));
      for (std::uint32_t id = 0; id < nodes; ++id) world.crash(NodeId(id));
      for (std::uint32_t id = 0; id < nodes; ++id) world.restart(NodeId(id));

      run(world, kSecond * 10);

      for (std::uint32_t id = 0; id < nodes; ++id) REQUIRE_FALSE(world.has_stopped(NodeId(id)));
      REQUIRE(world.leader().has_value());
    }
  }
}

// A client that chose at random missed the only working node for 14 seconds (seed 803515810701 of a
// hunt).
TEST_CASE("a client that knows no leader asks one node after another") {
  struct Asked final : WorldObserver {
    std::vector<NodeId> nodes;
    void on_invoke(Instant, const Operation& operation) override {
      nodes.push_back(operation.node);
    }
    void on_retry(Instant, OperationId, NodeId node) override { nodes.push_back(node); }
    void on_register(Instant, ClientId, NodeId node) override { nodes.push_back(node); }
  } asked;
  WorldConfig config = config_of(1, 5);
  config.clients.push_back({.put = Parts{1'000'000}, .stray = Parts{0}, .sessions = true});
  World world(config, {&asked});
  Crowd crowd(world);
  world.start();
  run(world, kSecond * 4);
  for (std::uint32_t id = 0; id < config.nodes; ++id) world.crash(NodeId(id));
  run(world, kSecond * 4);
  asked.nodes.clear();

  run(world, kSecond * 60);

  REQUIRE(asked.nodes.size() > 10);
  for (std::size_t i = 2; i < asked.nodes.size(); ++i) {
    CHECK(asked.nodes[i].value() == (asked.nodes[i - 1].value() + 1) % config.nodes);
  }
}

TEST_CASE("a long backlog of committed entries is applied in turns, and the leader stays") {
  struct Turns final : WorldObserver {
    std::map<NodeId, std::uint64_t> in_event;
    std::uint64_t most = 0;
    void on_applied(Instant, const node::NodeView& view, const raft::Entry&,
                    const node::Applied&) override {
      most = std::max(most, ++in_event[view.id]);
    }
    void on_event_end(Instant, std::uint64_t) override { in_event.clear(); }
  } turns;
  constexpr std::size_t kEntries = 3 * limits::kCommittedEntries;
  WorldConfig config = config_of(1, 3);
  config.node.wal.segment_bytes = 4 * 1024 * 1024;
  for (std::uint32_t id = 0; id < 3; ++id) {
    config.presets[NodeId(id)] = {.hard_state = {Term(1), {}},
                                  .entry_terms = std::vector<Term>(kEntries, Term(1))};
  }
  World world(config, {&turns});
  world.start();

  run(world, kSecond * 5);

  CHECK(turns.most <= limits::kCommittedEntries);
  REQUIRE(world.leader().has_value());
  for (std::uint32_t id = 0; id < 3; ++id) {
    CHECK(world.view(NodeId(id)).applied == Index(kEntries + 1));
    CHECK(world.view(NodeId(id)).term == Term(2));
  }
}

TEST_CASE("a leader whose disk hangs refuses puts when too many bytes are unwritten") {
  struct Answers final : WorldObserver {
    int done = 0;
    int overloaded = 0;
    void on_answer(Instant, OperationId, const node::Answer& answer) override {
      done += std::holds_alternative<node::PutDone>(answer) ? 1 : 0;
      overloaded += std::holds_alternative<node::Overloaded>(answer) ? 1 : 0;
    }
  } answers;
  WorldConfig config = config_of(1, 3);
  config.preformed = true;
  config.node.unwritten_bytes_max = 4 * 1024;
  World world(config, {&answers});
  Crowd crowd(world);
  world.start();
  run(world, kSecond * 3);
  REQUIRE(world.leader().has_value());
  const NodeId leader = *world.leader();
  crowd.put(leader, "k", "0", kSecond);  // lifts the fence of the idle leader
  run(world, Duration::milliseconds(50));
  const DiskSpec usual = config.disk;
  DiskSpec hung = usual;
  hung.sync.min = hung.sync.mean = kSecond * 3600;
  world.set_disk(leader, hung);

  for (int i = 0; i < 200; ++i) {
    crowd.put(leader, "k", "\"" + std::to_string(i) + std::string(100, '.') + '"', kSecond);
    run(world, Duration::milliseconds(10));
  }

  CHECK(world.leader() == leader);
  CHECK(answers.done > 20);
  CHECK(answers.overloaded > 100);
}

// Removes the leader of a cluster of two. Returns after how many events it stops. `damage_after`:
// after this many events, a bit in its memory flips.
std::uint64_t remove_leader(std::uint64_t seed, std::uint64_t damage_after,
                            WorldObserver& observer) {
  WorldConfig config = config_of(seed, 2);
  config.preformed = true;
  config.node.check_interval = kSecond;
  World world(config, {&observer});
  Crowd crowd(world);
  world.start();
  run(world, kSecond * 3);
  const NodeId leader = world.leader().value();
  crowd.put(leader, "k", "\"v\"", kSecond);
  run(world, kSecond);
  Operator admin(world);
  admin.want_members({NodeId(1 - leader.value())});
  std::uint64_t events = 0;
  while (!world.has_stopped(leader)) {
    if (events == damage_after) REQUIRE(world.alter(leader, "k", std::nullopt));
    world.step();
    ++events;
  }
  return events;
}

TEST_CASE("a node that stops because it was removed does not stop again for another reason") {
  struct Stops final : WorldObserver {
    std::vector<ErrorCode> reasons;
    std::size_t times = 0;
    void on_stopped(Instant, NodeId, const Error& reason) override {
      reasons.push_back(reason.code);
    }
    void on_node_event(Instant, const node::NodeEvent& event) override {
      if (std::holds_alternative<node::Stopped>(event.body)) ++times;
    }
  };
  // A node checks its memory only in some turns. In some of these runs, that is its last turn.
  for (std::uint64_t seed = 1; seed <= 30; ++seed) {
    CAPTURE(seed);
    Stops sound;
    const std::uint64_t last = remove_leader(seed, UINT64_MAX, sound);
    Stops damaged;
    REQUIRE(remove_leader(seed, last - 1, damaged) == last);
    CHECK(damaged.reasons == std::vector{ErrorCode::kRemoved});
    CHECK(damaged.times == 1);
  }
}

}  // namespace
}  // namespace vesper::sim::world_nodes_test
