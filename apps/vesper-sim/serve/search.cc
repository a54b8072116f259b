#include "apps/vesper-sim/serve/search.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <cmath>
#include <deque>
#include <filesystem>

#include "apps/vesper-sim/bad_input.h"
#include "apps/vesper-sim/clocks.h"
#include "apps/vesper-sim/progress.h"
#include "apps/vesper-sim/report/verdict_lines.h"
#include "apps/vesper-sim/serve/account.h"
#include "apps/vesper-sim/serve/causes.h"
#include "apps/vesper-sim/serve/copies.h"
#include "apps/vesper-sim/serve/failure_report.h"
#include "apps/vesper-sim/serve/giving_up.h"
#include "apps/vesper-sim/serve/progress_file.h"
#include "apps/vesper-sim/serve/reduce.h"
#include "apps/vesper-sim/serve/search_effort.h"
#include "apps/vesper-sim/serve/untested_lines.h"
#include "core/base/text.h"
#include "core/base/version.h"
#include "sim/serve/served_scenario.h"
#include "sim/shrink/same_failure.h"

namespace vesper::app {

namespace {

// After its first seeds, a search without --seeds continues while the planner has untried pairs of
// a call site and a fault: until --max-time, or else for this time per test, up to a limit.
constexpr double kSearchSecondsOfTest = 100;
constexpr double kSearchSecondsMost = 600;
// The faults of one run may take this share of the search's time. Otherwise a suite with many tests
// might finish no run at all.
constexpr double kFaultShareOfRun = 1.0 / 3;
// So many failures are shrunk and saved, and as many again if each has a new symptom.
constexpr std::size_t kReducedMost = 10;
constexpr int kTriesOfSavedFailure = 5;

class Serving {
 public:
  Serving(const ServeCommand& command, const ServedSearch& search, Junit& junit)
      : command_(command),
        base_(search.scenario),
        draws_(search.draws),
        is_known_failure_(search.is_known_failure),
        seeds_(search.seeds),
        name_(command.scenario.empty() ? "serve"
                                       : std::filesystem::path(command.scenario).stem().string()),
        trials_(command),
        junit_(junit) {}

  // The cause of a failure comes last, where a reader looks.
  int run() {
    if (const Status resumed = resume(); !resumed.ok())
      return refuse_input(resumed.error().message);
    if (draws_ && !command_.words.empty()) rehearse(seeds_.first);
    if (status_ == kExitPassed && command_.adapts_jobs && seeds_.count() > 1)
      copies_.choose_pace({without_faults(served_.drawn(seeds_.first))}, planner_.has_value());
    if (status_ == kExitPassed) search();
    print_as_text(coverage());
    FailureReporter reporter = this->reporter();
    const std::string reports = explain_failures(reporter);
    if (last_) print_as_text(reporter.save(*last_, command_.recording, command_.picture_file));
    if (reporter.has_failed_to_write()) status_ = kExitBadInput;
    report_early_end();
    if (runs_ > 1) print_as_text(overlap_);
    print_as_text(failures_ == 0 ? fired_faults() : reports);
    report_untested();
    if (seeds_.count() == 1 || status_ == kExitBadInput) return status_;
    if (status_ == kExitPassed && Trials::interruption() == 0)
      print_as_text(fmt::format("PASS scenario={}\n", name_));
    print_as_text(last_line());
    return status_;
  }

 private:
  FailureReporter reporter() const {
    const bool injects_faults = draws_ || (!command_.no_faults && has_faults(base_));
    return {command_,
            trials_,
            {name_, seeds_.first, draws_, injects_faults, planner_.has_value(), is_known_failure_}};
  }

  std::string last_line() const {
    std::string line =
        fmt::format("seeds={} failures={} without_faults={} wall={:.1f}s repeated_errors={}", runs_,
                    failures_, calm_runs_, wall_seconds() - start_, repeated_errors_);
    if (!command_.accepted.empty()) line += fmt::format(" accepted={}", accepted_);
    if (gave_up_ > 0) line += fmt::format(" gave_up={}", gave_up_);
    if (!planner_) return line + '\n';
    const sim::Planner::Coverage all = planner_->coverage();
    return fmt::format("{} tried={}/{} limit={}\n", line, all.tried, all.pairs, limit_of(all));
  }

