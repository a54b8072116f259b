// Implements `vesper-sim serve` (apps/manual/simulate/serve.md): runs the user's command against
// simulated clusters with faults, and reduces and reports the failures.
#include <fcntl.h>
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <signal.h>

#include <cmath>
#include <cstring>
#include <filesystem>

#include "apps/shell_word.h"
#include "apps/vesper-sim/bad_input.h"
#include "apps/vesper-sim/clocks.h"
#include "apps/vesper-sim/files.h"
#include "apps/vesper-sim/junit.h"
#include "apps/vesper-sim/plan.h"
#include "apps/vesper-sim/scenario_files.h"
#include "apps/vesper-sim/serve/account.h"
#include "apps/vesper-sim/serve/live_replay.h"
#include "apps/vesper-sim/serve/reduce.h"
#include "core/base/text.h"
#include "sim/scenario/text.h"
#include "sim/serve/served_scenario.h"

namespace vesper::app {

namespace {

// A search without --seeds runs at least kServedSeeds. It continues while the planner has untried
// pairs of a call site and a fault, until --max-time or, by default, for kUsualSearchSeconds.
constexpr Seeds kServedSeeds{1, 20};
constexpr double kUsualSearchSeconds = 100;
constexpr std::size_t kReducedMost = 10;
// The number of runs without faults that is used to tell a flaky command from a broken one.
constexpr std::size_t kRunsForRate = 10;

std::string verdict_on(const Reduced& reduced, std::size_t faults) {
  if (reduced.reruns == 0) return "it was not run again with these faults: see --shrink-seconds\n";
  return fmt::format("with {} of {} faults, it failed in {} of {} reruns{}\n",
                     reduced.smallest.faults(), faults, reduced.failed_reruns, reduced.reruns,
                     reduced.is_out_of_time ? ". Fewer may do: raise --shrink-seconds" : "");
}

std::string options_for(const sim::FaultModel& model) {
  std::string text;
  const auto add = [&](const char* option, const std::vector<std::string>& names) {
    if (!names.empty()) text += fmt::format(" {} {}", option, fmt::join(names, ","));
  };
  add("--faults", model.kinds.value_or(std::vector<std::string>()));
  add("--without", model.without);
  add("--with", model.with);
  return model.longest ? text + " --longest-fault " + sim::format_duration(*model.longest) : text;
}

class Serving {
 public:
  Serving(const ServeCommand& command, sim::Scenario base, bool draws)
      : command_(command),
        base_(std::move(base)),
        draws_(draws),
        name_(command.scenario.empty() ? "serve"
                                       : std::filesystem::path(command.scenario).stem().string()),
        trials_(command) {}

  int run(Seeds seeds) {
    first_seed_ = seeds.first;
    if (draws_ && !command_.words.empty()) rehearse(seeds.first);
    if (status_ == kExitPassed) search(seeds);
    std::stable_partition(failed_.begin(), failed_.end(),
                          [](const TrialResult& each) { return !repeats_error(each); });
    for (TrialResult& each : failed_) explain(std::move(each));
    if (last_) print_as_text(save(*last_, command_.recording, command_.picture_file));
    if (trials_.is_out_of_time()) {
      print_as_text(fmt::format("note: --max-time is over after {}\n", progress(seeds)));
      if (runs_ == 0) {
        status_ = kExitBadInput;
        junit_.add_failed(name_, wall_seconds() - start_, "no seed finished within --max-time");
      }
    }
    if (Trials::interruption() != 0 && !command_.words.empty()) {
      const std::string text = fmt::format("interrupted after {}\n", progress(seeds));
      print_as_text(text);
      junit_.add_undecided("interrupted", 0, text);
    }
    if (planner_ && planner_->coverage().pairs > 0 && seeds.count() > 1)
      print_as_text(
          planner_->coverage().text("To try more, raise --max-time, and give no --seeds"));
    if (planner_ && seeds.count() == 1 && seeds.first > 1 && status_ == kExitPassed)
      print_as_text(
          "note: within a search, this seed may have other faults, which are planned from the runs "
          "before it. To repeat a failure, use its line \"rerun:\"\n");
    std::vector<std::string> kinds;
    for (const auto& [kind, count] : fired_) kinds.push_back(fmt::format("{} {}", kind, count));
    if (!kinds.empty()) {
      print_as_text(fmt::format("fired: {}\n", fmt::join(kinds, ", ")));
    } else if (status_ == kExitPassed && runs_ > 0 && !command_.no_faults &&
               (draws_ || !command_.scenario.empty())) {
      print_as_text(fmt::format("note: no fault fired, so none was tested{}\n",
                                draws_ || has_faults(base_) ? "" : ". Add some with --seeds"));
    }
    if (seeds.count() > 1 && status_ != kExitBadInput)
      print_as_text(
          fmt::format("seeds={} failures={} without_faults={} wall={:.1f}s repeated_errors={}\n",
                      runs_, failures_, calm_runs_, wall_seconds() - start_, repeated_errors_));
    return junit_.finish(command_.junit_file, status_);
  }

