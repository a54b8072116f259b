// `vesper-sim diff`: runs two scenarios, and says on one screen how they and their runs differ.
// With --real, the two runs are of one scenario, in the simulator and on real processes.
#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <functional>
#include <ranges>

#include "apps/standard_output.h"
#include "apps/vesper-sim/bad_input.h"
#include "apps/vesper-sim/commands.h"
#include "apps/vesper-sim/interrupt.h"
#include "apps/vesper-sim/real/limits.h"
#include "apps/vesper-sim/real/real_runner.h"
#include "apps/vesper-sim/report/client_report.h"
#include "apps/vesper-sim/report/verdict_lines.h"
#include "apps/vesper-sim/scenario_files.h"
#include "apps/vesper-sim/watch.h"
#include "core/base/hash.h"
#include "core/base/text.h"
#include "sim/picture/operation_log.h"
#include "sim/run/share_text.h"
#include "sim/run/trace.h"
#include "sim/scenario/serializer.h"
#include "sim/scenario/text.h"

namespace vesper::app {

namespace {

constexpr std::size_t kChangedLinesShown = 8;
constexpr std::size_t kMomentsShown = 12;
constexpr std::size_t kRealMomentsShown = 30;
constexpr std::size_t kOutagesShown = 2;
constexpr std::size_t kMomentColumn = 56;

// --- The files ---

std::string place_of(const sim::TableText& table) {
  const sim::TableText::Pair* const name = table.find("name");
  if (table.header.empty()) return {};
  return table.header + (name == nullptr ? " " : " " + name->value + " ");
}

// Removes the first table that fits, and returns it.
std::optional<sim::TableText> take_table(std::vector<sim::TableText>& tables, const auto& fits) {
  const auto found = std::ranges::find_if(tables, fits);
  if (found == tables.end()) return std::nullopt;
  sim::TableText table = std::move(*found);
  tables.erase(found);
  return table;
}

// The keys of `table` that `other` lacks, or has with another value.
void add_changed_keys(char sign, const sim::TableText& table, const sim::TableText& other,
                      std::vector<std::string>& lines) {
  for (const sim::TableText::Pair& pair : table.pairs) {
    const bool is_prose = table.header.empty() && (pair.key == "name" || pair.key == "description");
    if (!is_prose && !std::ranges::contains(other.pairs, pair))
      lines.push_back(fmt::format("{} {}{} = {}", sign, place_of(table), pair.key, pair.value));
  }
}

// Equal tables are set aside first, so that an added step does not shift the steps after it.
std::vector<std::string> changed_lines(const sim::Scenario& first, const sim::Scenario& second) {
  std::vector<sim::TableText> before = sim::tables_of(first);
  std::vector<sim::TableText> after = sim::tables_of(second);
  std::erase_if(before, [&](const sim::TableText& table) {
    return take_table(after,
                      [&](const sim::TableText& other) {
                        return other.header == table.header && other.pairs == table.pairs;
                      })
        .has_value();
  });
  std::vector<std::string> lines;
  for (const sim::TableText& table : before) {
    const auto is_twin = [&](const auto& other) { return place_of(other) == place_of(table); };
    const sim::TableText twin = take_table(after, is_twin).value_or(sim::TableText());
    add_changed_keys('-', table, twin, lines);
    add_changed_keys('+', twin, table, lines);
  }
  for (const sim::TableText& table : after) add_changed_keys('+', table, {}, lines);
  return lines;
}

void print_changed_lines(const std::vector<std::string>& lines) {
  fmt::print("changed lines:{}\n", lines.empty() ? " none" : "");
  for (const std::string& line : lines | std::views::take(kChangedLinesShown))
    fmt::print("  {}\n", escape_unprintable(sim::shortened(line, 2 * kMomentColumn)));
  if (lines.size() > kChangedLinesShown)
    fmt::print("  and {} more\n", lines.size() - kChangedLinesShown);
}

// --- The runs ---

struct RunMoment {
  Instant at;
  std::string text;
  bool operator==(const RunMoment&) const = default;
};

// One run, with its trace line by line.
class ComparedRun final : private sim::TraceSink, public sim::Trace {
 public:
  using Reader = std::function<void(std::size_t place, std::string_view line)>;
  ComparedRun(const sim::Scenario& scenario, LastEvent& last, Reader reader,
              const RealRunner* real = nullptr)
      : sim::Trace(static_cast<sim::TraceSink&>(*this)), reader_(std::move(reader)) {
    const sim::RunOptions options{.seed = scenario.seed,
                                  .observers = {this, &last},
                                  .of_control = {&last},
                                  .tells_story = true};
    result = real != nullptr ? real->run(scenario, options) : sim::run_scenario(scenario, options);
    add_story(result.story);
    std::ranges::stable_sort(moments, {}, &RunMoment::at);
  }

  void on_node_event(Instant at, const node::NodeEvent& event) override {
    sim::Trace::on_node_event(at, event);
    const node::NodeView& view = event.view;
    if (view.role != node::Role::kLeader || std::exchange(led_[view.id], view.term) == view.term)
      return;
    moments.push_back({at, fmt::format("{} leads term {}", name_of(view.id), view.term.value())});
  }

