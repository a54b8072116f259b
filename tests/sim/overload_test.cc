// Goodput and fairness of overloaded clusters, in simulated time.
#include <doctest/doctest.h>

#include "core/node/api/wire.h"
#include "sim/world/world.h"

namespace vesper::sim {
namespace overload {

constexpr Duration kMs = Duration::milliseconds(1);
constexpr Duration kSecond = Duration::seconds(1);

std::string bytes_of(const kv::Operation& operation) {
  std::vector<std::byte> bytes;
  kv::encode_operation(operation, bytes);
  return std::string(as_text(bytes));
}

std::string put_of(std::size_t size) {
  return bytes_of({kv::Put{"z", std::string(size, 'v')}});
}

// Returns a transaction that visits 2,000 keys: ten compares, each over the 200 keys of Bench.
std::string scan(bool writes) {
  const kv::Compare exist{.keys = {"k", "l"}, .relation = kv::Compare::Relation::kGreater};
  kv::Transaction transaction{.compares = std::vector(10, exist)};
  if (writes) transaction.success.push_back({kv::Put{"z", "1"}});
  return bytes_of({transaction});
}

WorldConfig machines() {
  WorldConfig config;
  config.nodes = 3;
  config.preformed = true;
  config.node.raft.election_timeout_min = kSecond;
  config.node.raft.election_timeout_max = kSecond * 2;
  config.node.store.slice_keys = 64;
  return config;
}

WorldConfig slow_links() {
  WorldConfig config = machines();
  config.network.delay = {.distribution = Distribution::kConstant, .min = kMs * 50};
  config.network.bandwidth = Bandwidth{10'000'000};
  return config;
}

WorldConfig slow_processors() {
  WorldConfig config = machines();
  config.cpu.per_key = Duration::microseconds(10);
  return config;
}

struct Load {
  std::string operation;
  Duration interval;  // zero: the next call follows the answer
  Duration timeout = kSecond * 2;
  std::vector<std::uint32_t> members = {0};  // the members to call in turn; 0 is the leader
  std::uint64_t client = 1;

  struct Tally {
    int in_time = 0;
    int refused = 0;
    int failed = 0;
    Duration slowest;  // the highest latency of a call that succeeded in time
  } tally = {};
};

class Bench : DirectClients {
 public:
  explicit Bench(WorldConfig config) : world(std::move(config), {&forwards}) {
    world.attach(*this);
    world.start();
    run(kSecond * 5);
    leader_ = world.leader().value();
    for (int key = 0; key < 200; ++key)
      world.ask(leader_, node::Call{bytes_of({kv::Put{"k" + std::to_string(key), "v"}})});
    run(kSecond * 2);
  }

  NodeId member(std::uint32_t number) const { return NodeId((leader_.value() + number) % 3); }
  void run(Duration time) { world.run_until(world.now() + time); }
  void send(Load& load) {
    const RequestId id(++requests_);
    const NodeId to = member(load.members[turns_[&load]++ % load.members.size()]);
    open_[id] = {&load, world.now()};
    hand(to, id, node::Call{load.operation, {}, {load.client, load.timeout}});
    world.after(load.timeout, [this, id, to] {
      if (open_.contains(id)) world.ask(to, node::Cancel{id});
    });
    if (load.interval > Duration()) world.after(load.interval, [this, &load] { send(load); });
  }

  struct Forwards : WorldObserver {
    void on_frame(Instant /*at*/, const FrameStep& step) override {
      if (step.kind == FrameStep::Kind::kSent && step.to == leader && step.bytes.size() > 50'000)
        ++count;
    }
    NodeId leader;
    int count = 0;
  } forwards;
  World world;

 private:
  void hand(NodeId to, RequestId id, const node::Request& request) {
    world.hand_request(to, id, request, {});
    world.wake(to);
  }
  void on_start() override {}
  void on_disconnect(NodeId /*node*/) override {}
  void on_event(const Event& /*event*/) override {}
  void on_answer(RequestId id, const node::Answer& answer) override {
    const auto [load, since] = open_.extract(id).mapped();
    const Duration took = world.now() - since;
    if (node::is_any_of<node::Called>(answer) && took <= load->timeout) {
      ++load->tally.in_time;
      load->tally.slowest = std::max(load->tally.slowest, took);
    } else {
      ++(node::is_any_of<node::Overloaded>(answer) ? load->tally.refused : load->tally.failed);
    }
    if (load->interval == Duration()) world.after(kMs, [this, next = load] { send(*next); });
  }

