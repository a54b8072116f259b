#include "sim/scenario/random/repetition.h"

#include <algorithm>
#include <set>

#include "core/base/hash.h"

namespace vesper::sim {

namespace {

// The initial members that are not in `taken`, in a random order.
std::vector<Selector> other_nodes(Dice& dice, std::uint64_t nodes,
                                  const std::vector<Selector>& taken) {
  std::vector<Selector> order;
  for (std::uint64_t id = 0; id < nodes; ++id) {
    if (std::ranges::count(taken, node_number(id)) != 0) continue;
    order.push_back(node_number(id));
    std::swap(order.back(), order[static_cast<std::size_t>(dice.below(order.size()))]);
  }
  return order;
}

// A visitor of a step's keys that passes each list of nodes to `visit`. A key for one node counts
// as a list of one.
struct NodeListVisitor {
  void needs(std::string_view /*key*/, auto& member) { look(member); }
  void may(std::string_view /*key*/, auto& member) { look(member); }
  void look(std::vector<Selector>& nodes) { visit(nodes); }
  void look(std::vector<std::vector<Selector>>& groups) {
    for (std::vector<Selector>& group : groups) visit(group);
  }
  void look(std::optional<Selector>& node) {
    if (!node) return;
    std::vector<Selector> one{*node};
    visit(one);
    node = one.front();
  }
  void look(auto& /*no selector*/) {}

  std::function<void(std::vector<Selector>&)> visit;
};

void visit_node_lists(Step& step, std::function<void(std::vector<Selector>&)> visit) {
  NodeListVisitor visitor{std::move(visit)};
  step.message.keys(visitor);
  step.disk.keys(visitor);
  std::visit([&](auto& action) { action.keys(visitor); }, step.action);
}

// How many of the initial members a random word other than "follower[random]" stands for.
std::uint64_t size_of_word(std::string_view word, std::uint64_t nodes) {
  const std::uint64_t majority = nodes / 2 + 1;
  if (word == "minority") return std::max<std::uint64_t>(nodes - majority, 1);
  return word == "majority" ? majority : 1;
}

std::vector<Selector> all_selectors(Step& step) {
  std::vector<Selector> all;
  visit_node_lists(
      step, [&](std::vector<Selector>& list) { all.insert(all.end(), list.begin(), list.end()); });
  return all;
}

// Replaces the step's random words, such as "minority", by nodes. No node is chosen twice.
// Requires: has_enough_nodes.
void choose_nodes(Dice& dice, std::uint64_t nodes, const std::set<std::string>& given, Step& step) {
  std::vector<Selector> taken = all_selectors(step);
  const auto take_follower = [&] {
    Selector one = follower(dice.below(nodes - 1));
    while (std::ranges::count(taken, one) != 0) one = follower((one.number + 1) % (nodes - 1));
    return taken.emplace_back(one);
  };
  visit_node_lists(step, [&](std::vector<Selector>& list) {
    for (const Selector& each : std::exchange(list, {})) {
      if (!is_random_word(each.name) || given.contains(each.name)) {
        list.push_back(each);
      } else if (each.name == "follower[random]") {
        list.push_back(take_follower());
      } else {
        for (std::uint64_t left = size_of_word(each.name, nodes); left > 0; --left)
          list.push_back(taken.emplace_back(other_nodes(dice, nodes, taken).front()));
      }
    }
  });
}

void choose_action(Dice& dice, Step& step) {
  if (step.alternatives.empty()) return;
  const std::vector<Action> others = std::exchange(step.alternatives, {});
  if (const std::uint64_t choice = dice.below(others.size() + 1); choice > 0)
    step.action = others[choice - 1];
  if (!can_end(step.action)) step.lasts.reset();
}

// Expands one repeated step into its rounds (repetitions). `body` is that step and the following
// steps that repeat with it.
class Unroller {
 public:
  Unroller(const Scenario& scenario, std::size_t place, std::span<const Step> body)
      : body_(body),
        repeats_(*body.front().repeats),
        count_(rounds_at_most(body.front(), scenario.duration)),
        until_(repeats_.until.value_or(repeats_.times ? bounds::kDay : scenario.duration)),
        dice_(choices_for(scenario.seed, "step.every", place)) {}

  void append_to(std::vector<Step>& steps, std::uint64_t& round) {
    const Step& first = body_.front();
    Duration at = draw_interval(dice_, first.time);
    for (std::uint64_t i = 0; i < count_; ++i) {
      const bool is_timed = first.trigger == Trigger::kAt;
      if (is_timed && i > 0 && at >= until_) return;
      std::vector<Step> copy(body_.begin(), body_.end());
      const Duration interval = repeats_.every ? draw_interval(dice_, *repeats_.every) : Duration();
      if (is_timed) copy.front().time = std::exchange(at, at + interval);
      if (!is_timed && i > 0 && repeats_.every) wait_first(interval, copy);
      ++round;
      for (Step& step : copy) {
        step.repeats.reset();
        step.round = round;
        // Without `times`, the run may end before a later round, so those rounds are optional.
        step.optional = step.optional || (i > 0 && !repeats_.times);
        steps.push_back(std::move(step));
      }
    }
  }

