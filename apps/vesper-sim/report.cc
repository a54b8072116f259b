#include "apps/vesper-sim/report.h"

#include <fmt/format.h>

#include <algorithm>
#include <cmath>
#include <cstdio>
#include <filesystem>
#include <iterator>

#include "apps/vesper-sim/commands.h"
#include "apps/vesper-sim/failure_file.h"
#include "apps/vesper-sim/files.h"
#include "apps/vesper-sim/interrupt.h"
#include "apps/vesper-sim/picture.h"
#include "apps/vesper-sim/result.h"
#include "apps/vesper-sim/scenario_files.h"
#include "apps/vesper-sim/shrink.h"
#include "apps/vesper-sim/verdict_lines.h"
#include "core/base/hash.h"

namespace vesper::app {

namespace {

// At most this many failed seeds are listed; all are counted.
constexpr std::size_t kFailedSeedsNamed = 100;
// At most this many are shrunk, because each takes many runs.
constexpr std::size_t kShrunkMost = 10;
// At most this many stuck runs are listed.
constexpr std::size_t kStuckRunsNamed = 20;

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
  } else if (!result.passed) {
    ++failures_;
    ++violations_[result.violation];
  }
  events_ += result.counts.events;
  faults_ += result.counts.faults;
  operations_ += result.counts.operations;
  simulated_us_ += static_cast<std::uint64_t>(result.at.nanoseconds() / 1000);
  coverage_.add(result.marks);
  matrix_.add(result);
  recoveries_.add(result.recovery);
  for (const sim::Remark& remark : result.remarks) {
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
  progress_.clear();
  fmt::print("{}\n", text);
  if (has_failed) {
    const std::string base =
        options_.write_failures.empty() ? failure_base(run) : write_failure(run, result);
    // Shrinking would itself make steps idle.
    if (result.violation != sim::kStrict && bases_to_shrink_.size() < kShrunkMost)
      bases_to_shrink_.emplace(run, base);
  }
  std::fflush(stdout);
}

std::string HuntReport::failure_base(std::size_t run) const {
  return std::filesystem::path(options_.write_failures) /
         failure_stem(plan_.name_of(run), plan_.seed_of(run));
}

std::string HuntReport::write_failure(std::size_t run, const sim::RunResult& result) const {
  sim::Scenario scenario = plan_.scenario_of(run);
  if (!plan_.scenarios().empty())
    scenario.description += fmt::format(" From {:?}.", plan_.name_of(run));
  scenario.description += fmt::format(" Found: {}: {}", result.violation, result.detail);
  std::error_code error;
  std::filesystem::create_directories(options_.write_failures, error);
  const std::string text = scenario_file_text(scenario);
  const std::string path = failure_file(failure_base(run), text);
  if (write_file(path, text)) {
    fmt::print("scenario: {}\n", path);
    write_picture_beside(plan_.scenario_of(run), result, path);
  }
  return std::filesystem::path(path).replace_extension();
}

void HuntReport::shrink_failed() const {
  catch_interrupts();
  for (const auto& [run, base] : bases_to_shrink_) {
    if (is_interrupted()) {
      fmt::print(stderr, "seed {} was not made small: interrupted\n", plan_.seed_of(run));
      continue;
    }
    const int status = shrink_and_write({.scenario = plan_.scenario_of(run),
                                         .name = plan_.name_of(run),
                                         .processes = options_.jobs,
                                         .file = failure_file(base + "_small")});
    if (status != kExitViolation) {
      fmt::print(stderr, "seed {} was not made small\n", plan_.seed_of(run));
    }
  }
}

// If the bug were still there at this rate, so many seeds would all pass in only 1 % of the hunts.
std::string HuntReport::rate_report() const {
  std::string text;
  const std::uint64_t decided = runs_ - undecided_;
  for (const auto& [violation, count] : violations_) {
    // A few seeds that all fail do not show that every seed does.
    const std::uint64_t tried = std::max(decided, count + 1);
    const double rate = static_cast<double>(count) / static_cast<double>(tried);
    text += fmt::format("{}: seen in {} of {} seeds; {:.0f} clean seeds make a fix 99 % sure\n",
                        violation, count, decided, std::ceil(std::log(0.01) / std::log1p(-rate)));
  }
  return text;
}

std::string HuntReport::remark_report() const {
  std::string text;
  const std::uint64_t seeds = plan_.seeds().count();
  for (const auto& [key, each] : remarks_) {
    const std::uint64_t tried = std::min(seeds, runs_ - plan_.group_of(each.first_run) * seeds);
    text +=
        fmt::format("{} in {} of {} seeds, first in scenario={} seed={}\n", remark_line(each.first),
                    each.runs, tried, plan_.stem_of(each.first_run), plan_.seed_of(each.first_run));
  }
  return text;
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
  json.add("recovery", RawJson{recoveries_.json()});
  json.object("stuck").add("runs", stuck_).array("first");
  for (const auto& [run, why] : stuck_runs_) {
    json.object().add("scenario", plan_.name_of(run)).add("seed", plan_.seed_of(run));
    json.add("why", why).end();
  }
  json.end().end().add("coverage", RawJson{coverage_.json()});
  json.array("remarks");
  for (const auto& [key, each] : remarks_) {
    add_remark(each.first, json.object().add("scenario", plan_.name_of(each.first_run)));
    json.add("seeds", each.runs).add("first_seed", plan_.seed_of(each.first_run)).end();
  }
  json.end();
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
    json.add("simulated_mean", with_decimals(simulated, 1));
    json.add("faults_mean", with_decimals(faults, 1));
    json.add("operations_mean", with_decimals(operations, 1));
    json.add("wall", with_decimals(wall, 1)).add("hash", hash_digits(hash_));
    add_details(json);
    return json.finish();
  }
  std::string incomplete = undecided_ == 0 ? "" : fmt::format(" undecided={}", undecided_);
  if (!interruption_.empty()) incomplete += " interrupted=true";
  return fmt::format(
      "seeds={}{} failures={}{} events={} events/s={:.0f} wall={:.1f}s mean: simulated={:.1f}s "
      "faults={:.1f} operations={:.1f} hash={:016x}",
      runs_, range.empty() ? range : " range=" + range, failures_, incomplete, events_, rate, wall,
      simulated, faults, operations, hash_);
}

