#include <fcntl.h>
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <poll.h>
#include <unistd.h>

#include <algorithm>
#include <cstdio>

#include "apps/standard_output.h"
#include "apps/vesper-sim/bad_input.h"
#include "apps/vesper-sim/catalog.h"
#include "apps/vesper-sim/clocks.h"
#include "apps/vesper-sim/commands.h"
#include "apps/vesper-sim/files.h"
#include "apps/vesper-sim/hunt/jobs.h"
#include "apps/vesper-sim/interrupt.h"
#include "apps/vesper-sim/progress.h"
#include "apps/vesper-sim/real/limits.h"
#include "apps/vesper-sim/real/real_runner.h"
#include "apps/vesper-sim/report/client_report.h"
#include "apps/vesper-sim/report/junit.h"
#include "apps/vesper-sim/report/picture.h"
#include "apps/vesper-sim/report/result.h"
#include "apps/vesper-sim/report/verdict_lines.h"
#include "apps/vesper-sim/scenario_files.h"
#include "core/base/json_object.h"
#include "core/base/shell_word.h"
#include "core/base/text.h"
#include "sim/picture/cluster_state.h"
#include "sim/picture/operation_log.h"
#include "sim/run/trace.h"
#include "sim/scenario/text.h"

namespace vesper::app {

namespace {

// Writes each line at once, so that the trace is complete however the process ends.
class TraceFile final : public sim::TraceSink {
 public:
  // "-": standard output.
  explicit TraceFile(const std::string& path)
      : file_(path == "-" ? dup(STDOUT_FILENO)
                          : open(path.c_str(), O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0666)),
        is_good_(file_ >= 0) {}

  void write(std::string_view line) override { is_good_ = is_good_ && write_all(file_, line); }
  bool is_good() const { return is_good_; }

