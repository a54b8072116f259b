#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <cstdio>

#include "apps/vesper-sim/clocks.h"
#include "apps/vesper-sim/commands.h"
#include "apps/vesper-sim/report/verdict_lines.h"
#include "sim/scenario/random/hunt.h"

namespace vesper::app {

namespace {

sim::Scenario five_nodes(std::string name, Duration duration) {
  sim::Scenario scenario;
  scenario.name = std::move(name);
  scenario.duration = duration;
  scenario.cluster.heartbeat_interval = Duration::milliseconds(100);
  scenario.cluster.segment_bytes = 1024 * 1024;
  return scenario;
}

struct Measured {
  sim::RunResult result;
  double cpu = 0;
  double simulated() const { return static_cast<double>(result.at.nanoseconds()) * 1e-9; }
};

// Events that had an effect. The others, such as the timeout of a request that was answered long
// ago, cost little and would make the rate look better.
std::uint64_t done_events(const sim::WorldCounts& counts) {
  return counts.deliveries + counts.timers + counts.turns + counts.completions +
         counts.client_steps;
}

// nullopt: the run failed, and the reason was printed.
std::optional<Measured> measure(const sim::Scenario& scenario, sim::Observers observers = {}) {
  const double start = cpu_seconds();
  Measured measured;
  measured.result =
      sim::run_scenario(scenario, {.seed = scenario.seed, .observers = std::move(observers)});
  measured.cpu = cpu_seconds() - start;
  if (measured.result.passed) return measured;
  fmt::print("{}\n", fail_line(scenario.name, measured.result));
  return std::nullopt;
}

// The resident memory of this process.
double resident_megabytes() {
  unsigned long pages = 0;
  std::FILE* const statm = std::fopen("/proc/self/statm", "r");
  VESPER_CHECK(statm != nullptr && std::fscanf(statm, "%*u %lu", &pages) == 1);
  std::fclose(statm);
  return static_cast<double>(pages) * static_cast<double>(sysconf(_SC_PAGESIZE)) / 1e6;
}

sim::Scenario loaded(std::string name, Duration duration, std::uint64_t rate) {
  sim::Scenario scenario = five_nodes(std::move(name), duration);
  sim::ClientsSpec clients;
  clients.count = 64;
  clients.keys = 64;
  clients.rate = sim::Rate{rate * 1000};
  scenario.clients.push_back(clients);
  return scenario;
}

// These return false if a run failed.
bool bench_calm(std::int64_t seconds) {
  const auto run = measure(five_nodes("bench calm", Duration::seconds(seconds)));
  if (!run) return false;
  fmt::print(
      "calm: five nodes, 100 ms heartbeats, every check on: "
      "{:.0f} simulated seconds in {:.2f} CPU seconds: {:.0f}x\n",
      run->simulated(), run->cpu, run->simulated() / run->cpu);
  return true;
}

bool bench_load(std::int64_t seconds) {
  const auto run = measure(loaded("bench load", Duration::seconds(seconds), 2000));
  if (!run) return false;
  const sim::WorldCounts& counts = run->result.counts;
  const std::uint64_t done = done_events(counts);
  fmt::print(
      "load: {} operations, {} events ({} deliveries, {} timers, {} disk completions, {} steps of "
      "clients) in {:.2f} CPU seconds: {:.0f} events/CPU second ({:.0f} with the {} that had no "
      "effect)\n",
      counts.operations, done, counts.deliveries, counts.timers, counts.completions,
      counts.client_steps, run->cpu, static_cast<double>(done) / run->cpu,
      static_cast<double>(counts.events) / run->cpu, counts.events - done);
  return true;
}

// The random hunt: each seed has its own cluster, load and mix of faults.
bool bench_swarm(std::uint64_t seeds) {
  double cpu = 0;
  double simulated = 0;
  std::uint64_t done = 0;
  std::uint64_t faults = 0;
  for (std::uint64_t seed = 1; seed <= seeds; ++seed) {
    const auto run = measure(sim::hunt_scenario(seed));
    if (!run) return false;
    cpu += run->cpu;
    simulated += run->simulated();
    done += done_events(run->result.counts);
    faults += run->result.counts.faults;
  }
  fmt::print(
      "swarm: seeds 1 to {}, every fault and every check on: {} events, {} faults, "
      "{:.0f} simulated seconds in {:.2f} CPU seconds: {:.0f} events/CPU second, {:.0f}x\n",
      seeds, done, faults, simulated, cpu, static_cast<double>(done) / cpu, simulated / cpu);
  return true;
}

// Measures the memory of this process once, at the simulated time `at`.
class MemoryLook : public sim::WorldObserver {
 public:
  explicit MemoryLook(Instant at) : at_(at) {}
  void on_event_end(Instant at, std::uint64_t /*event*/) override {
    if (at >= at_ && megabytes_ == 0) megabytes_ = resident_megabytes();
  }
  double megabytes() const { return megabytes_; }

