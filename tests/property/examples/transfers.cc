// Transfers between accounts. They create and destroy money, unless you run them with --guarded.
#include <vesper/property.h>
using namespace vesper::property;

struct Transfer {
  std::string from;
  std::string to;
  int amount;
};

std::ostream& operator<<(std::ostream& out, const Transfer& each) {
  return out << "{\"" << each.from << "\", \"" << each.to << "\", " << each.amount << '}';
}

int main(int argc, char** argv) {
  const bool is_guarded = argc > 1 && std::string(argv[1]) == "--guarded";
  const std::vector<std::string> accounts{"bank/a", "bank/b", "bank/c"};
  const auto account = rc::gen::elementOf(accounts);
  const auto plans =
      gen::plan(rc::gen::apply([](const auto&... fields) { return Transfer{fields...}; }, account,
                               account, rc::gen::inRange(1, 100)));
  return !check("money is conserved", plans, [&](Simulation& simulation, const auto& plan) {
    for (const std::string& each : accounts) simulation.given(each, "100");
    simulation.always("the sum is 300", [](const State& state) {
      std::int64_t sum = 0;
      for (const KeyValue& each : state.list("bank/")) sum += each.number();
      return sum == 300;
    });
    simulation.run(plan, [&](Client& client, const Transfer& transfer) -> Task<> {
      const KeyValue from = co_await client.get(transfer.from);
      const KeyValue to = co_await client.get(transfer.to);
      if (from.key == to.key || from.number() < transfer.amount) co_return;
      Txn write;
      if (is_guarded) write.if_unchanged(from).if_unchanged(to);
      write.put(from.key, std::to_string(from.number() - transfer.amount));
      write.put(to.key, std::to_string(to.number() + transfer.amount));
      co_await client.commit(write);
    });
  });
}
