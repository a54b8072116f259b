#include <fmt/format.h>
#include <sys/random.h>

#include <algorithm>
#include <cstdio>
#include <filesystem>

#include "apps/output_file.h"
#include "apps/vesper-sim/bad_input.h"
#include "apps/vesper-sim/catalog.h"
#include "apps/vesper-sim/clocks.h"
#include "apps/vesper-sim/commands.h"
#include "apps/vesper-sim/hunt/jobs.h"
#include "apps/vesper-sim/hunt/plan.h"
#include "apps/vesper-sim/interrupt.h"
#include "apps/vesper-sim/report/junit.h"
#include "apps/vesper-sim/report/report.h"

namespace vesper::app {

namespace {

// With --minutes, the time is checked only between batches, so that no seed is skipped. A batch is
// short enough to end in time, and long enough that workers seldom wait for each other.
constexpr std::size_t kBatchRunsPerProcess = 50;

// Seeds that no hunt used before: higher than all that people type or tests use, and from such a
// large range that two hunts do not overlap.
std::optional<Seeds> draw_new_seeds() {
  constexpr std::uint64_t kLeast = 1'000'000'000;
  constexpr std::uint64_t kSpread = 1'000'000'000'000;
  std::uint64_t drawn = 0;
  if (::getrandom(&drawn, sizeof drawn, 0) != sizeof drawn) return std::nullopt;
  return Seeds::open_from(kLeast + drawn % kSpread);
}

bool lacks_known_failures(const HuntCommand& command) {
  const std::string& folder = command.known_failures;
  std::error_code error;
  // A hunt creates the folder for its own failures only when it has one.
  return !folder.empty() && !std::filesystem::is_directory(folder, error) &&
         folder != command.report.write_failures;
}

int run_known_failures(const HuntCommand& command, Junit& junit) {
  const std::string& folder = command.known_failures;
  if (folder.empty()) return kExitPassed;
  const Result<std::vector<std::string>> files = known_failures_in(folder);
  if (!files.ok()) return refuse_input(files.error().message);
  return run_several(files.value(),
                     {.json = command.report.json,
                      .strict = command.strict,
                      .variation = {.skipped = command.variation.skipped}},
                     junit);
}

int hunt_all(const HuntCommand& command, const HuntPlan& plan, Junit& junit) {
  Progress progress(command.minutes ? 0 : plan.size());
  ReportOptions options = command.report;
  options.range = command.minutes.has_value();
  options.junit = &junit;
  HuntReport report(plan, options, progress);
  const double start = wall_seconds();
  const auto has_time = [&] {
    return !command.minutes || wall_seconds() - start < *command.minutes * 60;
  };
  const std::size_t batch = command.minutes ? kBatchRunsPerProcess * options.jobs : plan.size();
  const auto show = [&] { progress.show(report.runs(), report.failures()); };
  bool is_stopped = false;
  std::size_t wanted = 0;
  while (!is_stopped && report.runs() == wanted && wanted < plan.size() && has_time()) {
    const std::size_t first = wanted;
    wanted = std::min(first + batch, plan.size());
    run_jobs({.items = wanted - first, .processes = options.jobs, .on_wait = show},
             runner_of(plan, first), [&](std::size_t item, sim::RunResult result) {
               // The printed range must not contain a seed that did not run.
               if (command.minutes && report.runs() != first + item) return false;
               result.seed = plan.seed_of(first + item);
               report.take(first + item, result);
               const bool is_tolerated = result.passed || (plan.is_poorly_served(result) &&
                                                           !report.poor_service().is_too_common());
               is_stopped = command.stop_at_first && !is_tolerated;
               return !is_stopped;
             });
  }
  const bool is_complete = report.runs() == wanted || is_stopped;
  const bool is_cut_short = !is_complete && is_interrupted();
  if (is_cut_short) {
    const bool has_rest = !command.minutes && plan.scenarios().size() <= 1;
    report.set_interrupted(has_rest ? fmt::format(". For the others, use --seeds {}..{}",
                                                  plan.seed_of(report.runs()), plan.seeds().last)
                                    : "");
  }
  const int status = report.finish(wall_seconds() - start);
  if (is_complete || is_cut_short) return status;
  fmt::print(stderr, "hunt: {} of {} seeds did not run: no process could be started for them\n",
             wanted - report.runs(), wanted);
  return status == kExitPassed ? kExitBadInput : status;
}

}  // namespace

int hunt_command(const HuntCommand& command) {
  const Status outputs = check_outputs({{"--junit", command.junit_file, OutputKind::kJunit}});
  if (!outputs.ok()) return refuse_input(outputs.error().message);
  if (command.minutes && command.scenarios.size() > 1)
    return refuse_input("--minutes takes one scenario at most: run one hunt for each");
  const std::optional<Seeds> seeds =
      command.minutes ? draw_new_seeds() : parse_seeds(command.seeds);
  if (!seeds) {
    return refuse_input(
        command.minutes
            ? "--minutes: cannot get a random number for the first seed from the system"
            : fmt::format("--seeds: expected A..B with A <= B, not \"{}\"", command.seeds));
  }
  Result<HuntPlan> plan =
      HuntPlan::make(command.scenarios, *seeds, command.strict, command.variation);
  if (!plan.ok()) return refuse_input(plan.error().message);
  if (command.minutes && plan.value().scenarios().size() > 1)
    return refuse_input("--minutes takes one value for each key of --set: use --seeds");
  if (!command.minutes) note_single_seed(command.seeds);
  catch_interrupts();
  if (const Status real = command.real ? plan.value().make_real() : Status(); !real.ok())
    return refuse_input(real.error().message);
  Junit junit;
  if (lacks_known_failures(command)) {
    return junit.finish(
        command.junit_file,
        refuse_input(fmt::format("--known-failures: {} is not a folder", command.known_failures)));
  }
  if (!command.shard.empty()) return hunt_shard(command, plan.value());
  const int known = run_known_failures(command, junit);
  if (is_failure_status(known)) return junit.finish(command.junit_file, known);
  if (command.minutes) {
    fmt::print("hunt: seeds from {} on, for {} minutes\n", seeds->first, *command.minutes);
  }
  std::fflush(stdout);
  const int status = hunt_all(command, plan.value(), junit);
  if (status == kExitPassed && known == kExitUndecided && !command.report.json)
    fmt::print("UNDECIDED: the seeds have passed, but a known failure above has no verdict\n");
  return junit.finish(command.junit_file, combined_status(known, status));
}

}  // namespace vesper::app
