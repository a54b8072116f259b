#include "apps/vesper-sim/report/report.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <cmath>
#include <cstdio>
#include <filesystem>
#include <iterator>
#include <ranges>
#include <set>

#include "apps/vesper-sim/catalog.h"
#include "apps/vesper-sim/commands.h"
#include "apps/vesper-sim/files.h"
#include "apps/vesper-sim/hunt/failure_file.h"
#include "apps/vesper-sim/interrupt.h"
#include "apps/vesper-sim/real/real_runner.h"
#include "apps/vesper-sim/report/picture.h"
#include "apps/vesper-sim/report/result.h"
#include "apps/vesper-sim/report/verdict_lines.h"
#include "apps/vesper-sim/scenario_files.h"
#include "apps/vesper-sim/shrink/shrink.h"
#include "core/base/hash.h"
#include "core/base/json_object.h"
#include "core/base/text.h"
#include "sim/shrink/same_failure.h"

namespace vesper::app {

namespace {

// At most this many failed seeds are listed; all are counted.
constexpr std::size_t kFailedSeedsNamed = 100;
// At most this many are shrunk, because each takes many runs.
constexpr std::size_t kShrunkMost = 10;
// Without --statistics, at most this many further seeds are named for each cause and scenario.
constexpr std::size_t kRepetitionsNamed = 20;
// At most this many stuck runs are listed.
constexpr std::size_t kStuckRunsNamed = 20;
// At most this many poorly served seeds are listed and saved.
constexpr std::size_t kPoorSeedsNamed = 20;
// Without --statistics, the summary has at most this many lines of remarks, and names at most this
// many poorly served seeds.
constexpr std::size_t kShownMost = 4;

}  // namespace

void HuntReport::take(std::size_t run, const sim::RunResult& result) {
  count(run, result);
  add_hash(result.hash);
  if (!result.passed) add_unpassed(run, result);
}

void HuntReport::count(std::size_t run, const sim::RunResult& result) {
  ++runs_;
  if (is_undecided(result)) {
    ++undecided_;
  } else if (plan_.is_failure(result)) {
    ++failures_;
    ++violations_[kind_of(run, result)];
  }
  if (!is_undecided(result)) ++decided_[plan_.group_of(run)];
  events_ += result.counts.events;
  faults_ += result.counts.faults;
  operations_ += result.counts.operations;
  simulated_us_ += static_cast<std::uint64_t>(result.at.nanoseconds() / 1000);
  // The properties of that verdict are those of the simulator's checkers.
  if (plan_.real() == nullptr)
    verdict_.add(result, !is_undecided(result) && !plan_.is_failure(result));
  clients_.add(run, result);
  coverage_.add(result.marks, result.at - Instant());
  matrix_.add(result, plan_.is_failure(result));
  if (plan_.is_random()) poor_service_.add(result);
  recoveries_.add(result.recovery);
  std::set<std::uint32_t> untested;
  for (const sim::Remark& remark : result.remarks) {
    if (result.passed && remark.shows_untested_line() && untested.insert(remark.line).second)
      ++untested_[{plan_.group_of(run), remark.line}];
    Remarked& known = remarks_[{plan_.group_of(run), remark.line, remark.kind}];
    if (++known.runs == 1 || run < known.first_run) known = {known.runs, run, remark};
  }
  if (result.stuck.empty()) return;
  ++stuck_;
  stuck_runs_.emplace(run, result.stuck);
  if (stuck_runs_.size() > kStuckRunsNamed) stuck_runs_.erase(std::prev(stuck_runs_.end()));
}

void HuntReport::add_hash(std::uint64_t hash) {
  hash_ = mix64(hash_, hash);
}

void HuntReport::add_unpassed(std::size_t run, const sim::RunResult& result) {
  if (plan_.is_poorly_served(result)) return add_poor(run, result);
  const bool is_printed = announce(run, result);
  if (plan_.is_failure(result)) {
    const std::string base = options_.write_failures.empty()
                                 ? failure_base(run)
                                 : write_failure(run, result, is_printed);
    // Shrinking would itself make steps idle.
    if (result.violation != sim::kStrict) choose_to_shrink(run, result, base);
  }
  std::fflush(stdout);
}

HuntReport::FailureKind HuntReport::kind_of(std::size_t run, const sim::RunResult& result) const {
  return {result.violation, result.line == 0 ? 0 : plan_.group_of(run), result.line};
}

// Once the list is full, the first failure of a new kind replaces the last repetition of a kind.
void HuntReport::choose_to_shrink(std::size_t run, const sim::RunResult& result,
                                  const std::string& base) {
  const auto count_of = [&](const FailureKind& kind) {
    return std::ranges::count(to_shrink_, kind, [](const auto& each) { return each.second.kind; });
  };
  const FailureKind kind = kind_of(run, result);
  if (to_shrink_.size() == kShrunkMost) {
    const auto repeated =
        std::find_if(to_shrink_.rbegin(), to_shrink_.rend(),
                     [&](const auto& each) { return count_of(each.second.kind) > 1; });
    if (count_of(kind) > 0 || repeated == to_shrink_.rend()) return;
    to_shrink_.erase(std::prev(repeated.base()));
  }
  to_shrink_.emplace(run, ToShrink{kind, base});
}

bool HuntReport::announce(std::size_t run, const sim::RunResult& result) {
  const std::string text =
      fmt::format("{}\nreplay: {}", fail_line(plan_.stem_of(run), result), plan_.replay_of(run));
  const bool has_failed = !is_undecided(result);
  std::vector<std::size_t>& listed = has_failed ? failed_runs_ : undecided_runs_;
  if (listed.size() < kFailedSeedsNamed) {
    listed.push_back(run);
    const std::string name = fmt::format("{} seed {}", plan_.name_of(run), result.seed);
    if (options_.junit != nullptr && has_failed) options_.junit->add_failed(name, 0, text);
    if (options_.junit != nullptr && !has_failed) options_.junit->add_undecided(name, 0, text);
  }
  const auto [first, is_new] =
      causes_.try_emplace({kind_of(run, result), sim::reason_of(result)}, run);
  if (has_failed && !is_new) {
    repetitions_[{first->second, plan_.group_of(run)}].push_back(result.seed);
    return false;
  }
  progress_.clear();
  fmt::print("{}\n", text);
  return true;
}

std::string HuntReport::repetition_report() const {
  const auto scenario_of = [&](std::size_t run) {
    if (plan_.scenarios().size() <= 1) return std::string();
    return " of " + plan_.stem_of(run) + plan_.variation_of(run).options();
  };
  std::string text;
  for (const auto& [key, seeds] : repetitions_) {
    const auto [first, group] = key;
    const std::size_t named =
        options_.statistics ? seeds.size() : std::min(seeds.size(), kRepetitionsNamed);
    text += fmt::format("the same cause as seed {}{}: seed{} {}{}", plan_.seed_of(first),
                        scenario_of(first), seeds.size() == 1 ? "" : "s",
                        fmt::join(seeds | std::views::take(named), ", "),
                        scenario_of(group * plan_.seeds().count()));
    if (named < seeds.size())
      text += fmt::format(", and {} more, which --statistics lists", seeds.size() - named);
    if (!options_.write_failures.empty()) text += "; saved in " + options_.write_failures;
    text += '\n';
  }
  return text;
}

void HuntReport::add_poor(std::size_t run, const sim::RunResult& result) {
  if (!first_poor_) first_poor_ = result;
  if (poor_runs_.size() == kPoorSeedsNamed) return;
  poor_runs_.push_back(run);
  if (options_.write_failures.empty()) return;
  std::error_code ignored;  // writing the file will report any error
  std::filesystem::create_directories(poor_folder(), ignored);
  const std::string text = scenario_text(run, result);
  const std::string path = failure_file(poor_base(run), text);
  if (write_file(path, text)) poor_files_.push_back(path);
}

// The first poorly served seed stands for all. It may be poor with correct code too, so it does not
// become a known failure.
void HuntReport::judge_poor_service() {
  if (!poor_service_.is_too_common()) return;
  const std::size_t run = poor_runs_.front();
  sim::RunResult result = *first_poor_;
  result.detail = fmt::format(
      "{} of {} compared seeds are poorly served, over {} % in one comparison. In the first: {}",
      poor_service_.poor(), poor_service_.compared(), PoorService::kPercentAllowed, result.detail);
  ++failures_;
  announce(run, result);
  choose_to_shrink(run, result, poor_base(run));
  std::fflush(stdout);
}

// Empty without --write-failures.
std::string HuntReport::poor_folder() const {
  if (options_.write_failures.empty()) return {};
  return std::filesystem::path(options_.write_failures) / kPoorFolder;
}

std::string HuntReport::poor_base(std::size_t run) const {
  return std::filesystem::path(poor_folder()) /
         failure_stem(plan_.name_of(run), plan_.seed_of(run));
}

std::string HuntReport::poor_report(bool is_full) const {
  if (poor_service_.compared() == 0) return {};
  const std::string count = fmt::format("poorly served: {} of {} seeds with a sick minority",
                                        poor_service_.poor(), poor_service_.compared());
  if (poor_runs_.empty()) return count + '\n';
  std::vector<std::uint64_t> seeds;
  for (const std::size_t run : poor_runs_) seeds.push_back(plan_.seed_of(run));
  if (!is_full && seeds.size() > kShownMost) seeds.resize(kShownMost);
  std::string where = poor_files_.empty() ? "not saved" : "saved in " + poor_folder();
  if (options_.write_failures.empty()) where = "--write-failures saves them";
  return fmt::format("{}: {}{}; {}\n", count,
                     poor_service_.poor() > seeds.size() ? "the first are " : "",
                     fmt::join(seeds, ", "), where);
}

std::string HuntReport::failure_base(std::size_t run) const {
  return std::filesystem::path(options_.write_failures) /
         failure_stem(plan_.name_of(run), plan_.seed_of(run));
}

std::string HuntReport::scenario_text(std::size_t run, const sim::RunResult& result) const {
  sim::Scenario scenario = plan_.scenario_of(run);
  if (!plan_.scenarios().empty())
    scenario.description += fmt::format(" From {:?}.", plan_.name_of(run));
  scenario.description += fmt::format(" Found: {}: {}", result.violation, result.detail);
  return scenario_file_text(scenario);
}

std::string HuntReport::write_failure(std::size_t run, const sim::RunResult& result,
                                      bool names_files) const {
  std::error_code error;
  std::filesystem::create_directories(options_.write_failures, error);
  const std::string text = scenario_text(run, result);
  const std::string path = failure_file(failure_base(run), text);
  if (write_file(path, text)) {
    if (names_files) fmt::print("scenario: {}\n", path);
    write_picture_beside(plan_.scenario_of(run), result, path, names_files ? stdout : nullptr);
  }
  return std::filesystem::path(path).replace_extension();
}

void HuntReport::shrink_failed() const {
  catch_interrupts();
  for (const auto& [run, chosen] : to_shrink_) {
    if (is_interrupted()) {
      fmt::print(stderr, "seed {} was not made small: interrupted\n", plan_.seed_of(run));
      continue;
    }
    const int status = shrink_and_write({.scenario = plan_.scenario_of(run),
                                         .name = plan_.name_of(run),
                                         .processes = options_.jobs,
                                         .file = failure_file(chosen.base + "_small")});
    if (status != kExitViolation) {
      fmt::print(stderr, "seed {} was not made small\n", plan_.seed_of(run));
    }
  }
}

std::string HuntReport::tables() const {
  std::string matrix = options_.matrix ? matrix_.report() : "";
  if (!options_.statistics) return matrix;
  // Only random scenarios are meant to reach everything.
  using enum sim::Coverage::Unreached;
  return coverage_.report(plan_.is_random() ? kListed : kCounted) + matrix + recoveries_.report() +
         stuck_report();
}

// If the bug were still there at this rate, so many seeds would all pass in only 1 % of the hunts.
std::string HuntReport::rate_report() const {
  std::string text;
  for (const auto& [kind, count] : violations_) {
    const std::uint64_t decided = kind.line == 0 ? runs_ - undecided_ : decided_.at(kind.scenario);
    std::string place = kind.line == 0 ? "" : fmt::format(", for line {}", kind.line);
    if (kind.line != 0 && plan_.scenarios().size() > 1)
      place += " of " + plan_.stem_of(kind.scenario * plan_.seeds().count()) +
               plan_.variation_of(kind.scenario * plan_.seeds().count()).options();
    // A few seeds that all fail do not show that every seed does.
    const std::uint64_t tried = std::max(decided, count + 1);
    const double rate = static_cast<double>(count) / static_cast<double>(tried);
    text += fmt::format("{}: seen in {} of {} seeds; {:.0f} clean seeds make a fix 99 % sure{}\n",
                        kind.violation, count, decided,
                        std::ceil(std::log(0.01) / std::log1p(-rate)), place);
  }
  return text;
}

std::string HuntReport::remark_report(bool is_full) const {
  std::string text;
  const std::uint64_t seeds = plan_.seeds().count();
  const std::size_t shown =
      is_full || remarks_.size() <= kShownMost ? remarks_.size() : kShownMost - 1;
  std::size_t lines = 0;
  for (const auto& [key, each] : remarks_) {
    if (lines++ == shown) {
      return text +
             fmt::format("{} more remarks, which --statistics lists\n", remarks_.size() - shown);
    }
    const std::uint64_t tried = std::min(seeds, runs_ - plan_.group_of(each.first_run) * seeds);
    text +=
        fmt::format("{} in {} of {} seeds, first in scenario={} seed={}\n", remark_line(each.first),
                    each.runs, tried, plan_.stem_of(each.first_run), plan_.seed_of(each.first_run));
  }
  return text;
}

// A shard has only some of the seeds, so only merge can tell that no seed has tested a line.
std::vector<std::string> HuntReport::untested_lines() const {
  std::vector<std::string> lines;
  for (const auto& [place, runs] : untested_) {
    const auto [group, line] = place;
    if (runs == decided_.at(group) && plan_.seeds().step == 1)
      lines.push_back(fmt::format("{}:{}", plan_.name_of(group * plan_.seeds().count()), line));
  }
  return lines;
}

std::string HuntReport::stuck_report() const {
  std::string text;
  for (const auto& [run, why] : stuck_runs_) {
    text +=
        fmt::format("stuck scenario={} seed={}: {}\n", plan_.stem_of(run), plan_.seed_of(run), why);
  }
  if (stuck_ > stuck_runs_.size()) text += fmt::format("stuck: {} runs in all\n", stuck_);
  return text;
}

void HuntReport::add_details(JsonObject& json) const {
  plan_.real() != nullptr ? add_real_verdict(json) : verdict_.add_to(json);
  clients_.add_to(json);
  json.add("recovery", RawJson{recoveries_.json()});
  json.object("stuck").add("runs", stuck_).array("first");
  for (const auto& [run, why] : stuck_runs_) {
    json.object().add("scenario", plan_.name_of(run)).add("seed", plan_.seed_of(run));
    json.add("why", why).end();
  }
  json.end().end().add("coverage", RawJson{coverage_.json()});
  json.add("untested", untested_lines()).array("remarks");
  for (const auto& [key, each] : remarks_) {
    add_remark(each.first, json.object().add("scenario", plan_.name_of(each.first_run)));
    json.add("seeds", each.runs).add("first_seed", plan_.seed_of(each.first_run)).end();
  }
  json.end();
  json.object("poorly_served").add("runs", poor_service_.poor());
  json.add("compared", poor_service_.compared()).add("too_many", poor_service_.is_too_common());
  json.array("seeds");
  for (const std::size_t run : poor_runs_) json.element(plan_.seed_of(run));
  json.end().add("files", poor_files_).end();
  if (options_.matrix) json.add("matrix", RawJson{matrix_.json()});
}

std::string HuntReport::last_line(double wall) const {
  const auto runs = static_cast<double>(runs_ == 0 ? 1 : runs_);
  const double rate = wall > 0 ? static_cast<double>(events_) / wall : 0;
  const double faults = static_cast<double>(faults_) / runs;
  const double operations = static_cast<double>(operations_) / runs;
  const double simulated = static_cast<double>(simulated_us_) * 1e-6 / runs;
  const std::string range = options_.range && runs_ > 0
                                ? fmt::format("{}..{}", plan_.seed_of(0), plan_.seed_of(runs_ - 1))
                                : std::string();
  if (options_.json) {
    JsonObject json({.is_spaced = true});
    json.add("seeds", runs_);
    if (!range.empty()) json.add("range", range);
    json.add("failures", failures_).array("failed_seeds");
    for (const std::size_t run : failed_runs_) json.element(plan_.seed_of(run));
    json.end().add("undecided", undecided_).array("undecided_seeds");
    for (const std::size_t run : undecided_runs_) json.element(plan_.seed_of(run));
    json.end().add("interrupted", !interruption_.empty());
    json.add("events", events_).add("events_per_second", with_decimals(rate, 0));
    json.add(plan_.real() != nullptr ? "real_mean" : "simulated_mean", with_decimals(simulated, 1));
    json.add("faults_mean", with_decimals(faults, 1));
    json.add("operations_mean", with_decimals(operations, 1));
    json.add("wall", with_decimals(wall, 1));
    if (plan_.real() == nullptr) json.add("hash", hash_digits(hash_));
    add_details(json);
    return replace_invalid_utf8(json.finish());
  }
  std::string incomplete = undecided_ == 0 ? "" : fmt::format(" undecided={}", undecided_);
  if (const std::size_t lines = untested_lines().size(); lines > 0)
    incomplete += fmt::format(" untested={}", lines);
  if (!interruption_.empty()) incomplete += " interrupted=true";
  if (plan_.real() != nullptr) {
    return fmt::format(
        "seeds={} failures={}{} wall={:.1f}s mean: real={:.1f}s faults={:.1f} operations={:.1f}",
        runs_, failures_, incomplete, wall, simulated, faults, operations);
  }
  return fmt::format(
      "seeds={}{} failures={}{} events={} events/s={:.0f} wall={:.1f}s mean: simulated={:.1f}s "
      "faults={:.1f} operations={:.1f} hash={:016x}",
      runs_, range.empty() ? range : " range=" + range, failures_, incomplete, events_, rate, wall,
      simulated, faults, operations, hash_);
}

void HuntReport::set_interrupted(std::string_view advice) {
  interruption_ =
      fmt::format("interrupted after {}{} seeds{}", runs_,
                  plan_.seeds().is_open() ? "" : fmt::format(" of {}", plan_.size()), advice);
}

int HuntReport::finish(double wall) {
  progress_.clear();
  judge_poor_service();
  fmt::print("{}", repetition_report());
  std::fflush(stdout);
  if (options_.shrink) shrink_failed();
  if (!options_.json) {
    fmt::print("{}{}{}{}{}{}", tables(),
               plan_.real() != nullptr ? real_verdict_lines() : verdict_.text(), clients_.text(),
               remark_report(options_.statistics), poor_report(options_.statistics), rate_report());
  }
  const std::uint64_t passed = runs_ - failures_ - undecided_;
  if (options_.junit != nullptr && passed > 0)
    options_.junit->add_passed(fmt::format("{} seeds", passed), wall,
                               remark_report(true) + poor_report(true));
  if (options_.junit != nullptr) verdict_.add_to(*options_.junit);
  const std::vector<std::string> untested = untested_lines();
  if (!untested.empty()) {
    const std::string text =
        fmt::format("UNDECIDED: no seed has tested {}{}\n{}",
                    fmt::join(untested | std::views::take(kShownMost), ", "),
                    untested.size() > kShownMost ? ", and more" : "", kAdviceOnUntested);
    if (options_.junit != nullptr) options_.junit->add_undecided("untested lines", 0, text);
    if (!options_.json) fmt::print("{}", text);
  }
  if (!interruption_.empty()) {
    if (options_.junit != nullptr) options_.junit->add_undecided("interrupted", 0, interruption_);
    if (!options_.json) fmt::print("{}\n", interruption_);
  }
  fmt::print("{}\n", last_line(wall));
  if (failures_ > 0) return kExitViolation;
  if (!interruption_.empty()) return interrupted_status();
  return undecided_ > 0 || !untested.empty() ? kExitUndecided : kExitPassed;
}

}  // namespace vesper::app
