#include <fcntl.h>
#include <fmt/format.h>
#include <signal.h>

#include <cmath>
#include <cstring>
#include <filesystem>

#include "apps/shell_word.h"
#include "apps/vesper-sim/junit.h"
#include "apps/vesper-sim/plan.h"
#include "apps/vesper-sim/serve/live_replay.h"
#include "apps/vesper-sim/serve/reduce.h"
#include "sim/serve/plan.h"

namespace vesper::app {

namespace {

constexpr Seeds kServedSeeds{1, 20};
constexpr std::size_t kReducedMost = 10;
// Nodes meet drawn faults for so long.
constexpr Duration kFaultHorizon = Duration::seconds(3600);

// Its last lines, indented.
std::string tail_of(std::string_view output) {
  constexpr std::size_t kBytes = 4000;
  constexpr int kLines = 30;
  output.remove_prefix(output.size() - std::min(output.size(), kBytes));
  std::string text;
  for (int lines = 0; lines < kLines && !output.empty(); ++lines) {
    if (output.back() == '\n') output.remove_suffix(1);
    const std::size_t begin = output.rfind('\n') + 1;
    text.insert(0, fmt::format("  | {}\n", output.substr(begin)));
    output = output.substr(0, begin);
  }
  return text;
}

std::string verdict_on(const Reduced& reduced, std::size_t faults) {
  if (!reduced.smallest.recording.is_open()) return {};  // the simulator has crashed
  if (reduced.smallest.faults() == 0)
    return fmt::format("it {}fails without any fault\n", faults > 0 ? "also " : "");
  if (reduced.reruns == 0) return "it was not run again with these faults: see --shrink-seconds\n";
  return fmt::format("with {} of {} faults, it failed in {} of {} reruns{}\n",
                     reduced.smallest.faults(), faults, reduced.failed_reruns, reduced.reruns,
                     reduced.is_out_of_time ? ". Fewer may do: raise --shrink-seconds" : "");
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
    const double start = wall_seconds();
    if (draws_ && seeds.count() > 1) rehearse(seeds.first);
    if (status_ == kExitPassed) search(seeds);
    for (TrialResult& each : failed_) explain(std::move(each));
    if (last_) print_as_text(save(*last_, command_.recording, command_.picture_file));
    std::vector<std::string> kinds;
    for (const auto& [kind, count] : fired_) kinds.push_back(fmt::format("{} {}", kind, count));
    if (!kinds.empty()) {
      print_as_text(fmt::format("fired: {}\n", fmt::join(kinds, ", ")));
    } else if (status_ == kExitPassed && !command_.no_faults &&
               (draws_ || !command_.scenario.empty())) {
      print_as_text(fmt::format("note: no fault fired, so none was tested{}\n",
                                draws_ || has_faults(base_) ? "" : ". Add some with --seeds"));
    }
    if (seeds.count() > 1 && status_ != kExitBadInput)
      print_as_text(fmt::format("seeds={} failures={} without_faults={} wall={:.1f}s\n", runs_,
                                failures_, calm_runs_, wall_seconds() - start));
    return junit_.finish(command_.junit_file, status_);
  }

 private:
  // A run without faults shows that the command works, and how long it takes.
  void rehearse(std::uint64_t seed) {
    std::optional plan = TrialPlan{sim::drawn(base_, seed)};
    trials_.run([&] { return std::exchange(plan, std::nullopt); },
                [&](TrialResult result) {
                  if (!result.run.passed) return take(std::move(result));
                  print_as_text(fmt::format("without faults it passes: calls={} wall={:.3f}s\n",
                                            result.calls, result.seconds));
                  trials_.expect_seconds(result.seconds);
                  return true;
                });
  }

  void search(Seeds seeds) {
    const bool is_alone = seeds.count() == 1;
    const auto next = [&]() -> std::optional<TrialPlan> {
      if (seeds.count() == 0) return std::nullopt;
      const std::uint64_t seed = seeds.first++;
      TrialPlan plan{.scenario = sim::drawn(base_, seed), .is_shown = is_alone};
      if (command_.no_faults) plan.scenario = without_faults(plan.scenario);
      if (draws_) plan.chooser = sim::draw_chooser(seed);
      // Drawn steps need a leader and two followers.
      if (!draws_ || plan.scenario.cluster.nodes.value() < 3) return plan;
      for (const sim::Step& step : sim::draw_scenario(seed, kFaultHorizon).steps)
        plan.scenario.steps.push_back(step);
      return plan;
    };
    trials_.run(next, [&](TrialResult result) { return take(std::move(result)); });
  }

  // False: no more seeds.
  bool take(TrialResult result) {
    const sim::RunResult& run = result.run;
    if (run.violation == kNotTested || run.violation == kInterrupted) {
      const std::string text = account_of(result);
      print_as_text(text, STDERR_FILENO);
      junit_.add_failed(case_of(result), result.seconds, text);
      status_ = kExitBadInput;
      last_ = std::move(result);
      return false;
    }
    ++runs_;
    if (result.faults() == 0) ++calm_runs_;
    for (const std::size_t step : result.steps_run)
      ++fired_[sim::word_of(result.scenario.steps[step].action).name];
    for (const sim::CallFault& fault : result.scenario.call_faults)
      ++fired_[sim::kCallFaultWords[static_cast<std::size_t>(fault.kind)]];
    print_as_text(
        fmt::format("{} scenario={} seed={}{} calls={} faults={} wall={:.3f}s hash={:016x}\n{}",
                    run.passed ? "PASS" : "FAIL", name_, run.seed,
                    run.passed ? "" : " violation=" + run.violation, result.calls, result.faults(),
                    result.seconds, run.hash, result.notes));
    if (run.passed) {
      junit_.add_passed(case_of(result), result.seconds, result.story + result.notes);
      last_ = std::move(result);
      return true;
    }
    status_ = kExitViolation;
    if (++failures_ <= kReducedMost) {
      failed_.push_back(std::move(result));
    } else {
      junit_.add_failed(case_of(result), result.seconds, account_of(result));
    }
    return command_.keep_going;
  }

