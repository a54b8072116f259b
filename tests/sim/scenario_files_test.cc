// Every scenario in the folder passes, gives the same hash twice, and is the same after it is
// written and read back. And it can fail: each expectation, made wrong, fails the run.
#include <doctest/doctest.h>

#include <algorithm>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <iostream>
#include <map>
#include <sstream>
#include <string>
#include <utility>
#include <vector>

#include "sim/run/runner.h"
#include "sim/scenario/parser.h"
#include "sim/scenario/serializer.h"

namespace vesper::sim::scenario_files_test {
namespace {

std::vector<std::string> files() {
  std::vector<std::string> files;
  const char* folder = std::getenv("VESPER_SCENARIOS");
  REQUIRE_MESSAGE(folder != nullptr, "VESPER_SCENARIOS names the folder of scenarios");
  for (const auto& entry : std::filesystem::directory_iterator(folder)) {
    if (entry.path().extension() == ".toml") files.push_back(entry.path().string());
  }
  std::sort(files.begin(), files.end());
  return files;
}

Scenario load(const std::string& file) {
  std::ifstream in(file);
  std::ostringstream text;
  text << in.rdbuf();
  auto parsed = parse_scenario(text.str(), file);
  REQUIRE_MESSAGE(parsed.ok(), (parsed.ok() ? std::string() : parsed.error().message));
  return parsed.value();
}

RunResult run(const Scenario& scenario) {
  return run_scenario(scenario, {.seed = scenario.seed, .observers = {}});
}

// The run of the unchanged file. All test cases that compare with it share one run.
const RunResult& own_run(const std::string& file) {
  static std::map<std::string, RunResult> runs;
  const auto found = runs.find(file);
  return found != runs.end() ? found->second : runs.emplace(file, run(load(file))).first->second;
}

// All scenarios and variants take long, so VESPER_SCENARIO_STEP can choose every so many.
std::uint64_t step(const char* variable = "VESPER_SCENARIO_STEP") {
  const char* given = std::getenv(variable);
  return given == nullptr ? 1 : std::max(std::strtoull(given, nullptr, 10), 1ULL);
}

Condition condition(const std::string& text) {
  auto parsed = Condition::parse(text);
  REQUIRE_MESSAGE(parsed.ok(), (parsed.ok() ? text : parsed.error().message));
  return parsed.value();
}

TEST_CASE("every scenario passes, with the same hash twice") {
  const std::vector<std::string> all = files();
  CHECK(all.size() >= 24);
  for (std::size_t i = 0; i < all.size(); i += step()) {
    const std::string& file = all[i];
    CAPTURE(file);

    const RunResult& first = own_run(file);
    const RunResult second = run(load(file));

    CHECK_MESSAGE(first.passed, first.violation << ": " << first.detail);
    CHECK(first.hash == second.hash);
    CHECK(first.counts.events == second.counts.events);
    CHECK(first.counts.events > 100);
  }
}

TEST_CASE("every scenario is the same after it is written and read back, and runs the same") {
  std::uint64_t read = 0;
  for (const std::string& file : files()) {
    CAPTURE(file);
    const Scenario scenario = load(file);

    const auto again = parse_scenario(serialize_scenario(scenario), "again");

    REQUIRE_MESSAGE(again.ok(), (again.ok() ? std::string() : again.error().message));
    CHECK(again.value() == scenario);
    CHECK(scenario.warnings.value.empty());
    if (read++ % step() == 0) CHECK(run(again.value()).hash == own_run(file).hash);
  }
}

TEST_CASE("every scenario has its expectations in its description and as conditions") {
  for (const std::string& file : files()) {
    CAPTURE(file);
    const Scenario scenario = load(file);

    CHECK(scenario.description.find("Expected: ") != std::string::npos);
    CHECK((!scenario.expectations.empty() || has_step<actions::ByClient>(scenario)));
  }
}

// Negates the condition of an `always` or `never`. Makes any other one impossible.
Condition made_wrong(const Expectation& expect) {
  const std::string text = "(" + expect.that.text() + ")";
  const bool lasting =
      expect.kind == Expectation::Kind::kAlways || expect.kind == Expectation::Kind::kNever;
  return condition(lasting ? "not " + text : text + " and running > 64");
}

// All variants of a scenario that must fail, each with the invariant that the run must report.
std::vector<std::pair<Scenario, std::string>> made_wrong(const Scenario& scenario) {
  std::vector<std::pair<Scenario, std::string>> variants;
  for (std::size_t i = 0; i < scenario.expectations.size(); ++i) {
    variants.emplace_back(scenario, "expectation");
    variants.back().first.expectations[i].that = made_wrong(scenario.expectations[i]);
  }
  for (std::size_t i = 0; i < scenario.steps.size(); ++i) {
    const auto* action = std::get_if<actions::ByClient>(&scenario.steps[i].action);
    if (action == nullptr || action->expect == AnswerSpec()) continue;
    variants.emplace_back(scenario, "answer");
    std::get<actions::ByClient>(variants.back().first.steps[i].action).expect = {.error = "other"};
  }
  for (const auto& [key, value] : scenario.at_end.values) {
    variants.emplace_back(scenario, "final");
    variants.back().first.at_end.values[key] = value + " ";
  }
  if (scenario.at_end.that) {
    variants.emplace_back(scenario, "final");
    variants.back().first.at_end.that = condition("not (" + scenario.at_end.that->text() + ")");
  }
  return variants;
}

TEST_CASE("every scenario fails if one of its expectations is made wrong") {
  std::size_t variants = 0;
  std::size_t failed = 0;
  for (const std::string& file : files()) {
    for (const auto& variant : made_wrong(load(file))) {
      CAPTURE(file);
      CAPTURE(variants);
      if (variants++ % step() != 0) continue;
      CHECK(run(variant.first).violation == variant.second);
      ++failed;
    }
  }
  CHECK(failed >= 40);
  std::cout << "scenario expectations made wrong, each noticed: " << failed << "\n";
}

TEST_CASE("with another seed a scenario runs differently, and passes unless it says otherwise") {
  std::uint64_t count = 0;
  for (const std::string& file : files()) {
    if (count++ % step("VESPER_RESEEDED_STEP") != 0) continue;
    CAPTURE(file);
    Scenario scenario = load(file);
    const std::uint64_t own_seed = scenario.seed;
    // Expectations may depend on the timing of the file's own seed. Invariants do not.
    if (scenario.seed_dependent) {
      scenario.expectations.clear();
      scenario.at_end.that.reset();
      scenario.at_end.values.clear();
      for (Step& one : scenario.steps) one.optional = true;
    }
    for (std::uint64_t seed = 101; seed <= 104; seed += step()) {
      CAPTURE(seed);
      if (seed == own_seed) continue;
      scenario.seed = seed;

      const RunResult result = run(scenario);

      CHECK_MESSAGE(result.passed, result.violation << ": " << result.detail);
      CHECK(result.hash != own_run(file).hash);
    }
  }
}

TEST_CASE("an optional step removes no file while the node has not recorded earlier damage") {
  const char* folder = std::getenv("VESPER_SCENARIOS");
  REQUIRE(folder != nullptr);
  Scenario scenario = load(std::string(folder) + "/disks_stray_group.toml");
  scenario.expectations.clear();
  CHECK(run(scenario).passed);

  for (Step& one : scenario.steps) one.optional = true;

  const RunResult result = run(scenario);
  CHECK(result.violation == "final");
  CHECK(result.detail.find("running == 2") != std::string::npos);
}

TEST_CASE("leases are safe up to the configured clock drift, and not far beyond it") {
  const char* folder = std::getenv("VESPER_SCENARIOS");
  REQUIRE(folder != nullptr);
  const auto stale_reads = [&](std::int64_t drift_ppm) {
    Scenario scenario = load(std::string(folder) + "/lease_reads.toml");
    REQUIRE(scenario.cluster.lease_drift_ppm.value() == 50'000);
    scenario.clock.drift_ppm = Drift{drift_ppm};
    scenario.clocks.at(0).drift_ppm = Drift{-drift_ppm};
    int found = 0;
    for (std::uint64_t seed = 1; seed <= 6; ++seed) {
      const RunResult result = run_scenario(scenario, {.seed = seed, .observers = {}});
      CHECK((result.passed || result.violation == "linearizability" ||
             result.violation == "read-confirmed"));
      found += result.passed ? 0 : 1;
    }
    return found;
  };

  CHECK(stale_reads(0) == 0);
  CHECK(stale_reads(50'000) == 0);
  CHECK(stale_reads(200'000) > 0);
}

}  // namespace
}  // namespace vesper::sim::scenario_files_test
