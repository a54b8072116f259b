// vesper-sim: runs scenarios, hunts with random ones, explores small clusters, measures the
// simulator, replays recordings of nodes, checks histories, serves other programs.
#include <CLI/CLI.hpp>
#include <algorithm>
#include <filesystem>
#include <functional>
#include <memory>

#include "apps/cgroup.h"
#include "apps/command_line.h"
#include "apps/lack_of_memory.h"
#include "apps/secret_arguments.h"
#include "apps/standard_output.h"
#include "apps/unset_variables.h"
#include "apps/version.h"
#include "apps/vesper-sim/commands.h"
#include "apps/vesper-sim/examples.h"
#include "apps/vesper-sim/explore.h"
#include "apps/vesper-sim/files.h"
#include "apps/vesper-sim/interrupt.h"
#include "apps/vesper-sim/unit_options.h"
#include "apps/vesper-sim/variation_options.h"
#include "sim/scenario/text.h"

namespace vesper::app {
namespace {

// Executes the command and returns the program's exit status.
using Work = std::function<int()>;

const CLI::Range kSeeds(std::uint64_t{0}, std::uint64_t{INT64_MAX});

constexpr int kJobsMost = 256;

CLI::Option& add_jobs(CLI::App& app, std::size_t& jobs,
                      const char* what = "Number of processes that run at the same time") {
  return *app.add_option("--jobs", jobs, what)
              ->capture_default_str()
              ->check(CLI::Range(1, kJobsMost));
}

CLI::Option& add_junit(CLI::App& app, std::string& file) {
  return *app.add_option("--junit", file, "Also writes the results to this file, as JUnit XML");
}

// In `hunt --write-failures $UNSET mine.toml`, the scenario would become the folder, and the hunt
// would pass on random scenarios instead.
void add_write_failures(CLI::App& app, ReportOptions& report) {
  app.add_option("--write-failures", report.write_failures,
                 "Folder to which the scenario of each failed seed is written")
      ->check([](const std::string& path) {
        std::error_code ignored;
        return std::filesystem::is_regular_file(path, ignored) ? path + " is a file; give a folder"
                                                               : "";
      });
}

void add_strict(CLI::App& app, bool& strict) {
  app.add_flag("--strict", strict,
               "Counts each run in which a line of the scenario tests nothing as a failure");
}

CLI::Option& add_real(CLI::App& app, bool& real, const std::string& more = {}) {
  return *app.add_flag("--real", real,
                       "Runs the scenario on vesperd processes on loopback, in real time" + more);
}

void add_tables(CLI::App& app, ReportOptions& report) {
  app.add_flag(
      "--statistics", report.statistics,
      "Also prints what happened and what never did, how fast the cluster recovered, which "
      "seeds ended without a quorum, and all remarks");
  app.add_flag("--matrix", report.matrix,
               "Also prints how often each fault was injected, and in how many of its runs the "
               "cluster masked all faults, repaired, refused or stopped");
}

// One function per command: its name, its options and its work.
void add_run(CLI::App& app, Work& work) {
  auto command = std::make_shared<RunCommand>();
  CLI::App& run = *app.add_subcommand("run", "Runs scenarios, and prints one line for each");
  run.add_option("SCENARIO", command->scenarios,
                 "Scenario files, or names that the command list shows. Without one: the random "
                 "scenario that hunt draws for --seed");
  run.add_flag("--all", command->all, "Runs all of ./scenarios, or else all bundled ones")
      ->excludes("SCENARIO");
  run.add_option("--seed", command->seed, "Seed to use instead of the one in the file")
      ->check(kSeeds);
  run.add_option("--trace", command->trace_file,
                 "Writes every event to this file, or with - to standard output");
  run.add_option("--html", command->picture_file,
                 "Writes a picture of the run to this file, a page for a browser");
  run.add_option("--write", command->drawn_file,
                 "Save the scenario with this seed's choices as fixed steps and values")
      ->type_name("FILE");
  add_strict(run, command->strict);
  add_junit(run, command->junit_file);
  run.add_flag("--json", command->json, "Prints the last line as JSON");
  add_set_option(run, command->variation);
  add_skip_option(run, command->variation.skipped);
  run.add_option("--until", command->until,
                 "Stops at this time, such as 2.5s, after this event, or after the step with this "
                 "name, and prints the nodes, keys and leases")
      ->excludes("--all", "--junit")
      ->type_name("WHEN");
  add_real(run, command->real).excludes("--all", "--until", "--skip-invariant");
  group(run, "What if", {"--set", "--skip-invariant", "--until"});
  group(run, "Output", {"--trace", "--html", "--write", "--junit", "--json"});
  run.callback([command, &work] { work = [command] { return run_command(*command); }; });
}

void add_time_limits(CLI::App& hunt, const std::shared_ptr<HuntCommand>& command,
                     CLI::Option& seeds) {
  CLI::Option& minutes = *hunt.add_option(
      "--minutes", command->minutes,
      "Instead of --seeds: runs new random seeds for this time, in minutes, and prints their "
      "range");
  minutes.transform(time_in(kMinutes, Duration::milliseconds(600), Duration::seconds(6'000'000)))
      ->check(CLI::Range(0.01, 100'000.0))
      ->type_name("TIME")
      ->excludes(&seeds);
  const auto set_minutes = [command](double seconds) { command->minutes = seconds / 60; };
  hunt.add_option_function<double>("--max-time", set_minutes, "Like --minutes, but in seconds")
      ->transform(time_in(kSeconds, Duration::milliseconds(600), Duration::seconds(6'000'000)))
      ->check(CLI::Range(0.6, 6'000'000.0))
      ->type_name("TIME")
      ->excludes(&seeds, &minutes);
}

void add_hunt(CLI::App& app, Work& work) {
  auto command = std::make_shared<HuntCommand>();
  CLI::App& hunt =
      *app.add_subcommand("hunt",
                          "Searches for bugs: runs the scenarios with many seeds. Without a "
                          "scenario, each seed gives a random cluster, workload and mix of faults");
  hunt.add_option("SCENARIO", command->scenarios,
                  "Scenario files, or names that the command list shows");
  CLI::Option& seeds =
      *hunt.add_option("--seeds", command->seeds, "Range of seeds, A..B, both included");
  seeds.capture_default_str();
  add_time_limits(hunt, command, seeds);
  add_strict(hunt, command->strict);
  command->report.jobs = std::clamp<std::uint64_t>(usable_cores(), 1, kJobsMost);
  CLI::Option& jobs = add_jobs(hunt, command->report.jobs,
                               "Number of processes (default: one for each usable core)");
  jobs.default_str("");
  hunt.add_flag("--json", command->report.json, "Prints the last line as JSON");
  add_tables(hunt, command->report);
  hunt.add_flag("--stop-at-first", command->stop_at_first,
                "Stops at the first failed or undecided seed, or once too many are poorly served");
  add_write_failures(hunt, command->report);
  hunt.add_flag("--shrink", command->report.shrink,
                "Also writes a smaller scenario that fails in the same way, for each failed seed");
  CLI::Option& shard = *hunt.add_option(
      "--shard", command->shard,
      "I/N: runs only the seeds s with s mod N = I, and its share of --known-failures");
  shard.excludes("--stop-at-first")->excludes("--shrink");
  hunt.add_option("--out", command->out,
                  "With --shard: the file for the results, or a folder (ends with /). Runs whose "
                  "results are already there are not repeated")
      ->needs(&shard);
  shard.needs("--out");
  hunt.add_option("--known-failures", command->known_failures,
                  "Folder of scenarios that once failed. They run first, and the search starts "
                  "only if all pass. A shard searches in any case");
  add_junit(hunt, command->junit_file)
      .excludes(&shard)
      ->description(
          "Also writes the results to this file, as JUnit XML. For shards, give this option to "
          "merge");
  add_set_option(hunt, command->variation,
                 ". With several values, such as STEP.for=1s,2s, prints a row for each")
      .excludes(&shard);
  add_skip_option(hunt, command->variation.skipped).excludes(&shard);
  add_real(hunt, command->real, ". The defaults are then --seeds 1..10 and --jobs 1")
      .excludes("--minutes", "--max-time", "--shard", "--shrink", "--write-failures",
                "--known-failures", "--statistics", "--matrix", "--skip-invariant");
  group(hunt, "What if", {"--set", "--skip-invariant"});
  group(hunt, "Search",
        {"--seeds", "--max-time", "--minutes", "--strict", "--jobs", "--stop-at-first",
         "--known-failures"});
  group(hunt, "Output",
        {"--json", "--statistics", "--matrix", "--write-failures", "--shrink", "--junit"});
  group(hunt, "Sharding", {"--shard", "--out"});
  hunt.callback([command, &work, &seeds, &jobs] {
    if (command->real && seeds.empty()) command->seeds = "1..10";
    if (command->real && jobs.empty()) command->report.jobs = 1;
    work = [command] { return hunt_command(*command); };
  });
}

// Turns "2m" into "120".
std::string to_seconds(std::string& text) {
  const Result<Duration> time = sim::parse_duration_or_seconds(text);
  if (!time.ok() || time.value() <= Duration()) return "needs a time, such as 30, 30s or 5m";
  text = std::to_string(time.value().nanoseconds()) + "e-9";
  return {};
}

std::string to_bytes(std::string& text) {
  const Result<sim::Size> size = sim::parse_size(text);
  if (!size.ok() || size.value().bytes == 0) return "needs a size, such as 100MB or 1GiB";
  text = std::to_string(size.value().bytes);
  return {};
}

std::string check_variable(const std::string& text) {
  return text.empty() || text[0] == '=' ? "needs the name of a variable" : "";
}

void add_suite_options(CLI::App& serve, ServeCommand& command) {
  serve.add_flag("--etcd", command.has_stand_in,
                 "Puts a stand-in for etcd on the command's PATH, for suites that start their own");
  serve
      .add_option("--env", command.variables,
                  "Sets this variable to the endpoints, or to a text with {endpoints}, {url}, "
                  "{host} or {port}")
      ->allow_extra_args(false)
      ->check(check_variable)
      ->type_name("NAME[=TEXT]");
  serve.add_option("--unset", command.unset, "Leaves out this variable, such as ETCDCTL_ENDPOINTS")
      ->allow_extra_args(false)
      ->check(check_variable)
      ->type_name("NAME");
  serve
      .add_flag("--no-errors", command.no_errors,
                "Draws only delays and lag, for suites that expect no call to fail")
      ->excludes("--no-faults");
  group(serve, "Existing suites", {"--etcd", "--env", "--unset", "--port", "--no-errors"});
}

void add_regression_options(CLI::App& serve, ServeCommand& command) {
  serve
      .add_option("--known-failures", command.known_failures,
                  "Folder of scenarios that once failed. They run first, and the search starts "
                  "only if all pass. With --no-faults, only they run")
      ->type_name("DIR");
  serve
      .add_option("--resume", command.progress_file,
                  "Tries only the pairs that earlier searches with this file have left, and "
                  "updates the file. Begins again once the plan is complete")
      ->excludes("--seed", "--seeds", "--no-faults")
      ->type_name("FILE");
  serve
      .add_option("--accept", command.accepted,
                  "Goes on after each failure that has this text in its test's name or in the "
                  "program's own message, and does not count it. Repeat for several")
      ->allow_extra_args(false)
      ->type_name("TEXT");
  group(serve, "Repeated searches", {"--known-failures", "--resume", "--accept"});
}

void add_remark_options(CLI::App& serve, ServeCommand& command) {
  const auto choose = [&](const char* name, bool fails, const char* what) {
    return serve.add_flag_callback(
        name, [&command, fails] { command.fails_on_remarks = fails; }, what);
  };
  CLI::Option* const usual = choose(
      "--fail-on-remarks", true,
      "Fails a run whose calls show a mistake, such as a watch that is never resumed (default)");
  choose("--allow-remarks", false, "Only prints such mistakes")->excludes(usual);
  serve
      .add_option("--run-for", command.run_seconds,
                  "For a daemon: ends the command after this time, in seconds, or once it has had "
                  "time to react to the last fault, and counts that as a pass")
      ->transform(CLI::Validator(to_seconds, ""))
      ->excludes("--timeout")
      ->type_name("TIME");
  group(serve, "Remarks", {"--fail-on-remarks", "--allow-remarks", "--run-for"});
}

void add_fault_model(CLI::App& serve, sim::FaultModel& model) {
  const auto add_list = [&](const char* name, const char* what, auto take) {
    serve.add_option_function<std::vector<std::string>>(name, take, what)
        ->delimiter(',')
        ->allow_extra_args(false)
        ->excludes("--no-faults")
        ->type_name("KIND,...");
  };
  add_list("--faults",
           "Plans only these kinds of faults, such as lose_reply,compact. The names are those of "
           "[[fault]] in a scenario, and of its errors",
           [&model](const std::vector<std::string>& names) { model.kinds = names; });
  add_list("--without", "Leaves out these kinds of faults, such as end_lease,outage",
           [&model](const std::vector<std::string>& names) { model.without = names; });
  add_list(
      "--with",
      "Adds rare faults, which are off by default: restore, end_holder_lease, and late_request "
      "for a plain put or delete. With outage, silence or cut_member, a test also fails if it "
      "gives up during that fault",
      [&model](const std::vector<std::string>& names) { model.with = names; });
  const auto take_longest = [&model](const std::string& text) {
    const Result<Duration> time = sim::parse_duration_or_seconds(text);
    if (!time.ok() || time.value() < Duration())
      throw CLI::ValidationError("--longest-fault", "needs a time, such as 500ms or 3s");
    model.longest = time.value();
  };
  serve
      .add_option_function<std::string>("--longest-fault", take_longest,
                                        "No planned fault lasts longer than this, in seconds")
      ->excludes("--no-faults")
      ->type_name("TIME");
  group(serve, "Fault model", {"--faults", "--without", "--with", "--longest-fault"});
}

void add_serve_outputs(CLI::App& serve, ServeCommand& command) {
  serve.add_option("--out", command.out, "Folder for the files of each failed seed")
      ->capture_default_str();
  serve.add_option("--record", command.recording,
                   "Writes the recording of the failed run, or else the last one, to this file");
  serve
      .add_option("--record-size", command.recording_bytes_max,
                  "Stops recording a run at this size, in bytes (default: 256MiB)")
      ->transform(CLI::Validator(to_bytes, ""))
      ->type_name("SIZE");
  serve.add_flag("--control", command.prints_control,
                 "Prints the control URL, for a cluster without a command");
  serve.add_option("--html", command.picture_file, "Writes a picture of that run to this file");
  add_junit(serve, command.junit_file);
  group(serve, "Output", {"--out", "--record", "--record-size", "--control", "--html", "--junit"});
}

void add_served_jobs(CLI::App& serve, ServeCommand& command) {
  const auto take = [&command](const std::string& text) {
    command.adapts_jobs = text == "auto";
    if (command.adapts_jobs) return;
    if (!CLI::detail::lexical_cast(text, command.jobs) || command.jobs < 1 ||
        command.jobs > kJobsMost)
      throw CLI::ValidationError("--jobs",
                                 fmt::format("expected auto, or a number from 1 to {}", kJobsMost));
  };
  serve
      .add_option_function<std::string>(
          "--jobs", take,
          "Number of runs at the same time, each with its own cluster (default: 1). With auto, as "
          "many as the CPU and memory allow, if two copies of the command pass together")
      ->type_name("auto|UINT");
}

// `words`: those after "--".
void add_serve(CLI::App& app, Work& work, const std::vector<std::string>& words) {
  auto command = std::make_shared<ServeCommand>(ServeCommand{.words = words});
  CLI::App& serve =
      *app.add_subcommand("serve",
                          "Tests any program against a simulated cluster with faults. The cluster "
                          "listens on loopback ports. Write the program's command last: serve "
                          "--jobs auto [OPTIONS] [SCENARIO] -- COMMAND...");
  serve.add_option("SCENARIO", command->scenario,
                   "Scenario file with the cluster, faults and expectations. Its faults, if it has "
                   "any, replace the planned ones");
  add_served_jobs(serve, *command);
  serve.add_option("--seed", command->seed, "Runs only this seed, and shows the command's output")
      ->check(kSeeds);
  serve
      .add_option("--seeds", command->seeds,
                  "Range of seeds, A..B, both included (default: at least 1..20, and more while "
                  "pairs are left and time remains; or the seed of a file with faults)")
      ->excludes("--seed");
  serve.add_flag("--no-faults", command->no_faults, "Injects no fault, and by default runs once");
  serve.add_flag(
      "--strict", command->strict,
      "Counts each run in which a fault of the scenario or of a test does not act as a failure");
  serve
      .add_option("--max-time", command->max_seconds,
                  "Ends the whole search, with its reruns, after this time, in seconds. Without "
                  "--seeds, the search uses all of it, instead of 100s for each test")
      ->transform(CLI::Validator(to_seconds, ""))
      ->type_name("TIME");
  add_regression_options(serve, *command);
  serve.add_flag("--keep-going", command->keep_going, "Does not stop at the first failed seed");
  serve
      .add_option("--timeout", command->timeout,
                  "Ends a run after this time, in seconds (default: 20s more than three "
                  "times the run without faults, which gets 2m or a longer --max-time; a fault "
                  "adds at least 42s)")
      ->transform(CLI::Validator(to_seconds, ""))
      ->type_name("TIME");
  serve
      .add_option("--shrink-seconds", command->shrink_seconds,
                  "Starts reruns with fewer faults for this time, in seconds (default: 30, or four "
                  "times the failed run)")
      ->transform(whole_seconds(1'000'000))
      ->check(CLI::Range(0, 1'000'000))
      ->type_name("TIME");
  serve
      .add_option("--port", command->port,
                  "Port of the first member; the others follow it (default: free ones)")
      ->check(CLI::Range(0, 65535));
  add_fault_model(serve, command->model);
  add_suite_options(serve, *command);
  add_remark_options(serve, *command);
  add_serve_outputs(serve, *command);
  serve.footer(
      "The command runs without faults, and then once for each seed, with faults that are planned "
      "from its calls. It gets the members' URLs in ETCD_ENDPOINTS, ETCDCTL_ENDPOINTS and "
      "VESPER_ENDPOINTS, the first member in ETCD_HOST and ETCD_PORT, VESPER_SEED, and the URL "
      "VESPER_CONTROL, at which tests inject faults. It inherits no variable of etcd's or vesper's "
      "tools that could name a real cluster or its credentials. Without a command, the cluster "
      "serves until Ctrl-C.\n"
      "Exit status: 0 passed, 1 the command or an expectation failed, 2 bad input, or the command "
      "cannot start or passes without connecting, 3 no verdict: no fault has acted, a line of the "
      "scenario was not tested, a failure did not come again, or time or memory ran out.");
  serve.allow_extras()->callback([command, &work, &serve] {
    if (serve.remaining_size() > 0)
      throw CLI::ValidationError("the command to test must come after --");
    work = [command] { return serve_command(*command); };
  });
}

void add_merge(CLI::App& app, Work& work) {
  auto command = std::make_shared<MergeCommand>();
  CLI::App& merge = *app.add_subcommand(
      "merge", "Combines the result files of all shards. Prints what a single hunt would print");
  merge.add_option("FILE", command->files, "Result files of hunt --shard, or folders with them")
      ->required();
  merge.add_flag("--json", command->report.json, "Prints the last line as JSON");
  add_tables(merge, command->report);
  add_write_failures(merge, command->report);
  merge.add_flag("--shrink", command->report.shrink,
                 "Also writes a smaller scenario that fails in the same way, for each failed seed");
  add_jobs(merge, command->report.jobs, "Number of processes that --shrink runs at the same time");
  add_junit(merge, command->junit_file);
  group(merge, "Output",
        {"--json", "--statistics", "--matrix", "--write-failures", "--shrink", "--junit"});
  merge.footer(
      "If a shard is unfinished or missing, merge names that shard, reports the results so far, "
      "and exits with 2.");
  merge.callback([command, &work] { work = [command] { return merge_command(*command); }; });
}

void add_shrink(CLI::App& app, Work& work) {
  auto command = std::make_shared<ShrinkCommand>();
  CLI::App& shrink = *app.add_subcommand(
      "shrink",
      "Makes a failing scenario small. Writes it to a file that fails for the same reason");
  shrink.add_option("SCENARIO", command->scenario,
                    "Scenario file, or a name that the command list shows. Without it: the random "
                    "scenario that hunt draws for --seed");
  shrink.add_option("--seed", command->seed, "Seed to use instead of the one in the file")
      ->check(kSeeds);
  add_jobs(shrink, command->jobs);
  shrink.add_option("--out", command->file, "File to write (default: STEM_SEED_small.toml)");
  shrink
      .add_option("--max-time", command->seconds,
                  "Stops making it smaller after this time, in seconds, and runs the result twice")
      ->transform(whole_seconds())
      ->type_name("TIME")
      ->capture_default_str();
  shrink
      .add_option("--cure", command->cure,
                  "An edit that makes the scenario pass, and must make the result pass too, such "
                  "as cluster.nodes=5, expect.within=10s or STEP.for=1s. STEP.do=note takes the "
                  "effect out of a step. Repeat it for a cure with several edits")
      ->type_name("WHERE.KEY=VALUE")
      ->allow_extra_args(false);
  shrink
      .add_option(
          "--fixed-sim", command->fixed_program,
          "Another build of this program, which passes the scenario and must pass the result")
      ->type_name("PROGRAM")
      ->check(CLI::ExistingFile.description(""));
  add_skip_option(shrink, command->variation.skipped);
  shrink.callback([command, &work] { work = [command] { return shrink_command(*command); }; });
}

void add_diff(CLI::App& app, Work& work) {
  auto command = std::make_shared<DiffCommand>();
  CLI::App& diff = *app.add_subcommand("diff",
                                       "Compares two runs. Prints the changed lines, the first "
                                       "event that differs, and both runs' moments and results");
  diff.add_option("A", command->first, "Scenario file, or a name that the command list shows")
      ->required();
  diff.add_option("B", command->second,
                  "Another scenario. Without it: A, with the changes of --set");
  diff.add_option("--seed", command->seed, "Seed to use instead of those in the files")
      ->check(kSeeds);
  add_set_option(diff, command->variation, ". Applies only to B");
  add_real(diff, command->real, ", and compares that with the simulator. --set then changes both")
      .excludes("B");
  diff.footer("Exit status: that of the two runs, whether or not they differ.");
  diff.callback([command, &work] { work = [command] { return diff_command(*command); }; });
}

void add_verify(CLI::App& app, Work& work) {
  auto command = std::make_shared<VerifyCommand>();
  CLI::App& verify = *app.add_subcommand("verify",
                                         "Runs each scenario twice, and prints the first event "
                                         "that differs. The runs use two processes, or two builds");
  verify.add_option("SCENARIO", command->scenarios,
                    "Scenario files, or names that the command list shows. Without one: the "
                    "random scenarios that hunt draws for --seeds");
  verify.add_flag("--all", command->all, "Runs all of ./scenarios, or else all bundled ones")
      ->excludes("SCENARIO");
  verify.add_option("--seeds", command->seeds,
                    "Range of seeds, A..B, both included (default: the seed in each file)");
  verify.add_option("--against", command->against,
                    "Path of the vesper-sim of another build, for the second run");
  verify.callback([command, &work] { work = [command] { return verify_command(*command); }; });
}

void add_trail(CLI::App& app, Work& work) {
  auto command = std::make_shared<TrailCommand>();
  CLI::App& trail = *app.add_subcommand(
      "trail", "Prints the trace and a hash of each event of a run. verify compares them");
  trail.add_option("SCENARIO", command->scenario,
                   "Scenario file, or a name that the command list shows. Without it: the random "
                   "scenario that hunt draws for --seed");
  trail.add_option("--seed", command->seed, "Seed to use instead of the one in the file")
      ->check(kSeeds);
  trail
      .add_option("--heap", command->heap,
                  "A number that changes memory addresses; the hashes must not depend on it")
      ->capture_default_str();
  trail.callback([command, &work] { work = [command] { return trail_command(*command); }; });
}

void add_bench(CLI::App& app, Work& work) {
  auto command = std::make_shared<BenchCommand>();
  CLI::App& bench =
      *app.add_subcommand("bench",
                          "Measures the simulator. Prints simulated seconds and events per CPU "
                          "second, memory, and the speed with a log of a million entries");
  bench.add_flag("--quick", command->quick, "Does a tenth of the work");
  bench.add_option("--only", command->only, "Runs only these benchmarks, separated by commas")
      ->delimiter(',')
      ->check(CLI::IsMember(bench_names()));
  bench.callback([command, &work] { work = [command] { return bench_command(*command); }; });
}

void add_replay(CLI::App& app, Work& work) {
  auto command = std::make_shared<ReplayCommand>();
  CLI::App& replay = *app.add_subcommand("replay",
                                         "Replays recordings, and compares the results. vesperd "
                                         "--record and serve --record write recordings");
  replay
      .add_option("FILE", command->recordings,
                  "One recording of serve, or any recordings of the nodes of one cluster")
      ->required();
  replay.add_flag("--trace", command->trace, "Prints each input and output, one per line");
  replay.add_option("--html", command->picture_file,
                    "Draws all recordings on one time line, and writes the page to this file");
  CLI::Option& until = *replay.add_option(
      "--until", command->until, "Stops after this event: the first number in a line of --trace");
  replay.add_option("--until-turn", command->until_turn, "Stops after this turn")->excludes(&until);
  replay.add_flag("--unfinished", command->unfinished,
                  "Also replays the inputs of the last turn, during which the process ended");
  group(replay, "Output", {"--trace", "--html"});
  group(replay, "Where to stop", {"--until", "--until-turn", "--unfinished"});
  replay.callback([command, &work] { work = [command] { return replay_command(*command); }; });
}

void add_check(CLI::App& app, Work& work) {
  auto history = std::make_shared<std::string>();
  CLI::App& check = *app.add_subcommand("check", "Checks a client history for linearizability");
  check.add_option("HISTORY", *history, "File with one JSON object per line")->required();
  check.callback([history, &work] { work = [history] { return check_command(*history); }; });
}

void add_list(CLI::App& app, Work& work) {
  auto command = std::make_shared<ListCommand>();
  CLI::App& list =
      *app.add_subcommand("list", "Lists ./scenarios, and the bundled lessons and incidents");
  list.add_option("TEXT", command->text,
                  "Searches the names and titles of all scenarios for this text");
  list.add_flag("--all", command->all, "Also lists the bundled regression tests");
  list.footer(
      "A command that is given NAME takes the first that exists: the file NAME, NAME.toml, "
      "scenarios/NAME.toml, the bundled scenario.");
  list.callback([command, &work] { work = [command] { return list_command(*command); }; });
}

void add_words(CLI::App& app, Work& work) {
  auto command = std::make_shared<WordsCommand>();
  CLI::App& words = *app.add_subcommand(
      "words", "Lists what a step of a scenario can do, or explains a violation");
  words.add_option("NAME", command->name,
                   "An action or a fault of a call, to see an example; or the violation in a FAIL "
                   "line, to see what it means");
  words.add_flag("--all", command->all,
                 "Also list the actions, keys and quantities for vesper's own tests");
  words.callback([command, &work] { work = [command] { return words_command(*command); }; });
}

int run_main(int argc, char** argv) {
  if (argc > 2 && argv[1] == kStandInWord)
    return stand_in_command(argv[2], {argv + 3, argv + argc});
  CLI::App app(
      "Runs clusters in a deterministic simulation, and checks invariants after every event.",
      "vesper-sim");
  app.set_version_flag("--version", version_text("vesper-sim"));
  app.require_subcommand(1);
  Work work;
  for (const auto add : {add_list, add_run, add_diff, add_hunt, add_merge, add_shrink, add_explore,
                         add_verify, add_trail, add_bench, add_replay, add_check, add_words}) {
    add(app, work);
  }
  // CLI11 would take the first word of the command for the scenario.
  char** const end = argv + argc;
  const bool is_serve = argc > 1 && argv[1] == std::string_view("serve");
  char** const dashes = is_serve ? std::find(argv, end, std::string_view("--")) : end;
  add_serve(app, work, {dashes == end ? end : dashes + 1, end});
  group(app, "Simulation commands",
        {"list", "run", "diff", "hunt", "merge", "shrink", "explore", "words", "serve"});
  group(app, "Self-test commands", {"verify", "trail", "bench"});
  group(app, "Recording commands", {"replay", "check"});
  app.footer(  // set last, or each command would inherit it
      "Exit status: 0 passed, 1 a violation, 2 bad input, 3 undecided: no violation, but a run has "
      "no verdict, for example for lack of memory. After Ctrl-C or SIGTERM, a command reports what "
      "it has. If that is no violation, it ends by the signal (130 or 143 in a shell).\n\n" +
      std::string(kUnitsUsage) +
      "\n\n"
      "The manual is in share/vesper under the installation's prefix, such as /usr.");
  try {
    if (!is_serve) refuse_unset_variables(app, {argv, end}, {"TEXT"});
    refuse_ambiguous_values(app, {argv, argv + argc});
    std::vector<std::string> words(argv + std::min(argc, 1), dashes);
    turn_help_into_option(app, words);
    app.parse(std::vector(words.rbegin(), words.rend()));
    if (end - dashes == 1) throw CLI::ValidationError("a command must follow --");
  } catch (const CLI::ParseError& error) {
    return report_parsing(app, error, kHelpExamples);
  }
  fail_at_closed_output();
  return end_if_interrupted(run_with_output("vesper-sim", kExitBadInput, work));
}

}  // namespace
}  // namespace vesper::app

int main(int argc, char** argv) {
  vesper::app::SecretArguments arguments(argc, argv);
  vesper::app::exit_at_lack_of_memory("vesper-sim", vesper::app::kExitUndecided);
  return vesper::app::run_main(argc, arguments.argv());
}