 private:
  int file_;  // closed at the end of the process
  bool is_good_;
};

// The summary of a run; its trace has the details.
void print_story(const sim::RunResult& result) {
  const sim::WorldCounts& counts = result.counts;
  const sim::ClientFigures clients = result.clients.value_or(sim::ClientFigures());
  fmt::print("happened: {} of {} operations succeeded", clients.successes,
             clients.successes + clients.failures);
  if (counts.store_refusals > 0)
    fmt::print(", {} more were rightly refused by the store", counts.store_refusals);
  if (counts.served > 0) fmt::print(", successful calls of the service {}", counts.served);
  for (const sim::Mark mark : sim::Mark::all_with(sim::mark_use::kSummary)) {
    if (result.marks[mark] == 0) continue;
    fmt::print(", {} {}", mark.name(), result.marks[mark]);
  }
  if (counts.missed_transfers > 0)
    fmt::print(", transfer won by another node {}", counts.missed_transfers);
  fmt::print("\n{}", clients_line(result));
  constexpr Duration kLongEnding = Duration::seconds(30);
  if (result.played_until && result.at - *result.played_until > kLongEnding) {
    fmt::print(
        "note: the scenario ended at {}s. The rest was the simulator's own test of progress, which "
        "[final] progress = false leaves out\n",
        seconds_text(*result.played_until));
  }
  for (const std::string& request : result.failed_requests) fmt::print("request: {}\n", request);
}

// For a run that fails on a line of its own file.
void print_hint(const sim::Scenario& scenario, const sim::RunResult& result) {
  if (scenario.seed_dependent && result.seed != scenario.seed) {
    fmt::print(stderr, "note: this scenario says that it depends on its own seed, {}\n",
               scenario.seed);
  } else if (result.violation != "answer" && result.violation != sim::kStrict) {
    fmt::print(stderr,
               "note: a line of the scenario failed, not a built-in rule. Timing differs "
               "between seeds, and between versions\n");
  }
}

// How the result of a run is printed.
struct Form {
  std::string scenario;
  std::string replay;  // the command that repeats the run
  bool json = false;
  bool is_alone = false;  // with a summary
  bool strict = false;
  std::optional<sim::StopPoint> stop;
  std::string until;  // the stop point as the user has written it
  // Only for a real run, which cannot be repeated to draw its picture.
  const RealRunner* real = nullptr;
  std::string picture_file;
};

// A whole number is an event, even if a step has that name.
Result<sim::StopPoint> parse_stop_point(const std::string& text, const sim::Scenario& scenario) {
  if (const auto event = parse_integer<std::uint64_t>(text)) return sim::StopPoint(*event);
  if (std::ranges::contains(scenario.steps, text, &sim::Step::name)) return sim::StopPoint(text);
  const Result<Duration> time = sim::parse_duration(text);
  if (time.ok() && time.value() >= Duration()) return sim::StopPoint(Instant() + time.value());
  return invalid(fmt::format(
      "--until: expected a time such as 2.5s, the number of an event, or the name of a step, and "
      "the scenario has no step {:?}",
      text));
}

// Requires: the run has passed.
std::string remarks_with_advice(const sim::RunResult& result) {
  return remark_lines(result.remarks).append(has_untested_line(result) ? kAdviceOnUntested : "");
}

void print_json(const Form& form, const sim::RunResult& result, double wall) {
  const RawJson at{seconds_text(result.at)};
  const std::string violation = is_undecided(result) ? "" : result.violation;
  JsonObject json({.is_spaced = true});
  json.add("result", verdict_of(result)).add("scenario", form.scenario);
  json.add("seed", result.seed).add("stuck", null_if_empty(result.stuck));
  json.add("unchecked_ms", result.marks["unchecked milliseconds"]);
  json.add("violation", null_if_empty(violation));
  json.add("detail", result.detail).add("found", result.found);
  json.add("explanation", result.explanation).add("skipped", result.skipped);
  if (!result.state.empty()) json.add("state", result.state);
  add_clients(result, json);
  json.add("line", result.line == 0 ? std::nullopt : std::optional(result.line));
  json.add("at", at).add("event", result.event).add("events", result.counts.events);
  json.add("faults", result.counts.faults).add("operations", result.counts.operations);
  if (form.real == nullptr) json.add("simulated", at);
  json.add("wall", with_decimals(wall, 3));
  form.real != nullptr ? add_real_verdict(json) : void(json.add("hash", hash_digits(result.hash)));
  add_remarks(result, json);
  fmt::print("{}\n", replace_invalid_utf8(json.finish()));
}

void print_result(const Form& form, const sim::RunResult& result, double wall) {
  if (form.json) return print_json(form, result, wall);
  if (!result.passed) {
    fmt::print("{}{}\nreplay: {}\n", form.is_alone ? clients_line(result) : "",
               fail_line(form.scenario, result), form.replay);
    return;
  }
  if (!result.state.empty()) {
    fmt::print("{}{}{}STOPPED scenario={} seed={} at={}s event={} hash={:016x}\n", result.state,
               clients_line(result), skipped_line(result.skipped), form.scenario, result.seed,
               seconds_text(result.at), result.event, result.hash);
    fmt::print(
        "debug: gdb -ex 'set follow-fork-mode child' -ex 'break vesper_run_stop' -ex run --args {} "
        "--until {}\n",
        form.replay, shell_word(form.until));
    return;
  }
  const std::string figures =
      form.real != nullptr
          ? fmt::format("real={}s wall={:.3f}s", seconds_text(result.at), wall)
          : fmt::format("events={} simulated={}s wall={:.3f}s hash={:016x}", result.counts.events,
                        seconds_text(result.at), wall, result.hash);
  fmt::print("{} scenario={} seed={} {}\n", verdict_of(result), form.scenario, result.seed,
             figures);
  if (form.is_alone) print_story(result);
  if (form.is_alone && form.real != nullptr)
    fmt::print("{}{}", result.explanation, real_verdict_lines());
  fmt::print("{}{}", skipped_line(result.skipped), remarks_with_advice(result));
  if (!result.stuck.empty()) fmt::print("stuck: {}\n", result.stuck);
  const std::uint64_t time = result.marks["unchecked milliseconds"];
  if (time == 0) return;
  fmt::print("unchecked: for {} ms, {}\n", time,
             result.marks["volume rolled back"] > 0
                 ? "only the invariants of old copies applied, because a volume was rolled back"
                 : "the safety checkers could not follow a timeline");
}

int run_here(const sim::Scenario& scenario, const Form& form, WatchedProcess::Shared& shared,
             std::uint64_t seed, const std::string& trace_file) {
  sim::RunOptions options{.seed = seed,
                          .observers = {&shared.last},
                          .strict = form.strict,
                          .measures = form.is_alone || form.json,
                          .stop = form.stop,
                          .describe_state = sim::describe_state};
  std::optional<TraceFile> file;
  std::optional<sim::Trace> trace;
  if (!trace_file.empty()) {
    file.emplace(trace_file);
    if (!file->is_good()) return cannot_write(trace_file);
    options.observers.add(trace.emplace(*file));
  }
  const double start = wall_seconds();
  RealRunner::WantedPicture picture{form.picture_file};
  sim::RunResult result =
      form.real != nullptr
          ? form.real->run(scenario, options, picture.file.empty() ? nullptr : &picture)
          : sim::run_with_witnesses(scenario, options, {&shared.last});
  if (form.stop && result.passed && result.state.empty()) {
    result.passed = false;
    result.violation = kUndecided;
    result.detail = fmt::format("the run has passed, but ended before --until {}", form.until);
  }
  shared.is_reporting = true;
  if (result.line != 0 && !form.json && form.real == nullptr) print_hint(scenario, result);
  print_result(form, result, wall_seconds() - start);
  if (result.passed) {
    shared.set_message(remarks_with_advice(result));
  } else {
    const std::string failure = fail_line(form.scenario, result);
    shared.set_message(failure);
    if (file) file->write(failure + '\n');
  }
  if (file && !file->is_good()) return cannot_write(trace_file);
  if (picture.is_written) fmt::print(form.json ? stderr : stdout, "picture: {}\n", picture.file);
  if (!picture.is_written && !picture.file.empty()) return kExitBadInput;
  return exit_status_of(result);
}

// Shows the progress of a run until its process closes `pipe` by ending. False: interrupted before.
bool await_end(int pipe, const Form& form, const WatchedProcess::Shared& shared) {
  const LastEvent& last = shared.last;
  constexpr int kWaitMs = 100;
  ProgressTimer timer;
  for (pollfd polled{pipe, POLLIN, 0}; poll(&polled, 1, kWaitMs) <= 0;) {
    if (is_interrupted() && !shared.is_reporting) return false;
    if (!timer.take_turn()) continue;
    fmt::print(stderr, "progress: scenario={} {}={}s event={}, {:.0f} s\n", form.scenario,
               form.real != nullptr ? "real" : "simulated", seconds_text(last.at()), last.event(),
               timer.seconds());
  }
  return true;
}

// In a separate process: however it ends, this one prints the result, and the next scenario runs.
// `result` becomes what write_picture needs, and `text` the violation or the remarks.
int run_apart(const sim::Scenario& scenario, const Form& form, const std::string& trace_file,
              sim::RunResult& result, std::string& text) {
  const double start = wall_seconds();
  const std::uint64_t seed = result.seed;
  int ends[2];
  VESPER_CHECK(pipe2(ends, O_CLOEXEC) == 0);
  WatchedProcess process([&](WatchedProcess::Shared& shared) {
    return run_with_output("vesper-sim", kExitBadInput,
                           [&] { return run_here(scenario, form, shared, seed, trace_file); });
  });
  close(ends[1]);
  const bool has_ended = process.has_started() && await_end(ends[0], form, process.shared());
  close(ends[0]);
  if (process.has_started()) {
    if (!has_ended) process.stop();
    result.at = process.shared().last.at();
    result.event = process.shared().last.event();
  }
  if (!has_ended) {
    result.violation = kUndecided;
    result.counts.events = result.event;
    result.detail =
        process.has_started()
            ? "the run was interrupted"
            : "the system refused a process for the run: allow more memory or processes";
  } else if (const std::optional<int> status = process.wait()) {
    text = process.shared().message.data();
    if (text.starts_with(sim::kStrict)) result.violation = sim::kStrict;
    return *status;
  } else {
    result = process.failure();
    result.seed = seed;
  }
  text = fail_line(form.scenario, result);
  print_result(form, result, wall_seconds() - start);
  return exit_status_of(result);
}

// For --write. False: a message has said why not.
bool write_drawn(const sim::Scenario& scenario, std::uint64_t seed, const RunCommand& command) {
  const std::string& file = command.drawn_file;
  if (!write_scenario(file, command.real ? real::drawn_within_limits(scenario, seed)
                                         : sim::drawn(scenario, seed)))
    return false;
  fmt::print("scenario: {}\n", file);
  return true;
}

Form form_of(const std::string& name, std::uint64_t seed, const RunCommand& command,
             bool is_alone) {
  const bool is_drawn = name.empty();
  return {.scenario = is_drawn ? "hunt" : scenario_stem(name),
          .replay = fmt::format("vesper-sim run {}--seed {}{}{}{}",
                                is_drawn ? "" : shell_word(name) + " ", seed,
                                command.real ? " --real" : "", command.strict ? " --strict" : "",
                                command.variation.options()),
          .json = command.json,
          .is_alone = is_alone,
          .strict = command.strict,
          .until = command.until};
}

// `text`: the violation or the remarks.
void add_case(Junit& junit, const Form& form, int status, double wall, const std::string& text) {
  if (status == kExitPassed) {
    junit.add_passed(form.scenario, wall, text);
  } else if (status == kExitUndecided) {
    junit.add_undecided(form.scenario, wall, text + "\nreplay: " + form.replay);
  } else {
    junit.add_failed(form.scenario, wall, text + "\nreplay: " + form.replay);
  }
}

Result<sim::Scenario> scenario_for(const std::string& name, const RunCommand& command) {
  Result<sim::Scenario> loaded = command.variation.applied_once(load_or_draw(name, command.seed));
  if (loaded.ok() && command.real) VESPER_TRY(check_for_real_run(loaded.value(), name));
  return loaded;
}

int run_one(const std::string& name, const RunCommand& command, bool is_alone, Junit& junit,
            const RealRunner* real) {
  const Result<sim::Scenario> loaded = scenario_for(name, command);
  if (!loaded.ok()) {
    junit.add_failed(name, 0, loaded.error().message);
    return refuse_input(loaded.error().message);
  }
  const std::uint64_t seed = command.seed.value_or(loaded.value().seed);
  if (!command.drawn_file.empty() && !write_drawn(loaded.value(), seed, command))
    return kExitBadInput;
  Form form = form_of(name, seed, command, is_alone);
  form.real = real;
  if (real != nullptr) form.picture_file = command.picture_file;
  if (!command.until.empty()) {
    const auto stop = parse_stop_point(command.until, sim::drawn(loaded.value(), seed));
    if (!stop.ok()) return refuse_input(stop.error().message);
    form.stop = stop.value();
  }
  sim::RunResult result;
  result.seed = seed;
  const double start = wall_seconds();
  std::string text;
  const int status = run_apart(loaded.value(), form, command.trace_file, result, text);
  add_case(junit, form, status, wall_seconds() - start, text);
  if (status == kExitUndecided && is_interrupted()) return interrupted_status();
  if (command.picture_file.empty() || real != nullptr || status == kExitBadInput) return status;
  std::FILE* const notes = command.json ? stderr : stdout;  // the last line must be the JSON
  if (is_undecided(result)) {
    fmt::print(notes, "picture: none, because drawing the run needs even more memory\n");
    return status;
  }
  return write_picture(loaded.value(), result, command.picture_file, notes, form.stop)
             ? status
             : kExitBadInput;
}

// Of several scenarios.
struct RunTotal {
  std::size_t passed = 0;
  std::vector<std::string> failed;  // or invalid
  std::vector<std::string> undecided;
  std::size_t unfinished = 0;  // because of an interrupt
  int worst = kExitPassed;     // the exit status of the failed and the invalid ones