  void on_fault(Instant at, const sim::Fault& fault) override {
    sim::Trace::on_fault(at, fault);
    faults_.try_emplace(at, sim::describe(fault));
  }

  sim::RunResult result;
  std::vector<RunMoment> moments;
  std::size_t lines = 0;

 private:
  void write(std::string_view line) override { reader_(lines++, line); }

  void add_story(const sim::Story& story) {
    for (const sim::StepMoment& step : story.steps) {
      std::string text = (step.name.empty() ? "" : step.name + ": ") + step.action;
      for (const NodeId node : step.nodes) text += ' ' + name_of(node);
      moments.push_back({step.at, text});
      faults_.erase(step.at);
    }
    for (const auto& [at, text] : faults_) {
      // The final checks end faults too, which no line of the scenario has asked for.
      if (at <= result.played_until.value_or(at)) moments.push_back({at, text});
    }
    std::vector<sim::Outage> outages = story.outages;
    std::ranges::stable_sort(outages, std::greater(), &sim::Outage::length);
    for (const sim::Outage& outage : outages | std::views::take(kOutagesShown)) {
      moments.push_back({outage.from, "an outage begins"});
      if (outage.has_ended)
        moments.push_back(
            {outage.to, "the outage ends after " + sim::rounded_time(outage.length())});
    }
    constexpr std::array kOutcomes{"met", "held", "failed", "undecided"};
    for (const sim::ExpectationMoment& each : story.expectations) {
      moments.push_back(
          {each.at, fmt::format("{}: {} {}", kOutcomes.at(std::to_underlying(each.outcome)),
                                each.kind, each.that)});
    }
  }

