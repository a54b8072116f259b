#include "apps/vesper-sim/shrink.h"

#include <fmt/format.h>

#include <functional>
#include <map>
#include <optional>
#include <utility>
#include <vector>

#include "apps/shell_word.h"
#include "apps/vesper-sim/bad_input.h"
#include "apps/vesper-sim/commands.h"
#include "apps/vesper-sim/jobs.h"
#include "apps/vesper-sim/picture.h"
#include "sim/picture/operation_log.h"
#include "sim/scenario/parser.h"
#include "sim/scenario/serializer.h"
#include "sim/search/hunt.h"
#include "sim/search/shrink.h"
#include "sim/search/shrink_parts.h"

namespace vesper::app {

namespace {

// Whether the scenario itself contains the violated rule: then `detail` identifies the rule. For an
// invariant, `detail` has nodes and numbers, which may differ in a smaller run.
bool is_own_rule(const sim::RunResult& result) {
  return result.violation == "expectation" || result.violation == "step" ||
         result.violation == "final" || result.violation == "answer";
}
bool is_same(const sim::RunResult& a, const sim::RunResult& b) {
  if (a.violation == "answer" && a.found != b.found) return false;
  if (a.violation == kCrash && a.detail != b.detail) return false;
  return a.violation == b.violation && (!is_own_rule(a) || a.detail == b.detail);
}

using Runner = std::function<sim::RunResult(const sim::Scenario&, const sim::RunOptions&)>;

// Runs each in a separate process. Returns the results in order, ending where `go_on` says false.
std::vector<sim::RunResult> run_all(const std::vector<sim::Scenario>& scenarios,
                                    std::size_t processes,
                                    const std::function<bool(const sim::RunResult&)>& go_on,
                                    const Runner& runner = sim::run_scenario) {
  std::vector<sim::RunResult> results;
  run_jobs(
      {.items = scenarios.size(), .processes = processes},
      [&](std::size_t item, LastEvent& last) {
        const sim::Scenario& scenario = scenarios[item];
        return runner(scenario,
                      {.seed = scenario.seed, .observers = {&last}, .of_rehearsal = {&last}});
      },
      [&](std::size_t item, const sim::RunResult& result) {
        results.push_back(result);
        results.back().seed = scenarios[item].seed;
        return go_on(result);
      });
  return results;
}

sim::RunResult run_explained(const sim::Scenario& scenario, const sim::RunOptions& options) {
  return sim::run_with_witnesses(scenario, options, options.observers);
}

// In a separate process, like every run of code that has a bug. The first run finds its last event.
sim::Scenario list_turns_apart(const sim::Scenario& scenario) {
  const auto always = [](const sim::RunResult&) { return true; };
  const std::vector<sim::RunResult> failed = run_all({scenario}, 1, always);
  if (failed.empty()) return scenario;
  const auto list = [&](const sim::Scenario& same, sim::RunOptions options) {
    options.events_most = failed.front().event;
    return sim::RunResult{.detail = sim::serialize_scenario(sim::with_listed_turns(same, options))};
  };
  const std::vector<sim::RunResult> text = run_all({scenario}, 1, always, list);
  const auto listed = sim::parse_scenario(text.empty() ? "" : text.front().detail, "listed");
  return listed.ok() ? listed.value() : scenario;
}

std::size_t clients_of(const sim::Scenario& scenario) {
  std::size_t count = sim::count_listed(scenario, sim::Grain::kClient) +
                      sim::named_clients_of(scenario.steps).size();
  for (const sim::ClientsSpec& clients : scenario.clients) {
    if (!clients.only) count += clients.count.value();
  }
  if (scenario.service && !scenario.service->only) {
    for (const std::uint64_t each : scenario.service->client_counts()) count += each;
  }
  return count;
}

std::string size_of(const sim::Scenario& scenario) {
  const std::int64_t ms = scenario.duration.nanoseconds() / 1'000'000;
  return fmt::format("steps={} nodes={} clients={} duration={}.{:03}s", scenario.steps.size(),
                     scenario.cluster.nodes.value() + scenario.cluster.spares.value(),
                     clients_of(scenario), ms / 1000, ms % 1000);
}

std::string deliveries_of(const sim::RunResult& result) {
  return fmt::format(" deliveries={}", result.counts.deliveries);
}

std::string listed_turns_of(const sim::Scenario& scenario) {
  const std::size_t count = sim::count_listed(scenario, sim::Grain::kTurn);
  return count == 0 ? "" : fmt::format(" turns={}", count);
}

void print_removed(const std::vector<std::string>& removed) {
  std::map<std::string, std::size_t> times;
  for (const std::string& what : removed) ++times[what];
  for (const auto& [what, count] : times) {
    fmt::print("without {}{}\n", what, count > 1 ? fmt::format(" ({} times)", count) : "");
  }
}

}  // namespace

std::string small_file_of(const sim::Scenario& scenario) {
  return fmt::format("{}_{}_small.toml", slug(scenario.name), scenario.seed);
}

int shrink_and_write(const ShrinkJob& job) {
  const double start = wall_seconds();
  const auto always = [](const sim::RunResult&) { return true; };
  const std::vector<sim::RunResult> first = run_all({job.scenario}, 1, always, run_explained);
  if (first.empty() || first.front().passed) {
    return refuse_input(fmt::format("{} with seed {} passes: there is nothing to shrink", job.name,
                                    job.scenario.seed));
  }
  const sim::RunResult& wanted = first.front();
  const auto is_time_left = [&] { return wall_seconds() - start < job.seconds; };
  const sim::FindFailed find =
      [&](const std::vector<sim::Scenario>& candidates) -> std::optional<sim::FailedCandidate> {
    if (!is_time_left()) return std::nullopt;
    const auto results = run_all(candidates, job.processes, [&](const sim::RunResult& result) {
      return !is_same(result, wanted) && is_time_left();
    });
    if (results.empty() || !is_same(results.back(), wanted)) return std::nullopt;
    return sim::FailedCandidate{.index = results.size() - 1,
                                .at = results.back().at,
                                .deliveries = results.back().counts.deliveries};
  };
  // A client's failure must not move into the calls at the end of a run, which cannot be shrunk.
  sim::Scenario large = job.scenario;
  large.at_end.progress = false;
  if (wanted.witnesses.empty() || !find({large})) large = job.scenario;
  sim::Shrunk shrunk = sim::shrink_scenario(large,
                                            {.at = wanted.at,
                                             .may_come_earlier = !is_own_rule(wanted),
                                             .is_standstill = wanted.violation == "progress",
                                             .is_time_over = std::not_fn(is_time_left),
                                             .is_wrong_answer = wanted.violation == "answer"},
                                            find, list_turns_apart);
  sim::Scenario& small = shrunk.scenario;
  const std::vector<sim::RunResult> twice =
      run_all({small, small}, job.processes, always, run_explained);
  if (twice.size() != 2 || !is_same(twice[0], wanted) || !is_same(twice[1], wanted) ||
      twice[0].hash != twice[1].hash || twice[0].event != twice[1].event) {
    return refuse_input(
        "two runs of the same scenario differ: the simulation is not deterministic");
  }
  small.description = fmt::format("Made small from {} with seed {}. Breaks {}: {}", job.name,
                                  job.scenario.seed, twice[0].violation, twice[0].detail);
  if (!write_scenario(job.file, small)) return kExitBadInput;
  print_removed(shrunk.removed);
  fmt::print("before: {}{}\nafter:  {}{} (of {} smaller ones tried, in {:.1f} s)\n",
             size_of(job.scenario), deliveries_of(wanted), size_of(small),
             deliveries_of(twice[0]) + listed_turns_of(small), shrunk.tried,
             wall_seconds() - start);
  fmt::print("{}\nreplay: vesper-sim run {}\n", fail_line(small.name, twice[0]),
             shell_word(job.file));
  return write_picture_beside(small, twice[0], job.file) ? kExitViolation : kExitBadInput;
}

int shrink_command(const ShrinkCommand& command) {
  ShrinkJob job{.scenario = {},
                .name = "hunt",
                .processes = command.jobs,
                .file = command.file,
                .seconds = static_cast<double>(command.seconds)};
  if (command.scenario.empty()) {
    if (!command.seed) {
      return refuse_input(
          "nothing to shrink: name a scenario, or use --seed N for the random scenario that hunt "
          "draws");
    }
    job.scenario = sim::hunt_scenario(*command.seed);
  } else {
    const Result<sim::Scenario> loaded = load_scenario(command.scenario);
    if (!loaded.ok()) return refuse_input(loaded.error().message);
    job.name = command.scenario;
    job.scenario = sim::drawn(loaded.value(), command.seed.value_or(loaded.value().seed));
  }
  if (job.file.empty()) job.file = small_file_of(job.scenario);
  return shrink_and_write(job);
}

}  // namespace vesper::app