 private:
  Instant at_;
  double megabytes_ = 0;
};

// Memory must not grow with time: snapshots truncate the logs many times, and the checkers discard
// history that every node has snapshotted.
bool bench_memory(std::int64_t seconds) {
  sim::Scenario scenario = loaded("bench memory", Duration::seconds(seconds), 100);
  scenario.cluster.snapshot_entries = std::uint64_t{2000};
  scenario.cluster.trailing_entries = std::uint64_t{500};
  MemoryLook warm(Instant() + scenario.duration / 6);
  const double before = resident_megabytes();
  const auto run = measure(scenario, {&warm});
  if (!run) return false;
  const double after = resident_megabytes();
  const double operations = static_cast<double>(run->result.counts.operations);
  fmt::print(
      "memory: {} operations in {} simulated seconds: resident {:.1f} MB at the start, {:.1f} "
      "after a sixth of the time, {:.1f} at the end: {:.0f} bytes per operation after the first "
      "sixth\n",
      run->result.counts.operations, seconds, before, warm.megabytes(), after,
      (after - warm.megabytes()) * 1e6 / (operations * 5 / 6));
  return true;
}

// Allocates memory before the measurement and keeps it for malloc. A million entries on five nodes
// and in the checkers take 2.2 GB. A virtual machine can provide new pages five times slower than
// used ones, which would falsify the result.
void warm_memory(std::size_t bytes) {
  constexpr std::size_t kBlock = 16 * 1024 * 1024;
  std::vector<std::vector<char>> blocks;
  while (blocks.size() * kBlock < bytes) blocks.emplace_back(kBlock, 1);
}

// Only puts, at a high rate, until node 0 has applied this many entries.
sim::Scenario until_applied(std::uint64_t entries) {
  constexpr std::uint64_t kRate = 10'000;
  sim::Scenario scenario = loaded(
      "bench long log", Duration::seconds(static_cast<std::int64_t>(entries / kRate * 5)), kRate);
  scenario.clients[0].count = 256;
  scenario.clients[0].keys = 4096;
  scenario.clients[0].put = sim::Parts{1'000'000};
  scenario.clients[0].stray = sim::Parts{0};
  sim::Step stop;
  stop.trigger = sim::Trigger::kWhen;
  stop.when = sim::Condition::parse(fmt::format("n0.applied >= {}", entries)).value();
  stop.action = sim::actions::Clients{.rate = sim::Rate{0}};
  scenario.steps.push_back(stop);
  return scenario;
}

constexpr std::uint64_t kStretch = 10'000;

// Measures the event rate in stretches of a run, each of kStretch entries applied by node 0.
class Stretches : public sim::WorldObserver {
 public:
  void on_applied(Instant /*at*/, const node::NodeView& view, const raft::Entry& entry,
                  const node::Applied& /*applied*/) override {
    if (view.id == NodeId(0)) applied_ = entry.index().value();
  }
  void on_event_end(Instant /*at*/, std::uint64_t event) override {
    if (applied_ < (rates_.size() + 1) * kStretch) return;
    const double cpu = cpu_seconds();
    rates_.push_back(static_cast<double>(event - event_) / (cpu - cpu_));
    event_ = event;
    cpu_ = cpu;
  }
  std::size_t size() const { return rates_.size(); }
  double median(std::size_t first, std::size_t count) const {
    const auto begin = rates_.begin() + static_cast<std::ptrdiff_t>(first);
    std::vector<double> some(begin, begin + static_cast<std::ptrdiff_t>(count));
    std::sort(some.begin(), some.end());
    return some[count / 2];
  }

 private:
  std::uint64_t applied_ = 0;
  std::uint64_t event_ = 0;
  double cpu_ = cpu_seconds();
  std::vector<double> rates_;
};

// Compares the event rate with a long log to that of the same run when it was young, but already
// had as many keys and pending timeouts as later.
bool bench_long_log(std::uint64_t entries) {
  constexpr std::size_t kYoung = 5;
  constexpr std::size_t kCount = 5;
  constexpr std::size_t kBytesAnEntry = 2600;
  const std::uint64_t end = entries + (kCount + 1) * kStretch;
  warm_memory(end * kBytesAnEntry);
  Stretches stretches;
  if (!measure(until_applied(end), {&stretches})) return false;
  VESPER_CHECK(stretches.size() >= kYoung + kCount);
  const double young = stretches.median(kYoung, kCount);
  const double old = stretches.median(stretches.size() - kCount, kCount);
  fmt::print("long log: {:.0f} events/CPU second after {} entries, {:.0f} after {}: ratio {:.2f}\n",
             old, entries, young, kYoung * kStretch, old / young);
  return true;
}

struct Benchmark {
  const char* name;
  std::int64_t quick_size;
  bool (*run)(std::int64_t size);
};
// The memory benchmark is first: the process has no memory of an earlier run to reuse yet.
constexpr Benchmark kBenchmarks[] = {
    {"memory", 360, bench_memory},
    {"calm", 2000, bench_calm},
    {"load", 20, bench_load},
    {"swarm", 100, [](std::int64_t size) { return bench_swarm(static_cast<std::uint64_t>(size)); }},
    {"long-log", 100'000,
     [](std::int64_t size) { return bench_long_log(static_cast<std::uint64_t>(size)); }},
};

}  // namespace

std::vector<std::string> bench_names() {
  std::vector<std::string> names;
  for (const Benchmark& each : kBenchmarks) names.emplace_back(each.name);
  return names;
}

int bench_command(const BenchCommand& command) {
  const std::vector<std::string>& only = command.only;
  for (const Benchmark& each : kBenchmarks) {
    if (!only.empty() && std::find(only.begin(), only.end(), each.name) == only.end()) continue;
    if (!each.run(each.quick_size * (command.quick ? 1 : 10))) return kExitViolation;
  }
  return kExitPassed;
}

}  // namespace vesper::app