  std::string case_of(const TrialResult& result) const {
    return fmt::format("{} seed {}", name_, result.run.seed);
  }

  static std::string account_of(const TrialResult& result) {
    const sim::RunResult& run = result.run;
    return fmt::format("{}: {}{}\n{}{}{}", run.violation, run.detail,
                       run.line == 0 ? "" : fmt::format(" (line {})", run.line),
                       run.found.empty() ? "" : "found: " + run.found + '\n',
                       tail_of(result.output), result.story);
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
    Reduced reduced = reduce_faults(trials_, std::move(failed), seconds);
    TrialResult& result = reduced.smallest;
    std::string text =
        account_of(result) + (command_.words.empty() ? "" : verdict_on(reduced, faults));
    const std::string stem =
        std::filesystem::path(command_.out) / fmt::format("{}_{}", name_, result.run.seed);
    std::error_code error;  // the writes report it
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
    // If the simulator has crashed, only the seed knows the faults.
    const bool has_file = result.recording.is_open() || !draws_;
    std::string line = "vesper-sim serve";
    if (has_file || !command_.scenario.empty())
      line += ' ' + shell_word(has_file ? file : command_.scenario);
    if (!has_file) line += fmt::format(" --seed {}", result.run.seed);
    if (command_.port != 0) line += fmt::format(" --port {}", command_.port);
    if (command_.timeout || result.run.violation == kCommandHangs)
      line += fmt::format(" --timeout {}", command_.timeout.value_or(std::ceil(result.seconds)));
    if (!command_.words.empty()) line += " --shrink-seconds 0 --";
    for (const std::string& word : command_.words) line += ' ' + shell_word(word);
    return line;
  }

  // Writes the files that have a name, and returns a line for each.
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
    const Status drawn = draw_recording(source, picture, result.run.violation,
                                        result.run.detail + '\n' + tail_of(result.output));
    if (!drawn.ok()) status_ = kExitBadInput;
    return text +
           fmt::format("picture: {}\n", drawn.ok() ? picture : "none: " + drawn.error().message);
  }

  const ServeCommand& command_;
  const sim::Scenario base_;
  const bool draws_;  // faults from each seed
  const std::string name_;
  Trials trials_;
  Junit junit_;
  int status_ = kExitPassed;
  std::uint64_t runs_ = 0;
  std::uint64_t calm_runs_ = 0;
  std::uint64_t failures_ = 0;
  std::map<std::string_view, std::uint64_t> fired_;  // by kind
  std::vector<TrialResult> failed_;
  std::optional<TrialResult> last_;  // for --record and --html
};

int refuse_to_serve(const std::string& why) {
  fmt::print(stderr, "{}\n", why);
  return kExitBadInput;
}

// Whether the file or folder exists or can be made, and can be written. Otherwise errno says why.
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

}  // namespace

int serve_command(const ServeCommand& command) {
  // No socket may take the place of a closed standard file.
  for (int file = 0; file <= STDERR_FILENO; ++file) {
    if (fcntl(file, F_GETFD) < 0) open("/dev/null", O_RDWR);
  }
  const bool has_file = !command.scenario.empty();
  const bool has_words = !command.words.empty();
  const Result<sim::Scenario> loaded =
      has_file ? load_scenario(command.scenario) : sim::default_scenario();
  if (!loaded.ok())
    return refuse_to_serve(loaded.error().message +
                           (has_words ? "" : "\nA command to test comes after --"));
  const sim::Scenario& base = loaded.value();
  const bool draws = !command.no_faults && !has_faults(base) &&
                     (command.seed || command.seeds || (has_words && !has_file));
  const std::uint64_t seed = command.seed.value_or(base.seed);
  const std::optional<Seeds> seeds = command.seeds            ? parse_seeds(*command.seeds)
                                     : draws && !command.seed ? kServedSeeds
                                                              : Seeds{seed, seed};
  if (!seeds) return refuse_to_serve("--seeds: expected A..B with A <= B, such as 1..20");
  if (seeds->count() > 1 && !has_words)
    return refuse_to_serve("--seeds needs a command after --. Without one, use --seed");
  if (command.jobs > 1 && command.port != 0)
    return refuse_to_serve("runs at the same time cannot share --port: remove it, or --jobs");
  if (command.no_faults && has_faults(without_faults(sim::drawn(base, seed))))
    return refuse_to_serve(
        fmt::format("--no-faults: other lines of {} refer to its faults, so remove them there",
                    command.scenario));
  if (const auto files = static_cast<long>(4 * command.jobs + 32); files > sysconf(_SC_OPEN_MAX))
    return refuse_to_serve(
        fmt::format("--jobs {} needs {} open files: see ulimit -n", command.jobs, files));
  // Better now than after the runs.
  for (const std::string& path : {command.junit_file, command.recording, command.picture_file,
                                  command.out == ServeCommand().out ? "" : command.out + "/."}) {
    if (!path.empty() && !is_writable(path, path.ends_with("/.")))
      return refuse_to_serve(fmt::format("{}: cannot be written: {}", path, std::strerror(errno)));
  }
  const int status = Serving(command, base, draws).run(*seeds);
  if (const int number = Trials::interruption(); number != 0 && has_words) {
    signal(number, SIG_DFL);  // so that a shell's loop ends too
    raise(number);
  }
  return status;
}

}  // namespace vesper::app
