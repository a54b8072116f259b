// Building blocks for the chains of the random search (hunt_faults.cc, hunt_links.cc and others). A
// chain is a step at a fixed time and the steps that follow it. All steps are optional, because the
// node that a step needs may be gone. Also the draws that several kinds of chains share.
#pragma once

#include <fmt/format.h>

#include <array>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "core/base/random.h"
#include "sim/scenario/scenario.h"
#include "sim/world/draws.h"

namespace vesper::sim {

struct FaultWindow {
  Duration from;
  Duration to;
  // For faults that make a node fetch its whole log again: the second half is left for that.
  Duration middle() const { return from + (to - from) / 2; }
};

inline Duration ms(std::uint64_t count) {
  return Duration::milliseconds(static_cast<std::int64_t>(count));
}
inline Duration us(std::uint64_t count) {
  return Duration::microseconds(static_cast<std::int64_t>(count));
}

inline Selector the_leader() {
  return {.kind = Selector::Kind::kLeader};
}
inline Selector everybody() {
  return {.kind = Selector::Kind::kAll};
}
inline Selector the_rest() {
  return {.kind = Selector::Kind::kRest};
}
inline Selector node_number(std::uint64_t number) {
  return {.kind = Selector::Kind::kNode, .number = static_cast<std::uint32_t>(number)};
}
inline Selector follower(std::uint64_t number) {
  return {.kind = Selector::Kind::kFollower, .number = static_cast<std::uint32_t>(number)};
}
inline Selector named(std::string name) {
  return {.kind = Selector::Kind::kName, .number = 0, .name = std::move(name)};
}

// Appends an optional step and returns its action.
template <class Does>
Does& add_step(Scenario& scenario, Trigger trigger, Duration time) {
  Step& step = scenario.steps.emplace_back();
  step.trigger = trigger;
  step.time = time;
  step.optional = true;
  return step.action.emplace<Does>();
}

// Appends steps, one chain after another. Each call returns the new step's action. A class for each
// family of faults derives from it, and has a function for each kind of chain.
class StepChain {
 public:
  StepChain(RandomStream& draws, Scenario& scenario)
      : draws_(draws),
        scenario_(scenario),
        nodes_(scenario.cluster.nodes.value()),
        election_(scenario.cluster.election_timeout_max.value()) {}

  // Sets when the next chain begins.
  void at(Duration time) { at_ = time; }

 protected:
  // Appends the first step of a chain.
  template <class Does>
  Does& first() {
    return add_step<Does>(scenario_, Trigger::kAt, at_);
  }
  template <class Does>
  Does& then(Duration after) {
    return add_step<Does>(scenario_, Trigger::kAfter, after);
  }
  template <class Does>
  Does& when(Condition condition) {
    Does& action = add_step<Does>(scenario_, Trigger::kWhen, Duration());
    scenario_.steps.back().when = std::move(condition);
    return action;
  }
  template <class Does>
  Does& on_message(MessageMatch message) {
    Does& action = add_step<Does>(scenario_, Trigger::kOnMessage, Duration());
    message.same_instant = false;  // saves the rehearsal
    scenario_.steps.back().message = std::move(message);
    return action;
  }
  template <class Does>
  Does& on_disk(DiskMatch operation) {
    Does& action = add_step<Does>(scenario_, Trigger::kOnDisk, Duration());
    scenario_.steps.back().disk = std::move(operation);
    return action;
  }
  // A name that no other chain uses.
  std::string fresh_name() const { return fmt::format("x{}", scenario_.steps.size()); }

  // Sets the node that the step works on, and names it for later steps.
  Selector choose(OnNodes& step, Selector node) {
    step.nodes = {std::move(node)};
    step.as = fresh_name();
    return named(step.as);
  }

  // Either much shorter than the election timeout, or 0.8 to 4 times as long.
  Duration some_time() {
    const bool is_short = draws_.chance_ppm(400'000);
    const std::uint64_t percent = is_short ? draws_.between(1, 40) : draws_.between(80, 400);
    return election_ * static_cast<std::int64_t>(percent) / 100;
  }
  CrashLoss some_loss() {
    constexpr std::array<CrashLoss, 4> kLosses = {CrashLoss::kKeep, CrashLoss::kLoseAll,
                                                  CrashLoss::kLoseRandom, CrashLoss::kTear};
    return kLosses[draws_.below(kLosses.size())];
  }
  Selector any_node() { return node_number(draws_.below(nodes_)); }
  Selector leader_or_any() { return draws_.chance_ppm(350'000) ? the_leader() : any_node(); }

  RandomStream& draws_;
  Scenario& scenario_;
  const std::uint64_t nodes_;
  const Duration election_;

 private:
  Duration at_;
};

// Calls `act` at random times in the window, on average once in each `gap`.
template <class Act>
void at_random_times(RandomStream& draws, FaultWindow window, Duration gap, Act act) {
  for (Duration at = window.from + exponential(draws, gap); at < window.to;
       at = at + exponential(draws, gap)) {
    act(at);
  }
}

// Some of these kinds of chains, each with a probability between these two. Swarm testing: many
// faults of a few kinds find bugs that a mix of all kinds hides.
template <class Kinds>
auto some_of(const Kinds& all, RandomStream& draws, std::uint64_t least_ppm,
             std::uint64_t most_ppm) {
  std::vector<typename Kinds::value_type> kept;
  while (kept.empty()) {
    const bool is_fixed = least_ppm == most_ppm;
    const std::uint64_t keep_ppm = is_fixed ? least_ppm : draws.between(least_ppm, most_ppm);
    for (const auto kind : all) {
      if (draws.chance_ppm(keep_ppm)) kept.push_back(kind);
    }
  }
  return kept;
}

// Appends chains of these kinds at random times.
template <class Chains, class Kinds>
void draw_chains(RandomStream& draws, FaultWindow window, Duration gap, Chains& chains,
                 const Kinds& kinds) {
  at_random_times(draws, window, gap, [&](Duration at) {
    chains.at(at);
    (chains.*kinds[draws.below(kinds.size())])();
  });
}

}  // namespace vesper::sim