  NodeId leader_;
  std::uint64_t requests_ = 0;
  std::map<Load*, std::size_t> turns_;
  std::map<RequestId, std::pair<Load*, Instant>> open_;
};

// Sends `heavy` at five times the cluster's capacity, which is `per_second` calls a second. Another
// client sends `rare` twice a second. Returns the highest latency of that other client.
Duration check_goodput(const WorldConfig& config, Load heavy, int per_second,
                       std::string rare = put_of(10)) {
  Bench bench(config);
  heavy.interval = kSecond / (5 * per_second);
  Load light{.operation = std::move(rare), .interval = kMs * 500, .client = 2};
  bench.send(heavy);
  bench.send(light);
  bench.run(kSecond * 5);
  heavy.tally = {};
  bench.run(kSecond * 5);

  CHECK(heavy.tally.in_time >= per_second * 5 * 8 / 10);
  CHECK(heavy.tally.failed * 20 < heavy.tally.refused);
  CHECK(light.tally.refused + light.tally.failed == 0);
  return light.tally.slowest;
}

TEST_CASE("goodput stays when links are the limit") {
  for (const int size : {10'000, 100'000}) {
    CAPTURE(size);
    const std::string put = put_of(static_cast<std::size_t>(size));
    CHECK(check_goodput(slow_links(), {put}, 1'250'000 / size) < kSecond);
    check_goodput(slow_links(), {.operation = put, .members = {0, 1, 2}}, 1'250'000 / size);
  }
}

TEST_CASE("goodput stays when disks are the limit") {
  WorldConfig config = machines();
  config.disk.throughput = Bandwidth::of_bytes(2'000'000);
  check_goodput(config, {put_of(20'000)}, 100);
}

TEST_CASE("goodput stays when processors are the limit") {
  CHECK(check_goodput(slow_processors(), {scan(true)}, 50) < kMs * 300);
  CHECK(check_goodput(slow_processors(), {.operation = scan(true), .members = {0, 1, 2}}, 50) <
        kMs * 500);
}

TEST_CASE("a long read does not wait for the queue of another client") {
  CHECK(check_goodput(slow_processors(), {scan(false)}, 45, scan(false)) < kMs * 500);
}

TEST_CASE("a fast follower does not bury a slow leader in transactions") {
  WorldConfig config = machines();
  config.cpus[Bench(config).member(0)] = slow_processors().cpu;
  Bench bench(config);
  REQUIRE(config.cpus.contains(bench.member(0)));
  Load heavy{.operation = scan(true), .interval = kMs * 10, .members = {1}};
  Load light{.operation = put_of(10), .interval = kMs * 500, .timeout = kSecond * 5};
  bench.send(heavy);
  bench.send(light);
  bench.run(kSecond * 20);

  CHECK(light.tally.failed == 0);
  CHECK(heavy.tally.in_time > 800);
}

TEST_CASE("two clients get equal shares, however much each sends") {
  Bench bench(slow_links());
  Load greedy{.operation = put_of(50'000), .interval = kMs * 10};
  Load modest{.operation = put_of(10'000), .interval = kMs * 10, .client = 2};
  bench.send(greedy);
  bench.send(modest);
  bench.run(kSecond * 8);

  CHECK(modest.tally.in_time > greedy.tally.in_time * 4);
  CHECK(modest.tally.in_time < greedy.tally.in_time * 6);
}

TEST_CASE("patient writers are slowed beyond the call timeout, and each write is forwarded once") {
  Bench bench(slow_links());
  bench.forwards.leader = bench.member(0);
  Load load{.operation = put_of(1'000'000), .timeout = kSecond * 30, .members = {1}};
  for (int writer = 0; writer < 10; ++writer) bench.send(load);
  bench.run(kSecond * 20);

  CHECK(load.tally.refused + load.tally.failed == 0);
  CHECK(load.tally.in_time >= 19);
  CHECK(load.tally.slowest > bench.world.config().node.store.call_timeout);
  CHECK(bench.forwards.count <= load.tally.in_time + 2);
}

TEST_CASE("a forwarded put that finds no room waits at the leader") {
  WorldConfig config = machines();
  config.node.raft.uncommitted_bytes_max = 100'000;
  config.network.bandwidth = Bandwidth{1'000'000'000};  // so frames stay in order
  Bench bench(config);
  bench.forwards.leader = bench.member(0);
  Load load{.operation = put_of(60'000), .members = {1}};
  for (int writer = 0; writer < 4; ++writer) bench.send(load);
  bench.run(kSecond * 2);

  CHECK(load.tally.in_time > 50);
  CHECK(bench.forwards.count <= load.tally.in_time + 4);
}

TEST_CASE("a delete overtakes the puts that wait for room") {
  WorldConfig config = slow_links();
  config.node.raft.uncommitted_bytes_max = 15'000;
  Bench bench(config);
  Load puts{.operation = put_of(10'000)};
  Load deletes{.operation = bytes_of({kv::Delete{{"z", {}}}})};
  for (int writer = 0; writer < 10; ++writer) bench.send(puts);
  bench.send(deletes);
  bench.run(kSecond * 3);

  CHECK(puts.tally.slowest > kSecond);
  CHECK(deletes.tally.in_time > 15);
}

TEST_CASE("a pause of a busy cluster causes no refusal") {
  Bench bench(slow_links());
  Load load{.operation = put_of(25'000), .timeout = kSecond * 5, .members = {1}};
  for (int writer = 0; writer < 60; ++writer) bench.send(load);
  bench.run(kSecond * 3);
  SUBCASE("an election") {
    bench.world.crash(bench.member(0));
  }
  SUBCASE("a slow fsync") {
    for (const std::uint32_t each : {1U, 2U}) bench.world.stall_disk(bench.member(each), {});
    bench.run(kSecond * 2);
    for (const std::uint32_t each : {1U, 2U}) bench.world.mend_disk(bench.member(each));
  }
  load.tally.in_time = 0;
  bench.run(kSecond * 6);

  CHECK(load.tally.refused + load.tally.failed == 0);
  CHECK(load.tally.in_time > 120);
}

}  // namespace overload
}  // namespace vesper::sim