  // What has ended the search.
  const char* limit_of(const sim::Planner::Coverage& all) const {
    if (Trials::interruption() != 0) return "signal";
    if (is_stopped_) return failures_ > 0 ? "failure" : "undecided";
    if (all.is_exhausted) return "plan";
    return command_.seeds && !trials_.is_out_of_time() ? "seeds" : "time";
  }

  void leave_undecided(const std::string& name, double seconds, const std::string& text) {
    junit_.add_undecided(name, seconds, text);
    if (status_ == kExitPassed) status_ = kExitUndecided;
  }

  // Runs that pass are no verdict on what none of them has tested. Empty if they have tested all.
  std::string advice_on_untested() const {
    if (status_ != kExitPassed || runs_ == 0 || command_.words.empty()) return {};
    if (!untested_.text().empty()) return std::string(kAdviceOnUntested);
    if (!draws_ || !fired_.empty()) return {};
    return "not checked: no planned fault has acted. Try more seeds, or allow more faults. To run "
           "without faults, pass --no-faults\n";
  }

  void report_untested() {
    const std::string advice = advice_on_untested();
    if (advice.empty()) return;
    leave_undecided(name_ + ": not checked", 0, untested_.text() + advice);
    // A single run has printed its verdict and its untested lines.
    print_as_text(seeds_.count() == 1 ? advice
                                      : fmt::format("{}{}UNDECIDED scenario={}\n", untested_.text(),
                                                    advice, name_));
  }

  // Shrinks and saves the failures. Prints one report for each cause, except for the last report,
  // which is returned with the list of causes.
  std::string explain_failures(FailureReporter& reporter) {
    std::stable_partition(failed_.begin(), failed_.end(),
                          [](const TrialResult& each) { return !repeats_error(each); });
    Causes causes;
    std::string last_report;
    for (TrialResult& each : failed_) {
      const std::string report = reporter.explain(each);
      junit_.add_failed(case_of(each), each.seconds, report);
      if (const auto earlier = causes.add(Causes::Failure(each))) {
        print_as_text(fmt::format("seed {} has the same cause as seed {}; its files are in {}\n",
                                  each.run.seed, *earlier, command_.out));
      } else {
        print_as_text(std::exchange(last_report, report));
      }
      last_ = std::move(each);
    }
    for (const Causes::Failure& each : unsaved_) causes.add(each);
    return failures_ > 1 ? last_report + causes.text() : last_report;
  }

  // Reads the file of --resume, and goes on with the seed after its last one.
  Status resume() {
    if (command_.progress_file.empty()) return {};
    const Result<std::optional<SavedSearch>> read = read_search(command_.progress_file);
    if (!read.ok()) return read.error();
    const std::string setting =
        fmt::format("{}{}{}", kVesperVersion, command_.no_errors ? " --no-errors" : "",
                    options_for(base_.fault_model.combined_with(command_.model)));
    saved_ = read.value().value_or(SavedSearch{setting});
    if (saved_->is_complete || saved_->setting != setting) {
      print_as_text(fmt::format(
          "note: the plan in {} {}, so this search begins it again\n", command_.progress_file,
          saved_->setting == setting ? "is complete" : "is for another version or fault model"));
      saved_ = {setting, saved_->next_seed, false, {.pass = saved_->plan.pass + 1}};
    }
    seeds_ = {saved_->next_seed, saved_->next_seed + seeds_.count() - 1};
    return {};
  }

  // Is called after each seed, because a nightly job may be killed at any time.
  void save_progress(std::uint64_t seed) {
    if (!saved_) return;
    saved_->next_seed = std::max(saved_->next_seed, seed + 1);
    saved_->plan = planner_->progress();
    saved_->is_complete = planner_->coverage().is_exhausted && strikes_.empty() && failures_ == 0;
    const Status written = write_search(command_.progress_file, *saved_);
    if (written.ok()) return;
    status_ = refuse_input(written.error().message);
    saved_.reset();
  }

