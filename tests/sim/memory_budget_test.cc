// What simulated nodes do when their memory gets short.
#include <doctest/doctest.h>

#include "sim/world/world.h"

namespace vesper::sim::memory_budget_test {
namespace {

constexpr std::uint64_t kMebibyte = std::uint64_t{1} << 20;

// The answers to World::submit() go to a Frontend, so the tests must attach one.
struct DropsAnswers final : Frontend {
  void on_start() override {}
  void on_answer(RequestId /*id*/, const node::Answer& /*answer*/) override {}
  void after_turn() override {}
  Instant next_deadline() const override { return Instant::never(); }
  void on_resume() override {}
  void on_terminate() override {}
  void on_stop() override {}
  void on_crash() override {}
};

void run(World& world, std::int64_t ms) {
  world.run_until(world.now() + Duration::milliseconds(ms));
}

TEST_CASE("fragmentation at a voter lowers the limit of all, until it is gone") {
  WorldConfig config{.nodes = 3, .preformed = true};
  config.node.store.memory_limit = 256 * kMebibyte;
  DropsAnswers frontend;
  World world(config, {});
  world.attach({}, frontend);
  world.start();
  run(world, 3000);

  for (const auto& [fragmented, keys] : {std::pair(24U, 80U), {124, 30}, {900, 8}, {0, 80}}) {
    world.report({}, {.fragmentation = fragmented * kMebibyte});
    run(world, 2000);
    for (std::uint32_t id = 0; id < 3; ++id)
      CHECK(world.node(NodeId(id)).memory().keys_max / kMebibyte == std::uint64_t{keys});
  }
}

TEST_CASE("puts do not wait for a queue of long reads that keep compacted history") {
  WorldConfig config{.nodes = 1, .preformed = true};
  config.node.store.memory_limit = 32'000;
  config.node.store.slice_keys = 1;
  config.node.store.slice_pause = Duration::milliseconds(2);
  DropsAnswers frontend;
  World world(config, {});
  world.attach({}, frontend);
  const auto call = [&](const kv::Operation& operation) {
    std::vector<std::byte> bytes;
    kv::encode_operation(operation, bytes);
    world.submit({}, node::Call{as_text(bytes)});
  };
  world.start();
  run(world, 3000);
  for (int key = 0; key < 25; ++key) call({kv::Put{std::to_string(key)}});
  run(world, 1000);

  for (int i = 0; i < 200; ++i) call({kv::Range{{kv::kNoEnd, kv::kNoEnd}}});
  for (int i = 0; i < 10; ++i) {
    run(world, 100);
    call({kv::Put{"0", std::string(500, 'v')}});
  }
  run(world, 3000);

  CHECK(world.node({}).memory().reads > 0);
  CHECK(world.node({}).machine()->store().keys().revision() == 1 + 25 + 10);
}

}  // namespace
}  // namespace vesper::sim::memory_budget_test