void HuntReport::set_interrupted(std::string_view advice) {
  interruption_ = fmt::format("interrupted after {}{} seeds{}", runs_,
                              options_.range ? "" : fmt::format(" of {}", plan_.size()), advice);
}

int HuntReport::finish(double wall) {
  progress_.clear();
  if (options_.shrink) shrink_failed();
  // Only random scenarios are meant to reach everything.
  using Unreached = sim::Coverage::Unreached;
  const Unreached unreached = plan_.scenarios().empty() ? Unreached::kListed : Unreached::kCounted;
  if (!options_.json) fmt::print("{}", coverage_.report(unreached));
  if (!options_.json && options_.matrix) fmt::print("{}", matrix_.report());
  if (!options_.json)
    fmt::print("{}{}{}{}", recoveries_.report(), stuck_report(), remark_report(), rate_report());
  const std::uint64_t passed = runs_ - failures_ - undecided_;
  if (options_.junit != nullptr && passed > 0)
    options_.junit->add_passed(fmt::format("{} seeds", passed), wall, remark_report());
  if (!interruption_.empty()) {
    if (options_.junit != nullptr) options_.junit->add_undecided("interrupted", 0, interruption_);
    if (!options_.json) fmt::print("{}\n", interruption_);
  }
  fmt::print("{}\n", last_line(wall));
  if (failures_ > 0) return kExitViolation;
  if (!interruption_.empty()) return interrupted_status();
  return undecided_ > 0 ? kExitUndecided : kExitPassed;
}

}  // namespace vesper::app