  std::string coverage() const {
    if (planner_ && seeds_.count() == 1 && seeds_.first > 1 && status_ == kExitPassed)
      return "note: within a search, this seed may have other faults, which are planned from the "
             "runs before it. To repeat a failure, use its line \"rerun:\"\n";
    if (!planner_ || seeds_.count() == 1) return {};
    const sim::Planner::Coverage all = planner_->coverage();
    if (all.pairs == 0) return {};
    // A failure has ended the search, so more time would not help.
    if (status_ != kExitPassed) return all.total();
    const char* const advice =
        saved_           ? "The same command goes on with these"
        : command_.seeds ? "To try more, give --max-time instead of --seeds"
                         : "To try more, raise --max-time, or let --resume FILE carry the "
                           "plan from one search to the next";
    if (!saved_ || !saved_->is_complete)
      return all.text(advice) + effort_->advice_on_jobs(command_, all);
    return fmt::format(
        "{}the plan is complete{}\n", all.text(advice),
        all.tried < all.pairs ? ", except for the pairs whose fault never struck" : "");
  }

  void report_early_end() {
    if (trials_.is_out_of_time()) {
      print_as_text(fmt::format("note: --max-time is over after {}\n", progress()));
      if (runs_ == 0)
        leave_undecided(name_, wall_seconds() - start_, "no seed finished within --max-time");
    }
    if (Trials::interruption() != 0 && !command_.words.empty()) {
      const std::string text = fmt::format("interrupted after {}\n", progress());
      print_as_text(text);
      junit_.add_undecided("interrupted", 0, text);
    }
  }

  std::string fired_faults() const {
    std::vector<std::string> kinds;
    for (const auto& [kind, count] : fired_) kinds.push_back(fmt::format("{} {}", kind, count));
    if (!kinds.empty()) return fmt::format("fired: {}\n", fmt::join(kinds, ", "));
    if (status_ != kExitPassed || runs_ == 0 || command_.no_faults ||
        (!draws_ && command_.scenario.empty()) || !advice_on_untested().empty())
      return {};
    const bool lacks_seed = command_.words.empty() && !draws_ && !has_faults(base_);
    return fmt::format("note: no fault fired, so none was tested{}\n",
                       lacks_seed ? ". Add some with --seed" : "");
  }

  std::string progress() const {
    return runs_ >= seeds_.count() || saved_ ? fmt::format("{} seeds", runs_)
                                             : fmt::format("{} of {} seeds", runs_, seeds_.count());
  }

  void show_progress() {
    if (seeds_.count() == 1 || !progress_timer_.take_turn()) return;
    std::string pairs;
    if (planner_) {
      const sim::Planner::Coverage all = planner_->coverage();
      pairs = fmt::format(", {} of {} pairs tried", all.tried, all.pairs);
    }
    print_as_text(fmt::format("progress: {} seeds, {} failed{}, {:.0f} s\n", runs_, failures_,
                              pairs, progress_timer_.seconds()),
                  STDERR_FILENO);
  }

  FaultSource source_of(FaultSource::Kind kind) const {
    return {kind, {base_.fault_model.combined_with(command_.model), !command_.no_errors}};
  }

  // Whether the search gets another seed, after it has begun `begun` seeds.
  bool goes_on(std::uint64_t begun) const {
    const bool has_fixed_seeds = command_.seed || command_.seeds || !planner_;
    if (has_fixed_seeds || begun == 0) return begun < seeds_.count();
    const double seconds = wall_seconds() - start_ - (command_.max_seconds ? 0 : waited_out_);
    if (seconds >= command_.max_seconds.value_or(kSearchSecondsMost)) return false;
    // A resumed search has no least number of seeds, so that it ends with its plan.
    if (begun < seeds_.count() && !saved_) return true;
    const sim::Planner::Coverage coverage = planner_->coverage();
    return !coverage.is_exhausted &&
           (command_.max_seconds || coverage.has_unused_fault ||
            seconds < kSearchSecondsOfTest * static_cast<double>(planner_->tests()));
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
                  note_overlap(result);
                  trials_.expect(result);
                  rehearsal_seconds_ = result.seconds;
                  planner_.emplace(result.report.findings,
                                   saved_ ? std::optional(saved_->plan) : std::nullopt);
                  const double seconds =
                      std::min(command_.max_seconds.value_or(kSearchSecondsMost), 1e6);
                  planner_->limit_runs(Duration::seconds(std::llround(seconds * kFaultShareOfRun)));
                  if (!saved_) planner_->skip(seed - 1);
                  effort_.emplace();
                  return true;
                });
  }

