// The first and cheapest reduction: a step that had not begun when the run failed is not the cause.
#include <algorithm>
#include <set>

#include "sim/shrink/shrink.h"
#include "sim/shrink/shrink_parts.h"

namespace vesper::sim {

namespace {

// Keeps the step, and the earlier steps of its chain, without which it would never begin.
void keep_with_chain(const std::vector<Step>& steps, std::size_t step, StepPlaces& gone) {
  while (gone.erase(step) == 1 && steps[step].trigger != Trigger::kAt && step > 0) --step;
}

// The file must be able to pass after a fix. So the end of a remaining fault stays, and so does a
// single step on which an expectation may depend.
void keep_for_a_fix(const std::vector<Step>& steps, StepPlaces& gone) {
  for (std::size_t i = 0; i < steps.size(); ++i) {
    if (may_help(steps[i]) && steps[i].round == 0 && !steps[i].optional)
      keep_with_chain(steps, i, gone);
  }
  for (std::size_t i = 0; i < steps.size(); ++i) {
    if (gone.contains(i)) continue;
    if (const std::optional<std::size_t> ending = ending_of(steps, i))
      keep_with_chain(steps, *ending, gone);
  }
}

// Keeps one step for each name that an expectation or a condition uses.
void keep_used_names(const Scenario& scenario, StepPlaces& gone) {
  std::set<std::string> steps;
  std::set<std::string> nodes;
  for (const Expectation& expect : scenario.expectations)
    steps.insert({expect.after, expect.until});
  for (const ConditionValue& value : condition_values(scenario, &Condition::all_values)) {
    steps.insert(value.at);
    nodes.insert(value.node.name);
  }
  steps.erase("");
  nodes.erase("");
  const auto defines_a_missing_name = [&](const Step& step) {
    const OnNodes* const on = nodes_of(step.action);
    return steps.erase(step.name) + (on == nullptr ? 0 : nodes.erase(on->as)) > 0;
  };
  for (std::size_t i = 0; i < scenario.steps.size(); ++i) {
    if (!gone.contains(i)) defines_a_missing_name(scenario.steps[i]);
  }
  for (std::size_t i = 0; i < scenario.steps.size(); ++i) {
    if (defines_a_missing_name(scenario.steps[i])) keep_with_chain(scenario.steps, i, gone);
  }
}

// A step after `duration` prolongs the run, so without that step the duration must reach `failure`.
Scenario without_steps(Scenario scenario, const StepPlaces& gone, Instant failure) {
  constexpr Duration kSecond = Duration::seconds(1);
  const Duration needed = kSecond * (failure.nanoseconds() / kSecond.nanoseconds() + 1);
  const auto prolongs = [&](std::size_t i) {
    const Step& step = scenario.steps[i];
    return !step.optional && step.trigger == Trigger::kAt && step.time.value() > scenario.duration;
  };
  if (std::ranges::any_of(gone, prolongs)) scenario.duration = std::max(scenario.duration, needed);
  std::vector<Step> all = std::exchange(scenario.steps, {});
  for (std::size_t i = 0; i < all.size(); ++i) {
    if (!gone.contains(i)) scenario.steps.push_back(std::move(all[i]));
  }
  return scenario;
}

}  // namespace

Shrunk drop_steps_after_failure(Scenario scenario, const RunResult& failed,
                                const FindFailed& find_failed) {
  StepPlaces gone(failed.steps_to_come.begin(), failed.steps_to_come.end());
  if (is_own_rule(failed)) keep_for_a_fix(scenario.steps, gone);
  Scenario candidate = without_steps(scenario, gone, failed.at);
  if (!is_a_file(candidate)) {
    keep_used_names(scenario, gone);
    if (is_own_rule(failed)) keep_for_a_fix(scenario.steps, gone);
    candidate = without_steps(scenario, gone, failed.at);
  }
  if (gone.empty() || !is_a_file(candidate)) return {.scenario = std::move(scenario)};
  if (!find_failed({candidate})) return {.scenario = std::move(scenario), .tried = 1};
  return {.scenario = std::move(candidate), .removed = {"the steps after the failure"}, .tried = 1};
}

}  // namespace vesper::sim