 private:
  std::string progress(Seeds seeds) const {
    return runs_ >= seeds.count() ? fmt::format("{} seeds", runs_)
                                  : fmt::format("{} of {} seeds", runs_, seeds.count());
  }

  FaultSource source_of(FaultSource::Kind kind) const {
    return {kind, {base_.fault_model.combined_with(command_.model), !command_.no_errors}};
  }

  // Whether a search without --seeds gets another seed.
  bool goes_on() const {
    if (command_.seed || command_.seeds || !planner_ || planner_->coverage().is_exhausted)
      return false;
    return command_.max_seconds || wall_seconds() - start_ < kUsualSearchSeconds;
  }

  // Runs the command once without faults, to learn whether it passes, which calls it makes, and how
  // long it takes.
  void rehearse(std::uint64_t seed) {
    std::optional plan = TrialPlan{served_.drawn(seed), source_of(FaultSource::Kind::kRehearsal)};
    trials_.run([&] { return std::exchange(plan, std::nullopt); },
                [&](TrialResult result) {
                  if (!result.run.passed) return take(std::move(result));
                  print_as_text(fmt::format("without faults it passes: calls={} wall={:.3f}s\n",
                                            result.report.traffic.calls, result.seconds));
                  trials_.expect(result);
                  planner_.emplace(result.report.findings);
                  planner_->skip(seed - 1);
                  has_passed_calmly_ = true;
                  return true;
                });
  }

  void search(Seeds seeds) {
    const bool is_alone = seeds.count() == 1;
    const auto next = [&]() -> std::optional<TrialPlan> {
      if (seeds.count() == 0 && !goes_on()) return std::nullopt;
      const std::uint64_t seed = seeds.first++;
      TrialPlan plan{.scenario = served_.drawn(seed), .is_shown = is_alone};
      if (command_.no_faults) plan.scenario = without_faults(plan.scenario);
      if (draws_ && command_.words.empty()) plan.source = source_of(FaultSource::Kind::kRandom);
      if (planner_) {
        plan.source = source_of(FaultSource::Kind::kPlan);
        plan.source.rehearsed = &planner_->rehearsed_calls();
        plan.source.strikes = strikes_[seed] = planner_->next();
      }
      return plan;
    };
    trials_.run(next, [&](TrialResult result) { return take(std::move(result)); });
  }

  // Counts and prints the result of one trial. Returns false if the search must stop.
  bool take(TrialResult result) {
    const sim::RunResult& run = result.run;
    if (run.violation == kInterrupted) {
      print_as_text(account_of(result), STDERR_FILENO);
      last_ = std::move(result);
      return false;
    }
    if (is_undecided(run)) return take_undecided(result);
    if (run.violation == kNotTested) {
      const std::string text = account_of(result);
      print_as_text(text, STDERR_FILENO);
      junit_.add_failed(case_of(result), result.seconds, text);
      status_ = kExitBadInput;
      last_ = std::move(result);
      return false;
    }
    ++runs_;
    FaultReport& faults = result.report.faults;
    faults.unfired += served_.ended_early(run.at - Instant());
    if (faults.effective.empty()) ++calm_runs_;
    for (const std::string& word : faults.effective) ++fired_[word];
    if (const auto planned = strikes_.extract(run.seed))
      planner_->learn(planned.mapped(), result.report.findings);
    const auto remark = std::ranges::find_if(run.remarks, &sim::Remark::fails_strict_run);
    if (command_.strict && run.passed && (!faults.unfired.empty() || remark != run.remarks.end())) {
      result.run.passed = false;
      result.run.violation = sim::kStrict;
      result.run.detail = faults.unfired.empty()
                              ? remark->text
                              : faults.unfired.substr(0, faults.unfired.find('\n'));
    }
    const std::string notes = faults.unfired + result.report.notes;
    print_as_text(
        fmt::format("{} scenario={} seed={}{} calls={} faults={} wall={:.3f}s hash={:016x}\n{}",
                    run.passed ? "PASS" : "FAIL", name_, run.seed,
                    run.passed ? "" : " violation=" + run.violation, result.report.traffic.calls,
                    faults.effective.size(), result.seconds, run.hash, notes));
    add_tests(result);
    if (run.passed) {
      junit_.add_passed(case_of(result), result.seconds, result.story + notes);
      last_ = std::move(result);
      return true;
    }
    status_ = kExitViolation;
    ++failures_;
    if (repeats_error(result)) ++repeated_errors_;
    if (run.violation != sim::kStrict && failed_.size() < kReducedMost) {
      failed_.push_back(std::move(result));
    } else {
      junit_.add_failed(case_of(result), result.seconds, account_of(result));
      last_ = std::move(result);
    }
    return command_.keep_going;
  }

