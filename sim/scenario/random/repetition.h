// Turns the repeated and random steps of a scenario into fixed ones. A step that repeats becomes
// one step for each round (repetition). The seed then chooses each step's action, its nodes and,
// for a partition, its shape. `drawn` (scenario.h) calls these functions, so the runner sees only
// fixed steps.
#pragma once

#include <span>
#include <string_view>
#include <vector>

#include "sim/scenario/random/hunt_chain.h"

namespace vesper::sim {

// How many rounds a step has if each interval has its mean length. Requires: the step repeats.
std::uint64_t expected_rounds(const Step& step, Duration duration);
// The highest Step::round; 0 if no step has one.
std::uint64_t last_round(std::span<const Step> steps);

// Replaces each repeated step by all its rounds. A round also includes the following steps, up to
// the next step that has the trigger `at` or is itself repeated.
void unroll_steps(Scenario& scenario, ScenarioUse use);
// For each step, the number on which its random choices depend. A `note` without a random choice
// takes no number, so that naming one more moment does not change the faults of a seed.
std::vector<std::uint64_t> places_for_draws(std::span<const Step> steps);
// Chooses each step's action and nodes. Requires: the size of the cluster is already fixed.
void choose_in_steps(Scenario& scenario, std::span<const std::uint64_t> places, ScenarioUse use);

// The random numbers for one part of a scenario. They do not depend on the other parts.
RandomStream choices_for(std::uint64_t seed, std::string_view part, std::uint64_t place);
// Draws a duration from the range in whole milliseconds, so that saved files have short numbers.
Duration draw_interval(Dice& dice, const Range<Duration>& range);

}  // namespace vesper::sim
