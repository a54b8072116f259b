// Turns the repeated and random steps of a scenario into fixed ones. A step that repeats becomes
// one step for each round (repetition). The seed then chooses each step's action, its nodes and,
// for a partition, its shape. `drawn` (scenario.h) calls these functions, so the runner sees only
// fixed steps.
#pragma once

#include <set>
#include <span>
#include <string_view>

#include "sim/scenario/random/hunt_chain.h"

namespace vesper::sim {

// Whether the name is "random", "follower[random]", "minority" or "majority". If a step uses such a
// word to name a node with `as`, the word means that node in later steps.
bool is_random_word(std::string_view name);
// Whether the word stands for several nodes.
bool is_random_group(std::string_view name);

// Whether the cluster is large enough to give different nodes to all random words of the step.
// `given` has the names that earlier steps have defined with `as`.
bool has_enough_nodes(Step step, std::uint64_t nodes, const std::set<std::string>& given);

// How many rounds a step has at most. Requires: the step repeats.
std::uint64_t rounds_at_most(const Step& step, Duration duration);
// The highest Step::round; 0 if no step has one.
std::uint64_t last_round(std::span<const Step> steps);

// Replaces each repeated step by all its rounds. A round also includes the following steps, up to
// the next step that has the trigger `at` or is itself repeated.
void unroll_steps(Scenario& scenario);
// Makes the random choices in each step. Requires: the size of the cluster is already fixed.
void choose_in_steps(Scenario& scenario);

// The random numbers for one part of a scenario. They do not depend on the other parts.
RandomStream choices_for(std::uint64_t seed, std::string_view part, std::uint64_t place);
// Draws a duration from the range in whole milliseconds, so that saved files have short numbers.
Duration draw_interval(Dice& dice, const Range<Duration>& range);
// Picks one of the partition's shapes, and lists the nodes in the order of their roles in that
// shape.
void choose_shape(Dice& dice, std::uint64_t nodes, actions::Partition& partition);

}  // namespace vesper::sim
