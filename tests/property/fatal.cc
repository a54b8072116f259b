// `fatal WHAT WHERE [HANDLER]`: a property that ends its process, for fatal_test.py.
#undef NDEBUG
#define DOCTEST_CONFIG_IMPLEMENT
#include <doctest/doctest.h>
#include <sys/mman.h>
#include <unistd.h>
#include <vesper/property.h>

#include <cassert>
#include <csignal>
#include <ctime>
#include <thread>

using namespace vesper::property;

namespace {

std::string what;
std::string where;
volatile bool goes_on = true;
void* const page = mmap(nullptr, 1, PROT_NONE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);

void recurse() {
  if (goes_on) recurse();
  goes_on = true;
}

void compute(std::clock_t milliseconds) {
  const std::clock_t end = std::clock() + milliseconds * (CLOCKS_PER_SEC / 1000);
  while (std::clock() < end) continue;
}

void reach(const std::string& place) {
  if (place != where) return;
  assert(what != "assert");
  if (what == "terminate") std::terminate();
  if (what == "exit") std::exit(7);
  if (what == "segv") *static_cast<volatile char*>(page) = 1;
  if (what == "overflow") recurse();
  if (what == "loop")
    while (goes_on) continue;
  if (what == "sleep") std::this_thread::sleep_for(1500ms);
  if (what == "compute") compute(place == "each_call" ? 150 : 1500);
  if (what == "timer") std::raise(SIGVTALRM);
}

bool holds() {
  const auto amounts = rc::gen::shrink(
      rc::gen::just(2), [](int amount) { return amount == 2 ? rc::seq::just(1) : rc::Seq<int>(); });
  const auto plans = rc::gen::map(
      amounts, [](int amount) { return Plan<int>{.operations = {{.client = 3, .what = amount}}}; });
  return check("fatal", plans, [](Simulation& simulation, const Plan<int>& plan) {
    reach("before");
    simulation.always("safe", [](const State&) { return reach("always"), true; });
    simulation.eventually("live", [](const State&) { return reach("eventually"), true; });
    simulation.run(plan, [](Client& client, int amount) -> Task<> {
      reach("start");
      for (int call = 0; call < 10; ++call) {
        co_await client.put("k", "v");
        reach("each_call");
      }
      reach(amount == 2 ? "operation" : "shrinking");
      RC_ASSERT(where != "shrinking");
    });
    reach("after");
  });
}

struct Opaque {};

bool holds_for_unprintable_input() {
  return check("opaque", rc::gen::just(Opaque()), [](Simulation&, Opaque) { RC_FAIL("always"); });
}

void own_handler(int number, siginfo_t* info, void* /*context*/) {
  if (number != SIGSEGV || info->si_addr != page) _exit(42);
  mprotect(page, 1, PROT_WRITE);
}

}  // namespace

TEST_CASE("a property") {
  CHECK(holds());
}

int main(int count, char** words) {
  what = words[1];
  where = words[2];
  const std::string handler = count > 3 ? words[3] : "";
  if (what == "opaque") return holds_for_unprintable_input() ? 0 : 1;
  if (handler == "doctest") return doctest::Context().run();
  if (handler == "own") {
    struct sigaction action {};
    action.sa_sigaction = own_handler;
    action.sa_flags = SA_SIGINFO;
    for (const int number : {SIGABRT, SIGSEGV, SIGVTALRM}) sigaction(number, &action, nullptr);
  }
  const bool has_passed = holds();
  reach("outside");
  return has_passed ? 0 : 1;
}
