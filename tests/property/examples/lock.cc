// A counter behind a lock. It loses updates, unless you run it with --fenced.
#include <vesper/property.h>
using namespace vesper::property;

int main(int argc, char** argv) {
  const bool is_fenced = argc > 1 && std::string(argv[1]) == "--fenced";
  const auto plans = gen::plan(rc::gen::inRange(1, 10));  // an operation is an amount to add
  return !check("no update is lost", plans, [&](Simulation& simulation, const Plan<int>& plan) {
    int acknowledged = 0;
    simulation.always("the counter has every acknowledged update", [&](const State& state) {
      return state.get("counter").number() >= acknowledged;
    });
    simulation.run(plan, [&](Client& client, int amount) -> Task<> {
      const Lease lease = co_await client.grant(2s);
      client.keep_alive(lease);
      const Lock lock = co_await client.lock("lock", lease);
      const KeyValue counter = co_await client.get("counter");
      Txn write = Txn().put("counter", std::to_string(counter.number() + amount));
      if (is_fenced) write.if_held(lock);
      if (co_await client.commit(write)) acknowledged += amount;
      co_await client.revoke(lease);
    });
  });
}
