// Properties of whole clusters, as their clients see them. They use only the public header.
#include <doctest/doctest.h>
#include <vesper/property.h>

#include <algorithm>
#include <map>

namespace vesper::property::cluster_test {
namespace {

TEST_CASE("a term has one leader, and all nodes catch up") {
  const auto plans = gen::plan(gen::txn({"a", "b", "c"}), {.faults_max = 8});
  const auto property = [](Simulation& simulation, const Plan<Txn>& plan) {
    std::map<std::uint64_t, std::size_t> leaders;
    simulation.always("a term has one leader", [&](const State& state) {
      const std::vector<Node> nodes = state.nodes();
      for (std::size_t i = 0; i < nodes.size(); ++i) {
        if (nodes[i].is_leader && leaders.emplace(nodes[i].term, i).first->second != i)
          return false;
      }
      return true;
    });
    simulation.eventually("all nodes have the newest revision", [](const State& state) {
      return std::ranges::all_of(
          state.nodes(), [&](const Node& node) { return node.revision == state.revision(); });
    });
    simulation.run(plan, [](Client& client, const Txn& txn) { return client.commit(txn); });
    RC_ASSERT(!leaders.empty());
  };
  CHECK(check("nodes agree", plans, property));
}

TEST_CASE("an acknowledged write is read and watched, and a rejected one never appears") {
  int all_rejected = 0;
  const auto property = [&](Simulation& simulation, const Plan<bool>& plan) {
    int writes = 0;
    std::map<std::string, bool> must_exist;
    simulation.always("each write has its outcome", [&](const State& state) {
      return std::ranges::all_of(must_exist, [&](const auto& each) {
        return state.get(each.first).exists() == each.second;
      });
    });
    simulation.run(plan, [&](Client& client, bool watches) -> Task<> {
      const std::string key = std::to_string(++writes) + "/";
      try {
        co_await client.put(key, "value");
      } catch (const Rejected&) {
        must_exist[key] = false;
        ++all_rejected;
        throw;
      }
      must_exist[key] = true;
      const Revision written = client.revision();
      auto read =
          watches ? client.next_changes(client.open_watch(key, written - 1)) : client.list(key);
      const std::vector<KeyValue> found = co_await read;
      RC_ASSERT(found.size() == 1U);
      RC_ASSERT(found.front().modified == written);
    });
  };
  CHECK(check("outcomes are true", gen::plan(rc::gen::arbitrary<bool>()), property));
  CHECK(all_rejected > 0);
}

TEST_CASE("fenced writes come in the order of their tokens, and every lock is released") {
  const auto property = [](Simulation& simulation, const Plan<bool>& plan) {
    Revision highest = 0;
    simulation.always("the token never falls", [&](const State& state) {
      const Revision token = state.get("token").number();
      return std::exchange(highest, token) <= token;
    });
    simulation.eventually("the lock is free",
                          [](const State& state) { return state.list("lock/").empty(); });
    simulation.run(plan, [](Client& client, bool unlocks) -> Task<> {
      const Lease lease = co_await client.grant(2s);
      client.keep_alive(lease);
      const Lock lock = co_await client.lock("lock", lease);
      co_await client.commit(Txn().if_held(lock).put("token", std::to_string(lock.revision)));
      if (unlocks) co_await client.unlock(lock);
    });
  };
  const auto plans = gen::plan(rc::gen::arbitrary<bool>(), {.operations_max = 10});
  CHECK(check("tokens rise", plans, property));
}

// Makes legal but unusual calls: it repeats identical puts and values, shares one lease among
// several calls, and writes directly to a lock's key.
Task<> use_carelessly(Client& client, int choice, Lease& lease, Lock& lock) {
  if (choice == 0 || lease == Lease::kNone) lease = co_await client.grant(3s);
  if (choice <= 2 || lock.key.empty()) lock = co_await client.lock("lock", lease);
  if (choice == 3) co_await client.erase(lock.key);
  if (choice == 4) co_await client.commit(Txn().if_absent(lock.key).put("key", "#3"));
  if (choice == 5) co_await client.put(lock.key, "#3", lease);
  if (choice == 6) co_await client.revoke(lease);
  co_await client.put("key", "#3");
}

TEST_CASE("the simulator's rules do not blame vesper for a careless program") {
  const auto property = [](Simulation& simulation, const Plan<int>& plan) {
    Lease lease = Lease::kNone;
    Lock lock;
    simulation.run(plan, [&](Client& client, int choice) {
      return use_carelessly(client, choice, lease, lock);
    });
  };
  CHECK(check("careless", gen::plan(rc::gen::resize(100, rc::gen::inRange(0, 12))), property));
}

}  // namespace
}  // namespace vesper::property::cluster_test
