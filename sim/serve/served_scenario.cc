#include "sim/serve/served_scenario.h"

#include <fmt/format.h>

#include <algorithm>
#include <vector>

#include "sim/scenario/bounds.h"
#include "sim/scenario/parser.h"
#include "sim/scenario/serializer.h"
#include "sim/scenario/text.h"

namespace vesper::sim {

namespace {

// The lines of the repetitions that have no end of their own.
std::vector<std::uint32_t> endless_lines(const Scenario& scenario) {
  std::vector<std::uint32_t> lines;
  for (const Step& step : scenario.steps) {
    if (step.repeats && !step.repeats->until && !step.repeats->times)
      lines.push_back(step.line.value);
  }
  if (scenario.nemesis && !scenario.nemesis->until) lines.push_back(scenario.nemesis->line.value);
  return lines;
}

}  // namespace

ServedScenario::ServedScenario(Scenario scenario, std::optional<Duration> longest_run)
    : duration_(scenario.duration), stretched_(std::move(scenario)) {
  // Expectations may wait for a named end, so that end keeps its time.
  std::optional<NemesisSpec>& nemesis = stretched_.nemesis;
  if (nemesis && !nemesis->end_name.empty()) nemesis->until = nemesis->until.value_or(duration_);
  if (!longest_run || endless_lines(stretched_).empty()) return;
  stretched_.duration = std::min(*longest_run, bounds::kDay);
  // The parser knows how many steps a scenario may have, and has accepted the file's duration.
  while (!parse_scenario(serialize_scenario(stretched_), "").ok() &&
         stretched_.duration != duration_) {
    stretched_.duration = std::max(stretched_.duration * 3 / 4, duration_);
    is_shortened_ = true;
  }
}

Scenario ServedScenario::drawn(std::uint64_t seed) const {
  Scenario scenario = sim::drawn(stretched_, seed, ScenarioUse::kServe);
  scenario.duration = duration_;
  return scenario;
}

std::string ServedScenario::ended_early(Duration run) const {
  std::string text;
  if (!is_shortened_ || run <= stretched_.duration) return text;
  for (const std::uint32_t line : endless_lines(stretched_)) {
    text += fmt::format(
        "never fired: the rounds after {}, because a run has at most {} repeated steps (line {})\n",
        format_duration(stretched_.duration), bounds::kUnrolledSteps, line);
  }
  return text;
}

}  // namespace vesper::sim