  TrialPlan plan_of(std::uint64_t seed) {
    TrialPlan plan{.scenario = served_.drawn(seed),
                   .is_shown = seeds_.count() == 1 && !is_known_failure_};
    if (const auto chance = second_chances_.find(seed); chance != second_chances_.end())
      return {.scenario = chance->second.scenario, .is_shown = plan.is_shown};
    if (command_.no_faults) plan.scenario = without_faults(plan.scenario);
    if (draws_ && command_.words.empty()) plan.source = source_of(FaultSource::Kind::kRandom);
    if (planner_) {
      if (!strikes_.contains(seed)) strikes_[seed] = planner_->next();
      plan.source = source_of(FaultSource::Kind::kPlan);
      plan.source.rehearsed = &planner_->rehearsed_calls();
      plan.source.strikes = strikes_[seed];
    }
    return plan;
  }

  // A failure that the load may have caused ends the other runs, so that it can be rerun
  // alone. Their seeds then begin again.
  void search() {
    std::uint64_t begun = 0;
    std::set<std::uint64_t> running;
    std::deque<std::uint64_t> again;
    const auto next = [&]() -> std::optional<TrialPlan> {
      // The first seed finds the most bugs. If it runs alone, its failure needs no rerun.
      if (command_.adapts_jobs && running.contains(seeds_.first)) return std::nullopt;
      if (again.empty() && !goes_on(begun)) return std::nullopt;
      if (again.empty()) again.push_back(seeds_.first + begun++);
      const std::uint64_t seed = *running.insert(again.front()).first;
      again.pop_front();
      return plan_of(seed);
    };
    std::optional<TrialResult> suspect;
    do {
      suspect.reset();
      trials_.run(next, [&](TrialResult result) {
        running.erase(result.run.seed);
        if (needs_another_try(result) || gets_second_chance(result)) {
          again.push_front(result.run.seed);
          return true;
        }
        if (!copies_.needs_rerun_alone(result)) return count(std::move(result));
        suspect = std::move(result);
        return false;
      });
      again.insert(again.begin(), running.begin(), running.end());
      running.clear();
    } while (suspect && settle(std::move(*suspect)));
  }

  // The program's calls differ from run to run, so the fault of a saved failure may miss its call.
  bool needs_another_try(const TrialResult& result) {
    const std::string& unfired = result.report.faults.unfired;
    if (!result.run.passed || unfired.empty() || base_.written_by.empty() || seeds_.count() > 1 ||
        command_.words.empty() || ++tries_ == kTriesOfSavedFailure)
      return false;
    print_as_text(fmt::format("{}note: running the command again\n", unfired));
    return true;
  }

  // Also gives the result of a second chance what the first run has shown.
  bool gets_second_chance(TrialResult& result) {
    if (const auto used = second_chances_.extract(result.run.seed)) {
      result.report.findings = used.mapped().failed.report.findings;
      if (!result.run.passed) return false;
      // A pass shows nothing if the shorter fault has missed its call.
      if (!result.report.faults.unfired.empty()) {
        if (++used.mapped().misses < kTriesOfSavedFailure)
          return second_chances_.emplace(used.key(), std::move(used.mapped())).second;
        result = std::move(used.mapped().failed);
        return false;
      }
      result.report.notes += used.mapped().note;
      ++gave_up_;
      return false;
    }
    if (!planner_) return false;
    std::optional chance =
        second_chance_of(result, base_.fault_model.combined_with(command_.model));
    if (!chance) return false;
    const std::uint64_t seed = result.run.seed;
    chance->failed = std::exchange(result, {.run = {.seed = seed}});
    return second_chances_.emplace(seed, std::move(*chance)).second;
  }