 private:
  // Delays a round that has no fixed start time. The delay counts from the last step of the
  // previous round, so the delays within a round are subtracted from the interval.
  static void wait_first(Duration interval, std::vector<Step>& round) {
    for (const Step& step : std::span(round).subspan(1)) interval = interval - step.time.low;
    if (round.front().trigger != Trigger::kAfter) {
      Step wait;
      wait.line = round.front().line;
      wait.optional = round.front().optional;
      round.insert(round.begin(), wait);
    }
    round.front().trigger = Trigger::kAfter;
    round.front().time = std::max(interval, Duration());
  }

  std::span<const Step> body_;
  Repetition repeats_;
  std::uint64_t count_;
  Duration until_;
  Dice dice_;
};

}  // namespace

bool is_random_group(std::string_view name) {
  return name == "minority" || name == "majority";
}

bool is_random_word(std::string_view name) {
  return name == "random" || name == "follower[random]" || is_random_group(name);
}

bool has_enough_nodes(Step step, std::uint64_t nodes, const std::set<std::string>& given) {
  std::set<std::uint32_t> named_nodes;
  std::set<std::uint32_t> named_followers;
  std::uint64_t random_nodes = 0;
  std::uint64_t random_followers = 0;
  for (const Selector& each : all_selectors(step)) {
    if (each.kind == Selector::Kind::kNode && each.number < nodes) named_nodes.insert(each.number);
    if (each.kind == Selector::Kind::kFollower) named_followers.insert(each.number);
    if (!is_random_word(each.name) || given.contains(each.name)) continue;
    if (each.name == "follower[random]") {
      ++random_followers;
    } else {
      random_nodes += size_of_word(each.name, nodes);
    }
  }
  return random_nodes + named_nodes.size() <= nodes &&
         (random_followers == 0 || random_followers + named_followers.size() < nodes);
}

std::uint64_t rounds_at_most(const Step& step, Duration duration) {
  const Repetition& repeats = *step.repeats;
  if (repeats.times) return *repeats.times;
  const Duration span = std::max(repeats.until.value_or(duration) - step.time.low, Duration());
  return static_cast<std::uint64_t>(span.nanoseconds() / repeats.every->low.nanoseconds()) + 1;
}

std::uint64_t last_round(std::span<const Step> steps) {
  std::uint64_t last = 0;
  for (const Step& step : steps) last = std::max(last, step.round);
  return last;
}

void unroll_steps(Scenario& scenario) {
  const auto repeats = [](const Step& step) { return step.repeats.has_value(); };
  if (std::ranges::none_of(scenario.steps, repeats)) return;
  const std::vector<Step> listed = std::exchange(scenario.steps, {});
  std::uint64_t round = last_round(listed);
  for (std::size_t begin = 0, end = 1; begin < listed.size(); begin = end++) {
    if (!repeats(listed[begin])) {
      scenario.steps.push_back(listed[begin]);
      continue;
    }
    while (end < listed.size() && listed[end].trigger != Trigger::kAt && !repeats(listed[end]))
      ++end;
    Unroller(scenario, begin, std::span(listed).subspan(begin, end - begin))
        .append_to(scenario.steps, round);
  }
}

void choose_in_steps(Scenario& scenario) {
  const std::uint64_t nodes = scenario.cluster.nodes.value();
  std::set<std::string> given;
  for (std::size_t i = 0; i < scenario.steps.size(); ++i) {
    Step& step = scenario.steps[i];
    Dice dice(choices_for(scenario.seed, "step.choice", i));
    // A name counts as defined if any of the step's alternative actions defines it with `as`.
    std::vector<std::string> names;
    if (const OnNodes* on = nodes_of(step.action)) names.push_back(on->as);
    for (const Action& each : step.alternatives) {
      if (const OnNodes* on = nodes_of(each)) names.push_back(on->as);
    }
    choose_action(dice, step);
    choose_nodes(dice, nodes, given, step);
    if (auto* partition = std::get_if<actions::Partition>(&step.action))
      choose_shape(dice, nodes, *partition);
    given.insert(names.begin(), names.end());
  }
}

RandomStream choices_for(std::uint64_t seed, std::string_view part, std::uint64_t place) {
  return {Random(seed),
          {.purpose = Purpose::kScenario, .a = hash64(as_bytes(part), place), .b = 1}};
}

Duration draw_interval(Dice& dice, const Range<Duration>& range) {
  const Duration above = dice.between(Duration(), range.high - range.low);
  return range.low + Duration::milliseconds(above.nanoseconds() / 1'000'000);
}

void choose_shape(Dice& dice, std::uint64_t nodes, actions::Partition& partition) {
  if (partition.shapes.empty()) return;
  const PartitionShape shape = partition.shapes[dice.below(partition.shapes.size())];
  partition.shapes = {shape};
  std::vector<Selector> others = other_nodes(dice, nodes, partition.nodes);
  if (shape == PartitionShape::kIsolated || shape == PartitionShape::kOneWay)
    others.resize(partition.nodes.empty() ? 1 : 0);
  partition.nodes.insert(partition.nodes.end(), others.begin(), others.end());
  if (shape != PartitionShape::kOneWay) {
    partition.loses.reset();
  } else if (!partition.loses) {
    partition.loses = dice.percent(50) ? LostMessages::kIncoming : LostMessages::kOutgoing;
  }
}

}  // namespace vesper::sim
