// The random search: it draws valid scenarios with enough faults and load, and its results do not
// depend on the number of processes.
#include <doctest/doctest.h>
#include <sys/resource.h>

#include <csignal>
#include <cstdlib>
#include <map>
#include <set>
#include <stdexcept>
#include <string>
#include <utility>

#include "apps/vesper-sim/hunt/jobs.h"
#include "sim/check/coverage/coverage.h"
#include "sim/scenario/parser.h"
#include "sim/scenario/random/hunt.h"
#include "sim/scenario/serializer.h"

namespace vesper::sim::scenario_hunt_test {
namespace {

constexpr std::uint64_t kSeeds = 60;

RunResult run_seed(std::uint64_t seed, Observers observers = {}) {
  return run_scenario(hunt_scenario(seed), {.seed = seed, .observers = std::move(observers)});
}

std::map<std::size_t, RunResult> run_in(std::size_t processes, std::size_t items) {
  std::map<std::size_t, RunResult> results;
  app::run_jobs(
      {.items = items, .processes = processes},
      [](std::size_t item, app::LastEvent& last) { return run_seed(item + 1, {&last}); },
      [&](std::size_t item, const RunResult& result) {
        results.emplace(item, result);
        return true;
      });
  return results;
}

TEST_CASE("a drawn scenario has no ranges, and is the same after it is written and read back") {
  std::set<std::uint64_t> sizes;
  std::set<std::size_t> actions;
  for (std::uint64_t seed = 1; seed <= 400; ++seed) {
    CAPTURE(seed);
    const Scenario scenario = hunt_scenario(seed);
    sizes.insert(scenario.cluster.nodes.value());
    for (const Step& step : scenario.steps) actions.insert(step.action.index());

    const auto again = parse_scenario(serialize_scenario(scenario), "again");

    REQUIRE_MESSAGE(again.ok(), (again.ok() ? std::string() : again.error().message));
    CHECK(again.value() == scenario);
    CHECK(drawn(scenario, seed) == scenario);
  }
  CHECK(sizes == std::set<std::uint64_t>{1, 2, 3, 4, 5, 7});
  CHECK(actions.size() >= 40);
}

TEST_CASE("seeds pass, with ten seconds, ten faults and 200 operations on average") {
  std::int64_t simulated = 0;
  std::uint64_t faults = 0;
  std::uint64_t operations = 0;
  std::uint64_t events = 0;
  std::set<std::uint64_t> hashes;
  std::uint64_t seeds_with_retries = 0;
  std::uint64_t seeds_with_repeats = 0;
  std::uint64_t seeds_with_refusals = 0;
  Coverage coverage;
  for (std::uint64_t seed = 1; seed <= kSeeds; ++seed) {
    CAPTURE(seed);

    const RunResult result = run_seed(seed);

    CHECK_MESSAGE(result.passed, result.violation << ": " << result.detail);
    simulated += result.at.nanoseconds();
    faults += result.counts.faults;
    operations += result.counts.operations;
    events += result.counts.events;
    hashes.insert(result.hash);
    coverage.add(result.marks, result.at - Instant());
    seeds_with_retries += result.counts.retries > 0 ? 1 : 0;
    seeds_with_repeats += result.counts.repeated > 0 ? 1 : 0;
    seeds_with_refusals += result.counts.refused > 0 ? 1 : 0;
  }
  MESSAGE("of " << kSeeds << " seeds " << seeds_with_retries << " retry, " << seeds_with_repeats
                << " get a first answer again, " << seeds_with_refusals << " meet a refusal");
  MESSAGE(coverage.report());
  CHECK(seeds_with_retries >= kSeeds / 4);
  CHECK(seeds_with_repeats >= kSeeds / 5);
  CHECK(seeds_with_refusals >= kSeeds / 10);
  CHECK(simulated / static_cast<std::int64_t>(kSeeds) >= 10'000'000'000);
  CHECK(faults / kSeeds >= 10);
  CHECK(operations / kSeeds >= 200);
  // Two thousand seeds must not take too long.
  CHECK(events / kSeeds <= 100'000);
  CHECK(hashes.size() == kSeeds);
}

TEST_CASE("a failing seed's file fails in the same way at the same event") {
  Scenario scenario = hunt_scenario(8);
  scenario.expectations.push_back({.kind = Expectation::Kind::kNever,
                                   .within = {},
                                   .that = Condition::parse("leader.commit >= 3").value(),
                                   .after = {},
                                   .until = {}});
  const RunResult first = run_scenario(scenario, {.seed = 8, .observers = {}});
  const Scenario again = parse_scenario(serialize_scenario(scenario), "again").value();

  const RunResult second = run_scenario(again, {.seed = again.seed, .observers = {}});

  CHECK(first.violation == "expectation");
  CHECK(second.violation == first.violation);
  CHECK(second.event == first.event);
  CHECK(second.hash == first.hash);
}

TEST_CASE("the number of processes changes no result") {
  const auto one = run_in(1, 12);
  const auto three = run_in(3, 12);

  REQUIRE(one.size() == 12);
  REQUIRE(three.size() == 12);
  for (std::size_t item = 0; item < 12; ++item) {
    CHECK(one.at(item).hash == three.at(item).hash);
    CHECK(one.at(item).counts.events == three.at(item).counts.events);
    CHECK(one.at(item).passed == three.at(item).passed);
    CHECK(one.at(item).marks.times() == three.at(item).marks.times());
  }
}

// Without the handlers of doctest and of sanitizers, and without a core dump.
void allow_crash(int signal) {
  const rlimit none{};
  setrlimit(RLIMIT_CORE, &none);
  std::signal(signal, SIG_DFL);
}

template <int kSignal>
void die_of() {
  allow_crash(kSignal);
  std::raise(kSignal);
}

void recurse(volatile char* outer) {
  volatile char frame[1024] = {*outer};
  if (*outer == 0) recurse(frame);
  *outer = frame[0];
}

void overflow_stack() {
  allow_crash(SIGSEGV);
  const rlimit small{1 << 20, 1 << 20};
  setrlimit(RLIMIT_STACK, &small);
  char first = 0;
  recurse(&first);
}

TEST_CASE("a run that ends its process fails with its cause and event, and the others continue") {
  struct Death {
    void (*cause)();
    const char* violation;
    const char* detail;
  };
  const Death deaths[] = {
      {[] { VESPER_UNREACHABLE(); }, "check", "a check of the program failed"},
      {die_of<SIGSEGV>, "crash", "SIGSEGV"},
      {die_of<SIGBUS>, "crash", "SIGBUS"},
      {die_of<SIGFPE>, "crash", "SIGFPE"},
      {die_of<SIGILL>, "crash", "SIGILL"},
      {die_of<SIGTERM>, "crash", "SIGTERM (Terminated) ended the process from outside"},
      {die_of<SIGKILL>, "undecided", "SIGKILL ended the process from outside"},
      {[] { throw std::bad_alloc(); }, "undecided", "ran out of memory"},
      {overflow_stack, "crash", "SIGSEGV"},
      {[] { throw std::out_of_range("no such key"); }, "crash", "not caught: no such key"},
      {[] { throw 7; }, "crash", "not caught: not a std::exception"},
      {[] { std::_Exit(1); }, "crash", "status 1"},
      {[] { std::_Exit(0); }, "crash", "status 0"}};
  // Every second run passes. Without noexcept, doctest would catch the exceptions.
  const auto run = [&](std::size_t item, app::LastEvent& last) noexcept {
    last.on_event_end(Instant() + Duration::seconds(3), 100 + item);
    if (item % 2 == 1) deaths[item / 2].cause();
    return RunResult{.passed = true};
  };
  for (const std::size_t processes : {1U, 3U}) {
    std::vector<RunResult> results;
    app::run_jobs({.items = 2 * std::size(deaths), .processes = processes}, run,
                  [&](std::size_t /*item*/, const RunResult& result) {
                    results.push_back(result);
                    return true;
                  });

    REQUIRE(results.size() == 2 * std::size(deaths));
    for (std::size_t item = 1; item < results.size(); item += 2) {
      const RunResult& failed = results[item];
      CAPTURE(failed.detail);
      CHECK(results[item - 1].passed);
      CHECK(!failed.passed);
      CHECK(failed.violation == deaths[item / 2].violation);
      CHECK(failed.detail.find(deaths[item / 2].detail) != std::string::npos);
      CHECK(failed.event == 100 + item);
    }
  }
}

// Fails a check in the first turn that n1 ends after a crash.
class FailsAfterCrash final : public WorldObserver {
 public:
  void on_crash(Instant /*at*/, NodeId /*node*/) override { has_crashed_ = true; }
  void on_turn_end(Instant /*at*/, const node::Node& node, const SimDisk& /*disk*/) override {
    if (has_crashed_) VESPER_CHECK(node.config().id != NodeId(1));
  }

 private:
  bool has_crashed_ = false;
};

TEST_CASE("a failed check names its node, its values and the last faults") {
  const Scenario scenario = parse_scenario(
                                "version = 1\nname = 'a'\nduration = '5s'\n[[step]]\nat = '3s'\ndo "
                                "= 'crash'\nnode = 'n2'",
                                "a")
                                .value();
  const auto run = [&](std::size_t /*item*/, app::LastEvent& last) {
    FailsAfterCrash fails;
    return run_scenario(scenario, {.observers = {&fails, &last}});
  };
  RunResult failed;
  app::run_jobs({.items = 1}, run, [&](std::size_t /*item*/, const RunResult& result) {
    failed = result;
    return true;
  });

  CAPTURE(failed.explanation);
  CHECK(failed.violation == "check");
  CHECK(failed.detail.find("failed: node.config().id != NodeId(1) at ") != std::string::npos);
  CHECK(failed.detail.find("left") == std::string::npos);
  CHECK(failed.found == "left = 1, right = 1");
  CHECK(failed.explanation.starts_with("rule: "));
  for (const char* part : {"\nnode: n1: ", ", applied ", "\nnodes: ", "\nfaults: crash"})
    CHECK(failed.explanation.find(part) != std::string::npos);
}

}  // namespace
}  // namespace vesper::sim::scenario_hunt_test
