#include "apps/vesper-sim/serve/failure_report.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <cmath>
#include <filesystem>

#include "apps/vesper-sim/files.h"
#include "apps/vesper-sim/hunt/failure_file.h"
#include "apps/vesper-sim/scenario_files.h"
#include "apps/vesper-sim/serve/account.h"
#include "apps/vesper-sim/serve/live_replay.h"
#include "apps/vesper-sim/serve/reduce.h"
#include "core/base/shell_word.h"
#include "sim/scenario/text.h"

namespace vesper::app {

namespace {

namespace fs = std::filesystem;

// The number of runs without faults that is used to tell a flaky command from a broken one.
constexpr std::size_t kRunsForRate = 10;

std::string verdict_on(const Reduced& reduced, std::size_t faults) {
  if (reduced.reruns == 0) return "it was not run with fewer faults: see --shrink-seconds\n";
  return fmt::format("with {} of {} faults, it failed in {} of {} reruns{}\n",
                     reduced.smallest.faults(), faults, reduced.failed_reruns, reduced.reruns,
                     reduced.is_out_of_time ? ". Fewer may do: raise --shrink-seconds" : "");
}

// A log can be any text, so only the scenario or the report beside it shows that serve wrote it.
bool has_foreign_files(const std::string& stem) {
  std::error_code error;
  const auto has = [&](const char* extension) {
    return fs::is_regular_file(stem + extension, error);
  };
  return is_foreign_file(stem + ".html", OutputKind::kPicture) ||
         is_foreign_file(stem + ".rec", OutputKind::kRecording) ||
         is_foreign_file(stem + ".txt", OutputKind::kFailureReport) ||
         (has(".log") && !has(".txt") && !has(".toml"));
}

std::string stem_without_foreign_files(const std::string& wanted) {
  std::string stem = wanted;
  for (int number = 2; has_foreign_files(stem); ++number)
    stem = fmt::format("{}-{}", wanted, number);
  return stem;
}

// The newest failure has the plain name, which scripts know. An earlier, different failure of that
// name moves to a name with a number. Returns a line that says so, or nothing if there was none.
Result<std::string> move_aside(const std::string& stem, const std::string& scenario) {
  std::error_code error;
  const Result<std::string> earlier = read_file(stem + ".toml");
  if (!fs::exists(stem + ".toml", error) || (earlier.ok() && earlier.value() == scenario))
    return std::string();
  const std::string kept = earlier.ok() ? failure_file(stem + "_earlier", earlier.value())
                                        : failure_file(stem + "_earlier");
  fs::rename(stem + ".toml", kept, error);
  if (error) return Error{ErrorCode::kIo, fmt::format("{}: cannot be written", kept)};
  for (const char* const extension : {".txt", ".log", ".rec", ".html"})
    fs::rename(stem + extension, fs::path(kept).replace_extension(extension), error);
  return fmt::format("the earlier failure of this name is now {}\n", kept);
}

}  // namespace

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

// Explains a failure in a run to which `serve` added no fault. May rerun the command until the
// time `until`, to find out whether the command is flaky.
std::string FailureReporter::verdict_on_calm(const TrialResult& failed, bool had_faults,
                                             double until) const {
  if (!failed.story.empty()) return "it fails with only the faults that it asks for\n";
  std::size_t runs = search_.has_passed_calmly ? 2 : 1;
  std::size_t failures = 1;
  std::size_t left =
      search_.draws && failed.report.traffic.calls > 0 && failed.run.violation != kCommandHangs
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

// Returns the lines that say what the reruns have shown.
std::string FailureReporter::reduce(TrialResult& failed) const {
  if (search_.is_known_failure) return {};
  const std::size_t faults = failed.faults();
  const double seconds = command_.words.empty()
                             ? 0
                             : command_.shrink_seconds.value_or(std::max(30.0, 4 * failed.seconds));
  if (faults > 0 && seconds > 0)
    print_as_text(fmt::format("rerunning seed {} with fewer faults, for up to {:.0f} s\n",
                              failed.run.seed, seconds));
  const double until = wall_seconds() + seconds;
  const Trials trials = failed.run.violation == kCommandHangs ? trials_.without_grace() : trials_;
  Reduced reduced = reduce_faults(trials, std::move(failed), seconds);
  std::string text;
  // A missing recording means that the simulator itself has crashed.
  if (!command_.words.empty() && reduced.smallest.recording.is_open())
    text = reduced.smallest.faults() == 0 ? verdict_on_calm(reduced.smallest, faults > 0, until)
                                          : verdict_on(reduced, faults);
  failed = std::move(reduced.smallest);
  return text + (search_.draws ? advice_on_faults(failed) : "");
}

std::string FailureReporter::explain(TrialResult& failed) {
  const std::string findings = reduce(failed);
  const std::string stem = stem_without_foreign_files(
      fs::path(command_.out) / (search_.is_known_failure
                                    ? "known_" + search_.name
                                    : fmt::format("{}_{}", search_.name, failed.run.seed)));
  std::error_code error;  // writing the files will report any error
  fs::create_directories(command_.out, error);
  const std::string scenario = scenario_file_text(failed.scenario);
  const Result<std::string> moved =
      search_.is_known_failure ? std::string() : move_aside(stem, scenario);
  if (!moved.ok()) return moved.error().message + '\n' + findings + account_of(failed);
  const std::string file = search_.is_known_failure ? command_.scenario : stem + ".toml";
  if ((!search_.is_known_failure && !write_file(file, scenario)) ||
      !write_file(stem + ".log", failed.output, Readers::kOwner))
    return findings + account_of(failed);
  const std::string files = save(failed, stem + ".rec", stem + ".html");
  const std::string text =
      fmt::format("{}scenario: {}\noutput: {}.log\n{}{}{}rerun: {}\n", moved.value(), file, stem,
                  files, findings, account_of(failed), rerun_line(file, failed));
  write_file(stem + ".txt", text, Readers::kOwner);
  return text;
}

std::string FailureReporter::rerun_line(const std::string& file, const TrialResult& result) const {
  // If the simulator has crashed, the scenario file lacks the planned faults. To plan the same
  // faults again, the rerun must repeat all seeds up to the failed one.
  const bool has_file = result.recording.is_open() || !search_.draws;
  std::string line = "vesper-sim serve";
  if (has_file ? !file.empty() : !command_.scenario.empty())
    line += ' ' + shell_word(has_file ? file : command_.scenario);
  if (!has_file)
    line += fmt::format(
        " {}{}{}{}",
        search_.first_seed == result.run.seed ? "--seed "
                                              : fmt::format("--seeds {}..", search_.first_seed),
        result.run.seed, command_.no_errors ? " --no-errors" : "", options_for(command_.model));
  // A scenario without faults would start a search, instead of repeating the one run.
  const bool needs_faults =
      file == command_.scenario || !has_file ? search_.injects_faults : has_faults(result.scenario);
  if (!needs_faults && !command_.words.empty()) line += " --no-faults";
  if (command_.has_stand_in) line += " --etcd";
  if (!command_.fails_on_remarks) line += " --allow-remarks";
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

std::string FailureReporter::save(const TrialResult& result, const std::string& recording,
                                  const std::string& picture) {
  if (!result.recording.is_open()) return {};
  const std::string source = path_of(result.recording);
  std::string text;
  if (!recording.empty()) {
    std::error_code error;
    std::filesystem::copy_file(source, recording, std::filesystem::copy_options::overwrite_existing,
                               error);
    if (error) has_failed_to_write_ = true;
    text += error ? fmt::format("{}: cannot be written: {}\n", recording, error.message())
                  : fmt::format("recording: {} hash={:016x}\n", recording, result.run.hash);
  }
  if (picture.empty()) return text;
  const Status drawn =
      draw_recording(source, picture, result.run.violation,
                     result.run.detail + '\n' + tail_of(result.output), result.remarks);
  if (!drawn.ok()) has_failed_to_write_ = true;
  return text +
         fmt::format("picture: {}\n", drawn.ok() ? picture : "none: " + drawn.error().message);
}

}  // namespace vesper::app