  // A test that waits until a lasting cut heals must not use up the time for the other faults.
  // Among several copies, such a run holds up no other.
  void note_waiting_out(const TrialResult& result) {
    if (trials_.pace().most() > 1 ||
        !std::ranges::contains(result.report.faults.effective, "cut_member"))
      return;
    constexpr double kUsualLongFault = 20;
    const double excess = result.seconds - rehearsal_seconds_ - kUsualLongFault;
    waited_out_ = std::min<double>(waited_out_ + std::max(excess, 0.0), kSearchSecondsMost);
  }

  // These two return false if the search must stop.
  bool count(TrialResult result) {
    const std::uint64_t seed = result.run.seed;
    note_waiting_out(result);
    const bool goes_on = take(std::move(result));
    if (planner_) save_progress(seed);
    is_stopped_ = !goes_on || status_ == kExitBadInput;
    if (!is_stopped_) show_progress();
    return !is_stopped_;
  }

  bool settle(TrialResult failed) {
    const Copies::Verdict verdict = copies_.rerun_alone(failed);
    if (verdict == Copies::Verdict::kFailsAlone) return count(std::move(failed));
    if (verdict == Copies::Verdict::kUnknown) {
      if (Trials::interruption() == 0) take_undecided(failed);
      return false;
    }
    // The reruns have passed with the faults that had fired, so these pairs are tried.
    if (const auto planned = strikes_.extract(failed.run.seed))
      planner_->learn(planned.mapped(), failed.report.findings);
    ++runs_;
    leave_undecided(case_of(failed), failed.seconds,
                    "fails among other copies, but passes alone\n" + account_of(failed));
    return true;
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
    const auto remark = std::ranges::find_if(run.remarks, &sim::Remark::shows_untested_line);
    if (command_.strict && run.passed && (!faults.unfired.empty() || remark != run.remarks.end())) {
      result.run.passed = false;
      result.run.violation = sim::kStrict;
      result.run.detail = faults.unfired.empty()
                              ? remark->text
                              : faults.unfired.substr(0, faults.unfired.find('\n'));
    }
    const bool is_known = !run.passed && is_accepted(result, command_.accepted);
    if (const auto planned = strikes_.extract(run.seed))
      planner_->learn(planned.mapped(), result.report.findings, run.passed || is_known);
    untested_.add(result);
    note_overlap(result);
    const std::string notes = faults.unfired + result.report.notes;
    print_run(result, is_known, notes);
    if (is_known) {
      ++accepted_;
      junit_.add_skipped(case_of(result), "accepted: " + account_of(result));
      return true;
    }
    add_tests(result);
    if (run.passed) {
      junit_.add_passed(case_of(result), result.seconds, result.story + notes);
      last_ = std::move(result);
      return true;
    }
    status_ = kExitViolation;
    ++failures_;
    if (repeats_error(result)) ++repeated_errors_;
    const bool is_new = symptoms_.insert(symptom_of(result)).second;
    if (run.violation != sim::kStrict && failed_.size() < (is_new ? 2 : 1) * kReducedMost) {
      failed_.push_back(std::move(result));
    } else {
      unsaved_.emplace_back(result);
      junit_.add_failed(case_of(result), result.seconds, account_of(result));
      last_ = std::move(result);
    }
    return command_.keep_going;
  }

