// Building blocks for the steps of the random search. A chain is a step at a fixed time and the
// steps that follow it. All steps are optional, because the node that a step needs may be gone.
#pragma once

#include <fmt/format.h>

#include <array>
#include <cstdint>
#include <functional>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "core/base/random.h"
#include "sim/scenario/scenario.h"
#include "sim/world/draws.h"

namespace vesper::sim {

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

// Random choices. One draw per statement: compilers evaluate arguments in different orders.
class Dice : public RandomStream {
 public:
  explicit Dice(const RandomStream& draws) : RandomStream(draws) {}

  bool percent(std::uint64_t chance) { return chance_ppm(chance * 10'000); }
  template <class T = std::uint64_t>
  T one_of(std::initializer_list<std::type_identity_t<T>> choices) {
    return choices.begin()[below(choices.size())];
  }
  Duration percent_of(Duration time, std::uint64_t least, std::uint64_t most) {
    return time * static_cast<std::int64_t>(between(least, most)) / 100;
  }
  // One of the rows, by their member `weight`. Requires: not all are 0.
  const auto& weighted(const auto& rows) {
    std::uint64_t total = 0;
    for (const auto& row : rows) total += row.weight;
    auto row = std::begin(rows);
    for (std::uint64_t left = below(total); left >= row->weight; ++row) left -= row->weight;
    return *row;
  }
};

// Appends steps, one chain after another. Most calls return the new step's action.
class StepChain : public Dice {
 public:
  StepChain(const RandomStream& draws, Scenario& of) : Dice(draws), scenario(of) {}

  void begin(Duration at) {
    add_step<actions::Note>(scenario, Trigger::kAt, at);
    time_ = at;
    expect_to_wait({});
  }
  // About when all chains so far are over.
  Duration end() const { return end_; }
  void expect_to_wait(Duration time) {
    time_ = time_ + time;
    end_ = std::max(end_, time_);
  }

  template <class Does>
  Does& then(Duration after = {}) {
    expect_to_wait(after);
    return add_step<Does>(scenario, Trigger::kAfter, after);
  }
  template <class Does>
  Does& on(const Selector& who, Duration after = {}) {
    Does& action = then<Does>(after);
    action.nodes = {who};
    return action;
  }
  template <class Does>
  Does& on_link(const Selector& from, const Selector& to, Duration after = {}) {
    Does& action = then<Does>(after);
    action.from = {from};
    action.to = {to};
    return action;
  }
  template <class Does>
  Does& when(const std::string& condition) {
    Does& action = triggered<Does>(Trigger::kWhen);
    scenario.steps.back().when = Condition::parse(condition).value();
    return action;
  }
  template <class Does>
  Does& on_message(MessageMatch message) {
    Does& action = triggered<Does>(Trigger::kOnMessage);
    message.same_instant = true;
    scenario.steps.back().message = std::move(message);
    return action;
  }
  template <class Does>
  Does& on_disk(DiskMatch operation) {
    Does& action = triggered<Does>(Trigger::kOnDisk);
    scenario.steps.back().disk = std::move(operation);
    return action;
  }
  // For faults that would block it.
  void await_bootstrap() {
    if (!scenario.cluster.preformed) when<actions::Note>("successes > 0 or leader exists");
  }
  // The fault of the last step ends by itself, while the chain goes on.
  void lasts(Duration time) {
    if (are_for_good) return;
    if (length) time = between(length->low, length->high);
    scenario.steps.back().lasts = time;
    end_ = std::max(end_, time_ + time);
  }

  // Calls `add`, and takes its steps back if one is not permitted. Returns whether they stay.
  bool attempt(const std::function<void()>& add) {
    const std::size_t before = scenario.steps.size();
    const std::pair times(time_, end_);
    add();
    if (!permits || std::ranges::all_of(std::span(scenario.steps).subspan(before), permits))
      return true;
    scenario.steps.resize(before);
    std::tie(time_, end_) = times;
    return false;
  }
  void need_spares(std::uint64_t count) {
    scenario.cluster.spares = std::max(scenario.cluster.spares.value(), count);
  }
  // Whether the seed has the settings of vesperd, and so has deadlines (use_real_settings).
  bool has_real_settings() const { return !scenario.at_end.deadlines.listed.empty(); }
  bool has_service_workload() const { return scenario.service && scenario.service->has_clients(); }

  // A name that no other chain uses.
  std::string fresh_name() const { return fmt::format("x{}", scenario.steps.size()); }
  // Sets the node that the step works on, and names it for later steps.
  Selector choose(OnNodes& step, Selector node) const {
    step.nodes = {std::move(node)};
    step.as = fresh_name();
    return named(step.as);
  }
  // Waits for such a node.
  Selector pin(const Selector& node) { return choose(then<actions::Note>(), node); }

  // Either much shorter than the election timeout, or 0.8 to 4 times as long.
  Duration some_time() {
    return percent(40) ? percent_of(election, 1, 40) : percent_of(election, 80, 400);
  }
  CrashLoss some_loss() {
    using enum CrashLoss;
    return one_of<CrashLoss>({kKeep, kLoseAll, kLoseAll, kLoseRandom, kLoseRandom, kTear});
  }
  Selector any_node() { return node_number(below(nodes)); }
  Selector any_follower() { return follower(below(std::max<std::uint64_t>(nodes - 1, 1))); }
  Selector leader_or_any() { return percent(40) ? the_leader() : any_node(); }
  std::vector<Selector> shuffled_nodes() {
    std::vector<Selector> order;
    for (std::uint64_t id = 0; id < nodes; ++id) {
      order.push_back(node_number(id));
      std::swap(order.back(), order[static_cast<std::size_t>(below(id + 1))]);
    }
    return order;
  }

  Scenario& scenario;
  const std::uint64_t nodes = scenario.cluster.nodes.value();
  const Duration election = scenario.cluster.election_timeout_max.value();
  bool are_for_good = false;                 // the faults that follow
  std::function<bool(const Step&)> permits;  // empty: every step
  std::optional<Range<Duration>> length;     // of each fault that ends by itself; none: its own

 private:
  template <class Does>
  Does& triggered(Trigger trigger) {
    expect_to_wait(election / 2);
    return add_step<Does>(scenario, trigger, Duration());
  }

  Duration time_;
  Duration end_;
};

}  // namespace vesper::sim
