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

std::set<std::string> named_clients_of(const std::vector<Step>& steps);

// An `after` step behind the removed ones keeps its time, if it is known.
std::vector<Step> without(const std::vector<Step>& steps, StepSpan span);

// The steps without one node of a list in `from` or `to`, for each such node.
std::vector<std::vector<Step>> with_fewer_ends(const std::vector<Step>& steps);

// Rounds times to the nearest multiple of `unit`.
std::vector<Step> rounded(std::vector<Step> steps, Duration unit);

// --- What random clients do, if the scenario lists their turns (shrink_turns.cc) ---

enum class Grain : std::uint8_t { kClient, kTurn, kCall };
// Numbers the clients, turns or calls from 0, and removes those from `begin` up to `end`. Returns
// how many there were.
std::size_t remove_listed(Scenario& scenario, Grain grain, std::size_t begin, std::size_t end);
inline std::size_t count_listed(Scenario scenario, Grain grain) {
  return remove_listed(scenario, grain, 0, 0);
}

// --- Frames that are lost by number (shrink_frames.cc) ---

struct Direction {
  std::uint32_t from = 0;
  std::uint32_t to = 0;
};
std::vector<Direction> directions_of(const Scenario& scenario);

// The frames that still arrive in one direction: those in `numbers`, ascending, and none from `end`
// on. Without an end, no frame is lost for good and `numbers` is not filled.
struct Arriving {
  std::vector<std::uint64_t> numbers;
  std::uint64_t end = FrameSpan::kNoLast;
  bool has_end() const { return end != FrameSpan::kNoLast; }
};
Arriving arriving(const Scenario& scenario, const Direction& direction);
// The scenario in which only these frames arrive in this direction. Requires: has_end().
Scenario with_arriving(Scenario scenario, const Direction& direction, const Arriving& arriving);

// The scenario without losses by number in this direction.
Scenario without_losses(Scenario scenario, const Direction& direction);

// Only the first 0, 1, 2, 4, 8 and so on frames arrive, the fewest first.
std::vector<Arriving> shortest_first();
// For each group of `size` neighbours in `numbers`: the frames without that group.
std::vector<Arriving> without_stretches(const Arriving& arriving, std::size_t size);
// All frames before `end`.
Arriving first_frames(std::uint64_t end);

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