  bool take_undecided(const TrialResult& result) {
    const std::string text =
        fmt::format("{}UNDECIDED scenario={} seed={}\nrerun: {}\n", account_of(result), name_,
                    result.run.seed, rerun_line(command_.scenario, result));
    print_as_text(text);
    junit_.add_undecided(case_of(result), result.seconds, text);
    if (status_ == kExitPassed) status_ = kExitUndecided;
    return command_.keep_going;
  }

  std::string case_of(const TrialResult& result) const {
    return fmt::format("{} seed {}", name_, result.run.seed);
  }

  void add_tests(const TrialResult& result) {
    for (const TestResult& test : result.tests) {
      const std::string name = case_of(result) + ": " + test.name;
      if (!test.failure && test.cut_off) {
        junit_.add_failed(name, test.seconds, *test.cut_off + '\n' + test.story);
        continue;
      }
      if (!test.failure) {
        junit_.add_passed(name, test.seconds, test.story);
        continue;
      }
      const std::string text = account_of(test);
      junit_.add_failed(name, test.seconds, text);
      print_as_text("  " + text.substr(0, text.find('\n') + 1));
    }
  }

  // Explains a failure in a run to which `serve` added no fault. May rerun the command until the
  // time `until`, to find out whether the command is flaky.
  std::string verdict_on_calm(const TrialResult& failed, bool had_faults, double until) const {
    if (!failed.story.empty()) return "it fails with only the faults that it asks for\n";
    std::size_t runs = has_passed_calmly_ ? 2 : 1;
    std::size_t failures = 1;
    std::size_t left =
        draws_ && failed.report.traffic.calls > 0 && failed.run.violation != kCommandHangs
            ? kRunsForRate - runs
            : 0;
    trials_.run(
        [&]() -> std::optional<TrialPlan> {
          if (left == 0 || wall_seconds() >= until) return std::nullopt;
          --left;
          return TrialPlan{failed.scenario};
        },
        [&](const TrialResult& result) {
          ++runs;
          if (!result.run.passed) ++failures;
          return true;
        });
    return fmt::format("it {}fails without any fault{}{}\n", had_faults ? "also " : "",
                       runs == 1 ? "" : fmt::format(", in {} of {} runs", failures, runs),
                       failures < runs ? ": it is flaky" : "");
  }

  void explain(TrialResult failed) {
    const std::size_t faults = failed.faults();
    const double seconds =
        command_.words.empty()
            ? 0
            : command_.shrink_seconds.value_or(std::max(30.0, 4 * failed.seconds));
    if (faults > 0 && seconds > 0)
      print_as_text(fmt::format("rerunning seed {} with fewer faults, for up to {:.0f} s\n",
                                failed.run.seed, seconds));
    const double until = wall_seconds() + seconds;
    Reduced reduced = reduce_faults(trials_, std::move(failed), seconds);
    TrialResult& result = reduced.smallest;
    std::string text = account_of(result);
    // A missing recording means that the simulator itself has crashed.
    if (!command_.words.empty() && result.recording.is_open())
      text += result.faults() == 0 ? verdict_on_calm(result, faults > 0, until)
                                   : verdict_on(reduced, faults);
    if (draws_) text += advice_on_faults(result);
    const std::string stem =
        std::filesystem::path(command_.out) / fmt::format("{}_{}", name_, result.run.seed);
    std::error_code error;  // writing the files will report any error
    std::filesystem::create_directories(command_.out, error);
    if (write_scenario(stem + ".toml", result.scenario) &&
        write_file(stem + ".log", result.output)) {
      text += fmt::format("scenario: {0}.toml\noutput: {0}.log\n{1}rerun: {2}\n", stem,
                          save(result, stem + ".rec", stem + ".html"),
                          rerun_line(stem + ".toml", result));
      write_file(stem + ".txt", text);
    }
    print_as_text(text);
    junit_.add_failed(case_of(result), result.seconds, text);
    last_ = std::move(result);
  }