  Reader reader_;
  std::map<NodeId, Term> led_;
  std::map<Instant, std::string> faults_;  // the first of each instant, such as the end of a `for`
};

// A timer that fires in only one run shifts the numbers of all later events, so they do not count.
std::uint64_t hash_of_line(std::string_view line) {
  return hash64(as_bytes(line.substr(line.find(' ') + 1)));
}

std::string moment_cell(const std::vector<RunMoment>& moments, std::size_t place, bool is_last) {
  if (place >= moments.size()) return {};
  if (is_last && place + 1 < moments.size())
    return fmt::format("and {} more", moments.size() - place);
  const std::string time = seconds_text(moments[place].at);
  return sim::shortened(fmt::format("{:>7}s {}", time.substr(0, time.size() - 3),
                                    escape_unprintable(moments[place].text)),
                        kMomentColumn - 5);
}

void print_moment_rows(const std::vector<RunMoment>& first, const std::vector<RunMoment>& second,
                       std::size_t begin, std::size_t end) {
  for (std::size_t place = begin; place < end; ++place) {
    fmt::print("{:<{}}{}\n", moment_cell(first, place, place + 1 == end), kMomentColumn,
               moment_cell(second, place, place + 1 == end));
  }
}

// If the lists are too long, they begin just before their first difference.
void print_moments(const std::vector<RunMoment>& first, const std::vector<RunMoment>& second) {
  const std::size_t all = std::max(first.size(), second.size());
  const auto same =
      static_cast<std::size_t>(std::ranges::mismatch(first, second).in1 - first.begin());
  const std::size_t begin =
      std::min(std::max<std::size_t>(same, 1) - 1, all - std::min(all, kMomentsShown));
  const std::size_t end = std::min(all, begin + kMomentsShown);
  fmt::print("{:<{}}moments of B:\n", "moments of A:", kMomentColumn);
  if (begin > 0) fmt::print("  after {} equal ones\n", begin);
  print_moment_rows(first, second, begin, end);
}

int print_outcome(char side, const sim::RunResult& result) {
  const int status = exit_status_of(result);
  std::string verdict = status == kExitPassed ? "PASS" : "UNDECIDED: a line has tested nothing";
  if (!result.passed)
    verdict = fmt::format("{} violation={} at={}s", verdict_of(result), result.violation,
                          seconds_text(result.at));
  fmt::print("{}: {}, hash={:016x}\n", side, verdict, result.hash);
  for (const std::string& line : {clients_line(result), skipped_line(result.skipped)}) {
    if (!line.empty()) fmt::print("   {}", line);
  }
  return status;
}

// Keeps only a hash of each line of the first run, and so repeats that run for the line's text.
int compare_runs(const sim::Scenario& first, const sim::Scenario& second, LastEvent& last) {
  std::vector<std::uint64_t> hashes;
  const ComparedRun a(first, last, [&](std::size_t /*place*/, std::string_view line) {
    hashes.push_back(hash_of_line(line));
  });
  std::optional<std::size_t> differs;
  std::array<std::string, 2> lines{"the run has ended", "the run has ended"};
  const ComparedRun b(second, last, [&](std::size_t place, std::string_view line) {
    if (differs || (place < hashes.size() && hashes[place] == hash_of_line(line))) return;
    differs = place;
    lines[1] = line.substr(0, line.size() - 1);
  });
  if (!differs && b.lines < a.lines) differs = b.lines;
  if (differs) {
    const ComparedRun again(first, last, [&](std::size_t place, std::string_view line) {
      if (place == differs) lines[0] = line.substr(0, line.size() - 1);
    });
    fmt::print("the first event that differs:\n  A: {}\n  B: {}\n",
               sim::shortened(lines[0], 2 * kMomentColumn),
               sim::shortened(lines[1], 2 * kMomentColumn));
  } else {
    fmt::print("no event differs\n");
  }
  if (differs || a.moments != b.moments) print_moments(a.moments, b.moments);
  const int status = print_outcome('A', a.result);
  return combined_status(status, print_outcome('B', b.result));
}

// The cells of a run's column, one for each of kFigureNames.
constexpr std::array kFigureNames{"",    "verdict", "elections", "succeeded",
                                  "p50", "p99",     "max",       "longest outage"};
std::vector<std::string> figure_cells(const char* world, const sim::RunResult& result) {
  std::vector<std::string> cells{world, verdict_of(result),
                                 std::to_string(result.marks["checked: election"])};
  if (const std::optional<sim::ClientFigures>& of = result.clients) {
    cells.push_back(sim::share_text(of->successes, of->successes + of->failures));
    for (const Duration time : {of->p50, of->p99, of->max, of->longest_outage.length()})
      cells.push_back(sim::rounded_time(time));
  }
  cells.resize(kFigureNames.size(), "-");
  return cells;
}

int compare_worlds(const sim::Scenario& scenario, const std::string& name, const RealRunner& runner,
                   LastEvent& last) {
  const auto ignore = [](std::size_t /*place*/, std::string_view /*line*/) {};
  const ComparedRun simulated(scenario, last, ignore);
  const ComparedRun real(scenario, last, ignore, &runner);
  fmt::print("{:<{}}real moments:\n", "simulated moments:", kMomentColumn);
  const std::size_t all = std::max(simulated.moments.size(), real.moments.size());
  print_moment_rows(simulated.moments, real.moments, 0, std::min(all, kRealMomentsShown));
  for (const auto& [figure, left, right] :
       std::views::zip(kFigureNames, figure_cells("simulated", simulated.result),
                       figure_cells("real", real.result)))
    fmt::print("{:<15}{:>11}{:>11}\n", figure, left, right);
  for (const auto& [world, run] : {std::pair("simulated", &simulated), std::pair("real", &real)}) {
    const std::string text = run->result.passed ? remark_lines(run->result.remarks)
                                                : fail_line(name, run->result) + '\n';
    if (!text.empty()) fmt::print("the {} run:\n{}", world, text);
  }
  fmt::print("{}{}", real.result.passed ? real.result.explanation : "", real_verdict_lines());
  return combined_status(exit_status_of(simulated.result), exit_status_of(real.result));
}

int compare_apart(const std::function<int(LastEvent&)>& compare) {
  std::fflush(stdout);
  WatchedProcess process([&](WatchedProcess::Shared& shared) {
    return run_with_output("vesper-sim", kExitBadInput, [&] { return compare(shared.last); });
  });
  if (!process.has_started()) return refuse_input("the system refused a process for the runs");
  if (!process.await_unless_interrupted()) return interrupted_status();
  if (const std::optional<int> status = process.wait()) return *status;
  const sim::RunResult failure = process.failure();
  fmt::print("no comparison, because a run has ended its process: {}\n", failure.detail);
  return is_undecided(failure) ? kExitUndecided : kExitViolation;
}

int diff_worlds(const DiffCommand& command) {
  const Result<sim::Scenario> loaded = command.variation.applied_once(load_scenario(command.first));
  if (!loaded.ok()) return refuse_input(loaded.error().message);
  const Status possible = check_for_real_run(loaded.value(), command.first);
  if (!possible.ok()) return refuse_input(possible.error().message);
  const auto runner = RealRunner::make(true);
  if (!runner.ok()) return refuse_input(runner.error().message);
  const sim::Scenario scenario =
      real::drawn_within_limits(loaded.value(), command.seed.value_or(loaded.value().seed));
  return compare_apart([&](LastEvent& last) {
    return compare_worlds(scenario, scenario_stem(command.first), *runner.value(), last);
  });
}

}  // namespace

int diff_command(const DiffCommand& command) {
  catch_interrupts();
  if (command.real) return diff_worlds(command);
  if (command.second.empty() && command.variation.settings.empty()) {
    return refuse_input(
        "nothing to compare: name a second scenario, change a key with --set, or give --real");
  }
  Result<sim::Scenario> first = load_scenario(command.first);
  if (!first.ok()) return refuse_input(first.error().message);
  Result<sim::Scenario> other = command.second.empty() ? first : load_scenario(command.second);
  if (command.seed && other.ok()) first.value().seed = other.value().seed = *command.seed;
  const Result<sim::Scenario> second = command.variation.applied_once(other);
  if (!second.ok()) return refuse_input(second.error().message);
  print_changed_lines(changed_lines(first.value(), second.value()));
  return compare_apart(
      [&](LastEvent& last) { return compare_runs(first.value(), second.value(), last); });
}

}  // namespace vesper::app
