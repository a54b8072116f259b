// A controller copies the keys under want/ to have/. After a compaction it misses changes, unless
// you run it with --relist.
#include <vesper/property.h>
using namespace vesper::property;

std::string copy_of(const KeyValue& wanted) {
  return "have/" + wanted.key.substr(5);
}

// A write whose result was unknown may arrive later. So each one checks that it is still right.
Task<> copy(Client& client, const KeyValue& wanted) {
  co_await client.commit(Txn().if_unchanged(wanted).put(copy_of(wanted), wanted.value));
}

Task<> control(Client& client, bool relists, bool& was_compacted) {
  const Client::Page all = co_await client.list_at("want/", 0);
  for (const KeyValue& each : all.keys) co_await copy(client, each);
  Client::Watch watch = client.open_watch("want/", all.revision);
  for (;;) {
    try {
      const std::vector<KeyValue> changes = co_await client.next_changes(watch);
      for (const KeyValue& each : changes) co_await copy(client, each);
    } catch (const Client::Compacted& error) {
      was_compacted = true;
      if (relists) throw;  // the program starts again
      watch = client.open_watch("want/", error.oldest - 1);
    }
  }
}

int main(int argc, char** argv) {
  const bool relists = argc > 1 && std::string(argv[1]) == "--relist";
  const auto plans = gen::plan(rc::gen::element<std::string>("a", "b", "c", "d", "e", "f"));
  return !check("every key is copied", plans, [&](Simulation& simulation, const auto& plan) {
    int writes = 0;
    bool was_compacted = false;
    simulation.background("copier",
                          [&](Client& client) { return control(client, relists, was_compacted); });
    simulation.sometimes("the watch is compacted", [&](const State&) { return was_compacted; });
    simulation.eventually("the copies are equal", [](const State& state) {
      for (const KeyValue& each : state.list("want/"))
        if (state.get(copy_of(each)).value != each.value) return false;
      return true;
    });
    simulation.run(plan, [&](Client& client, const std::string& name) {
      return client.put("want/" + name, std::to_string(++writes));
    });
  });
}