  // Within a search, a run that passes is printed only if it has a note of a new kind.
  void print_run(const TrialResult& result, bool is_known, const std::string& notes) {
    const sim::RunResult& run = result.run;
    bool has_new_note = false;
    for (const std::string& note : split(notes, '\n'))
      has_new_note |= printed_notes_.insert(sim::without_numbers(note)).second;
    if (run.passed && seeds_.count() > 1 && !has_new_note) return;
    const char* verdict = run.passed ? "PASS" : is_known ? "ACCEPTED" : "FAIL";
    if (run.passed && seeds_.count() == 1 && !advice_on_untested().empty()) verdict = "UNDECIDED";
    print_as_text(
        fmt::format("{} scenario={} seed={}{} calls={} faults={} wall={:.3f}s hash={:016x}{}\n{}",
                    verdict, name_, run.seed, run.passed ? "" : " violation=" + run.violation,
                    result.report.traffic.calls, result.report.faults.effective.size(),
                    result.seconds, run.hash, overlap_.empty() ? "" : " tests=overlap", notes));
  }

  void note_overlap(const TrialResult& result) {
    if (!overlap_.empty() || result.overlap.empty()) return;
    overlap_ = result.overlap;
    print_as_text(overlap_);
    junit_.add_skipped(name_ + ": the tests overlap", overlap_);
  }

  bool take_undecided(const TrialResult& result) {
    const std::string text =
        fmt::format("{}UNDECIDED scenario={} seed={}\nrerun: {}\n", account_of(result), name_,
                    result.run.seed, reporter().rerun_line(command_.scenario, result));
    print_as_text(text);
    leave_undecided(case_of(result), result.seconds, text);
    return command_.keep_going;
  }

  std::string case_of(const TrialResult& result) const {
    return fmt::format("{} seed {}", name_, result.run.seed);
  }

  void add_tests(const TrialResult& result) {
    // Tests of different packages may have equal names, and CI systems show only one of those.
    std::set<std::string> names;
    std::map<std::string, std::size_t> counts;
    for (const TestResult& test : result.tests) {
      std::string name = case_of(result) + ": " + test.name;
      while (!names.insert(name).second)
        name = fmt::format("{}: {} ({})", case_of(result), test.name, ++counts[test.name] + 1);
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

  const ServeCommand& command_;
  const sim::Scenario base_;
  const sim::ServedScenario served_{base_, time_for_faults(command_)};
  const bool draws_;  // whether faults are generated for each seed
  const bool is_known_failure_;
  Seeds seeds_;
  const std::string name_;
  Trials trials_;
  Copies copies_{command_, trials_};
  Junit& junit_;
  int status_ = kExitPassed;
  std::uint64_t runs_ = 0;
  std::uint64_t calm_runs_ = 0;
  std::uint64_t failures_ = 0;
  std::uint64_t repeated_errors_ = 0;
  const double start_ = wall_seconds();
  std::optional<sim::CallPlanner> planner_;           // set once the run without faults has passed
  std::map<std::uint64_t, sim::PlannedRun> strikes_;  // the planned faults of each running seed
  std::map<std::string, std::uint64_t> fired_;        // the number of effective faults of each kind
  std::optional<SearchEffort> effort_;                // set with planner_
  std::optional<SavedSearch> saved_;                  // set with --resume
  std::vector<TrialResult> failed_;                   // to be shrunk and saved
  std::vector<Causes::Failure> unsaved_;              // the other failures
  std::set<std::string> symptoms_;                    // of all failures
  std::map<std::uint64_t, SecondChance> second_chances_;  // by seed, until its second run ends
  std::uint64_t gave_up_ = 0;                             // the second chances that have passed
  double rehearsal_seconds_ = 0;
  double waited_out_ = 0;  // seconds that do not count against the default limits of time
  UntestedLines untested_;
  ProgressTimer progress_timer_;
  std::set<std::string> printed_notes_;  // without their numbers
  bool is_stopped_ = false;              // by the result of a run
  std::uint64_t accepted_ = 0;           // failures that match --accept
  int tries_ = 0;                        // of a saved failure whose fault has not acted
  std::string overlap_;                  // see TrialResult::overlap
  std::optional<TrialResult> last_;      // for --record and --html
};

}  // namespace

int run_search(const ServeCommand& command, const ServedSearch& search, Junit& junit) {
  return Serving(command, search, junit).run();
}

}  // namespace vesper::app
