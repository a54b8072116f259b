// A queue whose producers retry. A job can be taken twice, unless you pass --idempotent.
#include <vesper/property.h>
using namespace vesper::property;

Task<> commit_with_retries(Client& client, const Txn& txn) {
  for (;;) {
    try {
      co_await client.commit(txn);
      co_return;
    } catch (const CallError&) {  // after Unknown, both attempts may take effect
    }
    co_await client.sleep(500ms);
  }
}

int main(int argc, char** argv) {
  const bool is_idempotent = argc > 1 && std::string(argv[1]) == "--idempotent";
  const auto plans = gen::plan(rc::gen::element<std::string>("push", "pop"),
                               {.operations_max = 40, .client_fault_percent = 100});
  return !check("no job is taken twice", plans, [&](Simulation& simulation, const auto& plan) {
    int jobs = 0;
    std::map<std::string, int> taken;
    simulation.run(plan, [&](Client& client, const std::string& what) -> Task<> {
      if (what == "push") {
        const std::string job = std::to_string(100 + ++jobs);
        Txn push = Txn().put("queue/" + job, job);
        if (is_idempotent) push.if_absent("pushed/" + job).put("pushed/" + job, "");
        co_return co_await commit_with_retries(client, push);
      }
      std::vector<KeyValue> queue = co_await client.list("queue/");
      if (queue.empty()) queue = co_await client.watch("queue/", client.revision(), 1s);
      if (queue.empty()) co_return;
      const KeyValue& first = queue.front();
      if (co_await client.commit(Txn().if_unchanged(first).erase(first.key))) ++taken[first.value];
      RC_ASSERT(taken[first.value] <= 1);
    });
  });
}