  std::string rerun_line(const std::string& file, const TrialResult& result) const {
    // If the simulator has crashed, the scenario file lacks the planned faults. To plan the same
    // faults again, the rerun must repeat all seeds up to the failed one.
    const bool has_file = result.recording.is_open() || !draws_;
    std::string line = "vesper-sim serve";
    if (has_file ? !file.empty() : !command_.scenario.empty())
      line += ' ' + shell_word(has_file ? file : command_.scenario);
    if (!has_file)
      line += fmt::format(
          " {}{}{}{}",
          first_seed_ == result.run.seed ? "--seed " : fmt::format("--seeds {}..", first_seed_),
          result.run.seed, command_.no_errors ? " --no-errors" : "", options_for(command_.model));
    if (command_.has_stand_in) line += " --etcd";
    if (command_.fails_on_remarks) line += " --fail-on-remarks";
    if (command_.run_seconds) line += fmt::format(" --run-for {}", *command_.run_seconds);
    for (const std::string& each : command_.variables) line += " --env " + shell_word(each);
    for (const std::string& each : command_.unset) line += " --unset " + shell_word(each);
    if (command_.port != 0) line += fmt::format(" --port {}", command_.port);
    if (command_.timeout || result.run.violation == kCommandHangs)
      line += fmt::format(" --timeout {}", command_.timeout.value_or(std::ceil(result.seconds)));
    if (!command_.words.empty()) line += " --shrink-seconds 0 --";
    for (const std::string& word : command_.words) line += ' ' + shell_word(word);
    return line;
  }

  // Writes the recording and the picture, skipping a file whose path is empty. Returns one line of
  // the report for each file.
  std::string save(const TrialResult& result, const std::string& recording,
                   const std::string& picture) {
    if (!result.recording.is_open()) return {};
    const std::string source = path_of(result.recording);
    std::string text;
    if (!recording.empty()) {
      std::error_code error;
      std::filesystem::copy_file(source, recording,
                                 std::filesystem::copy_options::overwrite_existing, error);
      if (error) status_ = kExitBadInput;
      text += error ? fmt::format("{}: cannot be written: {}\n", recording, error.message())
                    : fmt::format("recording: {} hash={:016x}\n", recording, result.run.hash);
    }
    if (picture.empty()) return text;
    const Status drawn =
        draw_recording(source, picture, result.run.violation,
                       result.run.detail + '\n' + tail_of(result.output), result.remarks);
    if (!drawn.ok()) status_ = kExitBadInput;
    return text +
           fmt::format("picture: {}\n", drawn.ok() ? picture : "none: " + drawn.error().message);
  }