  void add(const std::string& name, int status) {
    if (status == kExitPassed) {
      ++passed;
    } else if (status == kExitUndecided) {
      undecided.push_back(scenario_stem(name));
    } else {
      failed.push_back(scenario_stem(name));
      worst = std::max(worst, status);
    }
  }
  int exit_status() const {
    if (worst != kExitPassed) return worst;
    if (unfinished > 0) return interrupted_status();
    return undecided.empty() ? kExitPassed : kExitUndecided;
  }
};

void print_total(const RunTotal& total, bool json) {
  if (json) {
    JsonObject line({.is_spaced = true});
    line.add("passed", total.passed).add("failed", total.failed);
    if (!total.undecided.empty()) line.add("undecided", total.undecided);
    if (total.unfinished > 0) line.add("interrupted", true).add("unfinished", total.unfinished);
    fmt::print("{}\n", replace_invalid_utf8(line.finish()));
    return;
  }
  fmt::print("scenarios: {} passed, {} failed{}{}", total.passed, total.failed.size(),
             total.failed.empty() ? "" : ": ", fmt::join(total.failed, ", "));
  if (!total.undecided.empty())
    fmt::print("; {} undecided: {}", total.undecided.size(), fmt::join(total.undecided, ", "));
  if (total.unfinished > 0) fmt::print("; interrupted with {} unfinished", total.unfinished);
  fmt::print("\n");
}

}  // namespace

int run_command(const RunCommand& command) {
  std::vector<std::string> names = command.scenarios;
  if (command.all) names = scenario_files();
  if (names.empty() && command.seed && !command.all) names = {""};
  const Status outputs = check_outputs(
      {{"--html", command.picture_file, OutputKind::kPicture},
       {"--trace", command.trace_file == "-" ? "" : command.trace_file, OutputKind::kTrace},
       {"--write", command.drawn_file, OutputKind::kScenario},
       {"--junit", command.junit_file, OutputKind::kJunit}},
      names.empty() ? "" : file_of_scenario(names.front()));
  if (!outputs.ok()) return refuse_input(outputs.error().message);
  if (names.empty()) {
    return refuse_input(
        "no scenario: name one, or use --all, or --seed N for the random scenario that hunt draws");
  }
  if (names.size() > 1 && !(command.trace_file.empty() && command.picture_file.empty()))
    return refuse_input(
        "--trace and --html take one scenario: the next one would overwrite the file");
  if (names.size() > 1 && !command.drawn_file.empty())
    return refuse_input("--write takes one scenario: the next one would overwrite the file");
  if (names.size() > 1 && !command.until.empty()) return refuse_input("--until takes one scenario");
  catch_interrupts();
  const auto real = RealRunner::make(command.real);
  if (!real.ok()) return refuse_input(real.error().message);
  Junit junit;
  const int status = names.size() == 1
                         ? run_one(names.front(), command, true, junit, real.value().get())
                         : run_several(names, command, junit, real.value().get());
  return junit.finish(command.junit_file, status);
}

int run_several(const std::vector<std::string>& names, const RunCommand& command, Junit& junit,
                const RealRunner* real) {
  RunTotal total{.unfinished = names.size()};
  for (const std::string& name : names) {
    if (is_interrupted()) break;
    const int one = run_one(name, command, false, junit, real);
    if (is_interrupted() && one == interrupted_status()) break;
    --total.unfinished;
    total.add(name, one);
  }
  if (real != nullptr && !command.json) fmt::print("{}", real_verdict_lines());
  print_total(total, command.json);
  if (total.unfinished > 0) {
    junit.add_undecided("interrupted", 0,
                        fmt::format("interrupted after {} of {} scenarios",
                                    names.size() - total.unfinished, names.size()));
  }
  return total.exit_status();
}

void report_finished(const FinishedRun& run, const RunCommand& command, Junit& junit) {
  const sim::RunResult& result = run.result;
  const Form form = form_of(run.file, result.seed, command, false);
  print_result(form, result, run.wall);
  add_case(junit, form, exit_status_of(result), run.wall,
           result.passed ? remarks_with_advice(result) : fail_line(form.scenario, result));
}

int report_total(const std::vector<FinishedRun>& runs, bool json) {
  RunTotal total;
  for (const FinishedRun& run : runs) total.add(run.file, exit_status_of(run.result));
  print_total(total, json);
  return total.exit_status();
}

}  // namespace vesper::app
