#include "apps/vesper-sim/shrink.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <cstdio>
#include <filesystem>
#include <functional>
#include <map>
#include <optional>
#include <utility>
#include <vector>

#include "apps/shell_word.h"
#include "apps/vesper-sim/bad_input.h"
#include "apps/vesper-sim/commands.h"
#include "apps/vesper-sim/failure_file.h"
#include "apps/vesper-sim/files.h"
#include "apps/vesper-sim/interrupt.h"
#include "apps/vesper-sim/jobs.h"
#include "apps/vesper-sim/picture.h"
#include "apps/vesper-sim/progress.h"
#include "apps/vesper-sim/scenario_files.h"
#include "apps/vesper-sim/turn_comments.h"
#include "apps/vesper-sim/verdict_lines.h"
#include "sim/picture/operation_log.h"
#include "sim/scenario/parser.h"
#include "sim/scenario/random/hunt.h"
#include "sim/scenario/serializer.h"
#include "sim/shrink/edits.h"
#include "sim/shrink/shrink.h"
#include "sim/shrink/shrink_parts.h"

namespace vesper::app {

namespace {

// Between two lines of progress. Shrinking seldom takes as long as a hunt.
constexpr double kSecondsBetweenLines = 3;

bool always(const sim::RunResult& /*result*/) {
  return true;
}

using Runner = std::function<sim::RunResult(const sim::Scenario&, const sim::RunOptions&)>;

// Runs each in a separate process. Returns the results in order, ending where `go_on` says false.
std::vector<sim::RunResult> run_all(const std::vector<sim::Scenario>& scenarios,
                                    std::size_t processes,
                                    const std::function<bool(const sim::RunResult&)>& go_on,
                                    const Runner& runner = sim::run_scenario,
                                    const std::function<void()>& on_wait = {}) {
  std::vector<sim::RunResult> results;
  run_jobs(
      {.items = scenarios.size(), .processes = processes, .on_wait = on_wait},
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

// Whether another build of vesper-sim passes the scenario.
bool passes_with(const std::string& program, const sim::Scenario& scenario) {
  // The program inherits this file, which nothing has to remove.
  const File file(std::tmpfile());
  if (!file || !write_all(fileno(file.get()), sim::serialize_scenario(scenario))) return false;
  const std::string command =
      fmt::format("{} run /dev/fd/{} >/dev/null 2>&1",
                  shell_word(std::filesystem::absolute(program).string()), fileno(file.get()));
  std::FILE* const child = popen(command.c_str(), "r");
  return child != nullptr && pclose(child) == 0;
}

// One call of shrink_and_write.
class Shrinking {
 public:
  Shrinking(const ShrinkJob& job, sim::RunResult original)
      : job_(job),
        original_(std::move(original)),
        same_(original_, [this](const auto& all, const auto& go_on) { return run(all, go_on); }) {}

  // Errors: kInvalid, if the user's cure does not cure the original.
  Status require_cures() {
    if (!job_.cure.empty()) {
      const Result<sim::Scenario> cured = sim::with_edits(job_.scenario, job_.cure);
      if (!cured.ok()) return invalid("--cure: " + cured.error().message);
      VESPER_TRY(require("--cure", [this](const sim::Scenario& scenario) {
        const Result<sim::Scenario> edited = sim::with_edits(scenario, job_.cure);
        if (!edited.ok()) return false;
        const auto results = run_all({sim::drawn(edited.value(), edited.value().seed)}, 1, always);
        return !results.empty() && results.front().passed;
      }));
    }
    if (job_.fixed_program.empty()) return {};
    return require("--fixed-sim " + job_.fixed_program, [this](const sim::Scenario& scenario) {
      return passes_with(job_.fixed_program, scenario);
    });
  }

  sim::Shrunk shrink() {
    const std::function<bool()> is_over = [this] { return is_time_over(); };
    if (sim::is_own_rule(original_)) return sim::shrink_own_rule(job_.scenario, same_, is_over);
    const bool is_handwritten = job_.scenario.source.value && job_.scenario.written_by.empty();
    const sim::FindFailed find = [this](const auto& all) { return same_.find(all); };
    // A client's failure must not move into the calls at the end of a run, which cannot be shrunk.
    sim::Scenario large = job_.scenario;
    large.at_end.progress = false;
    if (is_handwritten || original_.witnesses.empty() || !find({large})) large = job_.scenario;
    return sim::shrink_scenario(
        large, {.at = original_.at, .is_time_over = is_over, .is_handwritten = is_handwritten},
        find, list_turns_apart);
  }

  int write_and_report(const sim::Shrunk& shrunk) const {
    sim::Scenario small = shrunk.scenario;
    if (!small.source.value) {
      small.description = fmt::format("Made small from {} with seed {}. Breaks {}", job_.name,
                                      job_.scenario.seed, original_.violation);
    }
    if (!write_scenario(job_.file, small)) return kExitBadInput;
    print_removed(shrunk.removed);
    if (is_time_over()) {
      fmt::print("{}, so a smaller scenario may exist\n",
                 is_interrupted() ? "interrupted" : "the time of --seconds is over");
    }
    if (const std::vector<std::string> cures = same_.known_cures(); !cures.empty()) {
      fmt::print("like the original, it passes {}\n", fmt::join(cures, "; or "));
    } else if (sim::is_own_rule(original_) && job_.cure.empty() && job_.fixed_program.empty()) {
      fmt::print(
          "no simple edit cures the original, so it keeps [cluster] and its writes. To "
          "remove more, name a cure with --cure\n");
    }
    fmt::print("before: {}{}\n", size_of(job_.scenario), deliveries_of(original_));
    // The text that was written has other line numbers than the original.
    const Result<std::string> text = read_file(job_.file);
    const auto saved = sim::parse_scenario(text.ok() ? text.value() : "", job_.file);
    if (saved.ok()) {
      small = saved.value();
      const std::string explained = explain_turns(text.value(), small);
      if (explained != text.value() && !write_file(job_.file, explained)) return kExitBadInput;
    }
    const auto twice = run_all({small, small}, job_.processes, always, run_explained);
    fmt::print("after:  {}{}{} (of {} smaller ones tried, in {:.1f} s)\n", size_of(small),
               twice.empty() ? "" : deliveries_of(twice[0]), listed_turns_of(small), shrunk.tried,
               progress_.seconds());
    const std::string replay = "replay: vesper-sim run " + shell_word(job_.file);
    if (is_interrupted()) {
      fmt::print("{}\n", replay);
      return kExitViolation;
    }
    if (twice.size() != 2 || !sim::is_same_violation(twice[0], original_) ||
        twice[0].hash != twice[1].hash || twice[0].event != twice[1].event) {
      return refuse_input(
          "two runs of the same scenario differ: the simulation is not deterministic");
    }
    fmt::print("{}\n{}\n", fail_line(scenario_stem(job_.file), twice[0]), replay);
    return write_picture_beside(small, twice[0], job_.file) ? kExitViolation : kExitBadInput;
  }

 private:
  Status require(const std::string& option, std::function<bool(const sim::Scenario&)> is_cured) {
    if (!is_cured(job_.scenario) && !is_interrupted()) {
      return invalid(fmt::format("{} does not make {} pass with seed {}, so it is not a cure",
                                 option, job_.name, job_.scenario.seed));
    }
    same_.require_cure(std::move(is_cured));
    return {};
  }

  bool is_time_over() const { return is_interrupted() || progress_.seconds() >= job_.seconds; }

  std::vector<sim::RunResult> run(const std::vector<sim::Scenario>& scenarios,
                                  const std::function<bool(const sim::RunResult&)>& go_on) {
    if (is_time_over() || scenarios.empty()) return {};
    const auto take = [&](const sim::RunResult& result) {
      ++runs_;
      return go_on(result) && !is_time_over();
    };
    return run_all(scenarios, job_.processes, take, sim::run_scenario, [this] { show_progress(); });
  }

  void show_progress() {
    if (!progress_.take_turn()) return;
    fmt::print(stderr,
               "shrink: {} runs in {:.0f} of at most {:.0f} s; Ctrl-C keeps the smallest scenario "
               "so far\n",
               runs_, progress_.seconds(), job_.seconds);
  }

  const ShrinkJob& job_;
  const sim::RunResult original_;
  sim::SameFailure same_;
  ProgressTimer progress_{kSecondsBetweenLines};
  std::uint64_t runs_ = 0;
};

}  // namespace

int shrink_and_write(const ShrinkJob& job) {
  const std::vector<sim::RunResult> first = run_all({job.scenario}, 1, always, run_explained);
  if (first.empty()) {
    refuse_input(job.name + ": the first run did not end, so there is nothing to save");
    return is_interrupted() ? interrupted_status() : kExitBadInput;
  }
  if (is_undecided(first.front())) {
    fmt::print("{}\n", fail_line(scenario_stem(job.name), first.front()));
    return kExitUndecided;
  }
  if (first.front().passed) {
    return refuse_input(fmt::format("{} with seed {} passes: there is nothing to shrink", job.name,
                                    job.scenario.seed));
  }
  Shrinking shrinking(job, first.front());
  if (const Status cures = shrinking.require_cures(); !cures.ok())
    return refuse_input(cures.error().message);
  return shrinking.write_and_report(shrinking.shrink());
}

int shrink_command(const ShrinkCommand& command) {
  ShrinkJob job{.scenario = {},
                .name = "hunt",
                .processes = command.jobs,
                .file = command.file,
                .seconds = static_cast<double>(command.seconds),
                .cure = command.cure,
                .fixed_program = command.fixed_program};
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
  if (job.file.empty())
    job.file = failure_file(failure_stem(job.name, job.scenario.seed) + "_small");
  catch_interrupts();
  return shrink_and_write(job);
}

}  // namespace vesper::app