  const ServeCommand& command_;
  const sim::Scenario base_;
  const sim::ServedScenario served_{base_, time_for_faults(command_)};
  const bool draws_;  // whether faults are generated for each seed
  const std::string name_;
  Trials trials_;
  Junit junit_;
  int status_ = kExitPassed;
  std::uint64_t first_seed_ = 0;
  std::uint64_t runs_ = 0;
  std::uint64_t calm_runs_ = 0;
  std::uint64_t failures_ = 0;
  std::uint64_t repeated_errors_ = 0;
  bool has_passed_calmly_ = false;
  const double start_ = wall_seconds();
  std::optional<sim::CallPlanner> planner_;           // set once the run without faults has passed
  std::map<std::uint64_t, sim::PlannedRun> strikes_;  // the planned faults of each running seed
  std::map<std::string, std::uint64_t> fired_;        // the number of effective faults of each kind
  std::vector<TrialResult> failed_;
  std::optional<TrialResult> last_;  // for --record and --html
};

// Whether the file or folder is writable, or can be created. If the result is false, errno says
// why.
bool is_writable(const std::filesystem::path& path, bool is_folder) {
  if (std::error_code error; !is_folder && std::filesystem::is_directory(path, error)) {
    errno = EISDIR;
    return false;
  }
  if (access(path.c_str(), W_OK) == 0) return true;
  if (errno != ENOENT) return false;
  const std::filesystem::path parent = path.has_parent_path() ? path.parent_path() : ".";
  return is_folder && parent != path ? is_writable(parent, true)
                                     : access(parent.c_str(), W_OK) == 0;
}

// An unknown placeholder is not an error, because the user's command may interpret braces itself.
void warn_of_unknown_placeholders(const std::string& variable) {
  const std::vector<std::string> known{"{endpoints}", "{url}", "{host}", "{port}"};
  for (auto at = variable.find('{'); at != std::string::npos; at = variable.find('{', at + 1)) {
    std::size_t end = at + 1;
    while (is_letter(variable[end]) || variable[end] == '_') ++end;
    const std::string word = variable.substr(at, end + 1 - at);
    if (!word.ends_with('}') || word == "{}" || std::ranges::count(known, word) > 0) continue;
    fmt::print(stderr, "warning: --env: the unknown placeholder {} is not replaced{}\n", word,
               suggestion(word, known));
  }
}

}  // namespace

int serve_command(const ServeCommand& command) {
  // Open /dev/null for each closed standard stream, so that no socket gets the descriptor 0, 1 or
  // 2.
  for (int file = 0; file <= STDERR_FILENO; ++file) {
    if (fcntl(file, F_GETFD) < 0) open("/dev/null", O_RDWR);
  }
  const bool has_file = !command.scenario.empty();
  const bool has_words = !command.words.empty();
  const Result<sim::Scenario> loaded =
      has_file ? load_scenario(command.scenario, sim::ScenarioUse::kServe)
               : sim::Scenario{.name = "serve", .cluster = {.nodes = 3}};
  if (!loaded.ok())
    return refuse_input(loaded.error().message +
                        (has_words ? "" : "\nA command to test comes after --"));
  const sim::Scenario& base = loaded.value();
  const bool has_model = base.fault_model.combined_with(command.model) != sim::FaultModel();
  const bool draws = !command.no_faults && !has_faults(base) &&
                     (command.seed || command.seeds ||
                      (has_words && (!has_file || command.no_errors || has_model)));
  const std::uint64_t seed = command.seed.value_or(base.seed);
  const std::optional<Seeds> seeds = command.seeds            ? parse_seeds(*command.seeds)
                                     : draws && !command.seed ? kServedSeeds
                                                              : Seeds{seed, seed};
  if (!seeds) return refuse_input("--seeds: expected A..B with A <= B, such as 1..20");
  if (command.seeds) note_single_seed(*command.seeds);
  if (seeds->count() > 1 && !has_words)
    return refuse_input("--seeds needs a command after --. Without one, use --seed");
  if (!has_words && (command.has_stand_in || command.max_seconds || !command.variables.empty()))
    return refuse_input("--etcd, --env and --max-time need a command after --");
  if (!has_words && (command.fails_on_remarks || command.run_seconds))
    return refuse_input("--fail-on-remarks and --run-for need a command after --");
  std::ranges::for_each(command.variables, warn_of_unknown_placeholders);
  if (command.no_errors && has_faults(base))
    return refuse_input("--no-errors limits what seeds draw, but the scenario has its own faults");
  if (const auto wrong = sim::check_call_model(command.model)) return refuse_input(*wrong);
  if (command.no_errors && !command.model.with.empty())
    return refuse_input("--no-errors leaves out the faults that --with adds: remove one of them");
  if (command.model != sim::FaultModel() && has_faults(base))
    return refuse_input(
        "the options for kinds and lengths limit what seeds draw, but the scenario has its own "
        "faults");
  if (command.jobs > 1 && command.port != 0)
    return refuse_input("runs at the same time cannot share --port: remove it, or --jobs");
  if (command.no_faults && has_faults(without_faults(sim::drawn(base, seed))))
    return refuse_input(
        fmt::format("--no-faults: other lines of {} refer to its faults, so remove them there",
                    command.scenario));
  if (const auto files = static_cast<long>(4 * command.jobs + 32); files > sysconf(_SC_OPEN_MAX))
    return refuse_input(
        fmt::format("--jobs {} needs {} open files: see ulimit -n", command.jobs, files));
  // Check the output paths now, so that a bad path does not waste the runs.
  for (const std::string& path : {command.junit_file, command.recording, command.picture_file,
                                  command.out == ServeCommand().out ? "" : command.out + "/."}) {
    if (!path.empty() && !is_writable(path, path.ends_with("/.")))
      return refuse_input(fmt::format("{}: cannot be written: {}", path, std::strerror(errno)));
  }
  const int status = Serving(command, base, draws).run(*seeds);
  if (const int number = Trials::interruption(); number != 0 && has_words) {
    signal(number, SIG_DFL);  // die by the signal, so that a calling shell loop ends too
    raise(number);
  }
  return status;
}

}  // namespace vesper::app
