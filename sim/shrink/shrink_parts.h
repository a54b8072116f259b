// Ways to make a scenario smaller. shrink.h uses them.
#pragma once

#include <functional>
#include <set>
#include <string>
#include <vector>

#include "sim/scenario/scenario.h"

namespace vesper::sim {

// --- Steps (shrink_steps.cc). The others keep their times. ---

// The steps from `begin` to `end`, without `end` itself.
struct StepSpan {
  std::size_t begin = 0;
  std::size_t end = 0;
  bool operator==(const StepSpan&) const = default;
};

// Each `at` step with the steps that follow it.
std::vector<StepSpan> chains_of(const std::vector<Step>& steps);
std::vector<StepSpan> single_steps_of(const std::vector<Step>& steps);

using StepPlaces = std::set<std::size_t>;

// The first later step that ends the fault, unless the fault ends by itself.
std::optional<std::size_t> ending_of(const std::vector<Step>& steps, std::size_t fault);
// Whether an expectation may depend on this step. For example, a key gets its expected value only
// if the put remains in the scenario.
bool may_help(const Step& step);

std::set<std::string> named_clients_of(const std::vector<Step>& steps);

// An `after` step behind the removed ones keeps its time, if it is known.
std::vector<Step> without(const std::vector<Step>& steps, StepSpan span);

// The steps without one node of a list in `from` or `to`, for each such node.
std::vector<std::vector<Step>> with_fewer_ends(const std::vector<Step>& steps);

// Rounds times to the nearest multiple of `unit`. No fault's length becomes zero.
std::vector<Step> rounded(std::vector<Step> steps, Duration unit);
// Without the key `round`, which a single round does not need.
std::vector<Step> without_rounds(std::vector<Step> steps);

// A scenario that changes when it is written and read back cannot be replayed from its file.
bool is_a_file(const Scenario& scenario);

// --- What random clients do, if the scenario lists their turns (shrink_turns.cc) ---

enum class Grain : std::uint8_t { kClient, kTurn, kCall };
// Numbers the clients, turns or calls from 0, and removes those from `begin` up to `end`. Returns
// how many there were.
std::size_t remove_listed(Scenario& scenario, Grain grain, std::size_t begin, std::size_t end);
inline std::size_t count_listed(Scenario scenario, Grain grain) {
  return remove_listed(scenario, grain, 0, 0);
}

// --- Everything else (shrink_settings.cc) ---

struct Simplification {
  std::string what;  // what it removes, in words
  // Does not change a scenario that is already this simple.
  std::function<void(Scenario&)> apply;
};

// These are valid only for this scenario: a removal changes the indexes of other items.
std::vector<Simplification> fewer_machines(const Scenario& scenario);
std::vector<Simplification> less_load(const Scenario& scenario);
// Resets the settings of network, disks, clocks and cluster to their defaults.
std::vector<Simplification> usual_settings();

}  // namespace vesper::sim
