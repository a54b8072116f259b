#include "sim/scenario/random/repetition.h"

#include <algorithm>

#include "core/base/hash.h"
#include "sim/scenario/random/node_words.h"

namespace vesper::sim {

namespace {

void choose_action(Dice& dice, Step& step) {
  if (step.alternatives.empty()) return;
  const std::vector<Action> others = std::exchange(step.alternatives, {});
  if (const std::uint64_t choice = dice.below(others.size() + 1); choice > 0)
    step.action = others[choice - 1];
  // Drop the keys that only the other actions take.
  if (!can_end(step.action)) step.lasts.reset();
  if (!is_fault(step.action)) step.keep_quorum = false;
}

void choose_node_list(Dice& dice, Step& step) {
  const std::vector<std::vector<Selector>> lists = std::exchange(step.node_choices, {});
  if (!lists.empty()) set_nodes(step.action, lists[dice.below(lists.size())]);
}

bool is_plain_note(const Step& step) {
  const bool has_range = !step.time.is_drawn() ||
                         (step.repeats && step.repeats->every && !step.repeats->every->is_drawn());
  return std::holds_alternative<actions::Note>(step.action) && !has_range &&
         step.alternatives.empty() && step.node_choices.empty() && !has_random_word(step, {});
}

// A run waits only for steps that are not optional. So if `until` is after the duration, a `note`
// marks that time. The note goes before the last round, which has just been appended: a step with
// another trigger than `at` must follow that round, and the file's comment belongs to the first.
void prolong_run_for(const Step& repeated, Scenario& scenario) {
  const Repetition& repeats = *repeated.repeats;
  if (repeats.times || repeats.until <= scenario.duration) return;
  Step end;
  end.time = *repeats.until;
  end.line = repeated.line;
  const auto last_round =
      std::ranges::find(scenario.steps, scenario.steps.back().round, &Step::round);
  scenario.steps.insert(last_round, end);
}

// Expands one repeated step into its rounds (repetitions). `body` is that step and the following
// steps that repeat with it.
class Unroller {
 public:
  Unroller(const Scenario& scenario, std::uint64_t place, std::span<const Step> body)
      : body_(body),
        repeats_(*body.front().repeats),
        until_(repeats_.until.value_or(repeats_.times ? bounds::kDay : scenario.duration)),
        dice_(choices_for(scenario.seed, "step.every", place)) {}

  void append_to(std::vector<Step>& steps, std::uint64_t& round) {
    const Step& first = body_.front();
    const bool is_timed = first.trigger == Trigger::kAt;
    // For another trigger than `at`, this is the earliest time at which the round can begin.
    Duration at = draw_interval(dice_, first.time);
    for (std::uint64_t i = 0; i < repeats_.times.value_or(UINT64_MAX); ++i) {
      if (i > 0 && (is_timed ? at >= until_ : !repeats_.times && at > until_)) return;
      std::vector<Step> copy(body_.begin(), body_.end());
      const Duration interval = repeats_.every ? draw_interval(dice_, *repeats_.every) : Duration();
      if (is_timed) copy.front().time = at;
      at = at + interval;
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
  Duration until_;
  Dice dice_;
};

}  // namespace

std::uint64_t expected_rounds(const Step& step, Duration duration) {
  const Repetition& repeats = *step.repeats;
  if (repeats.times) return *repeats.times;
  const Duration span = std::max(repeats.until.value_or(duration) - step.time.low, Duration());
  const Duration mean = (repeats.every->low + repeats.every->high) / 2;
  return static_cast<std::uint64_t>(span.nanoseconds() / mean.nanoseconds()) + 1;
}

std::uint64_t last_round(std::span<const Step> steps) {
  std::uint64_t last = 0;
  for (const Step& step : steps) last = std::max(last, step.round);
  return last;
}

void unroll_steps(Scenario& scenario, ScenarioUse use) {
  const auto repeats = [](const Step& step) { return step.repeats.has_value(); };
  if (std::ranges::none_of(scenario.steps, repeats)) return;
  const std::vector<Step> listed = std::exchange(scenario.steps, {});
  const std::vector<std::uint64_t> places = places_for_draws(listed);
  std::uint64_t round = last_round(listed);
  for (std::size_t begin = 0, end = 1; begin < listed.size(); begin = end++) {
    if (!repeats(listed[begin])) {
      scenario.steps.push_back(listed[begin]);
      continue;
    }
    while (end < listed.size() && listed[end].trigger != Trigger::kAt && !repeats(listed[end]))
      ++end;
    Unroller(scenario, places[begin], std::span(listed).subspan(begin, end - begin))
        .append_to(scenario.steps, round);
    if (use == ScenarioUse::kRun) prolong_run_for(listed[begin], scenario);
  }
}

std::vector<std::uint64_t> places_for_draws(std::span<const Step> steps) {
  std::vector<std::uint64_t> places;
  std::uint64_t next = 0;
  for (const Step& step : steps) places.push_back(is_plain_note(step) ? next : next++);
  return places;
}

void choose_in_steps(Scenario& scenario, std::span<const std::uint64_t> places, ScenarioUse use) {
  const NodeDrawer nodes(scenario, use);
  GivenNames given;
  for (std::size_t i = 0; i < scenario.steps.size(); ++i) {
    Step& step = scenario.steps[i];
    Dice dice(choices_for(scenario.seed, "step.choice", places[i]));
    // A name counts as defined if any of the step's alternative actions defines it with `as`.
    std::vector<std::string> names;
    if (const OnNodes* on = nodes_of(step.action)) names.push_back(on->as);
    for (const Action& each : step.alternatives) {
      if (const OnNodes* on = nodes_of(each)) names.push_back(on->as);
    }
    choose_action(dice, step);
    choose_node_list(dice, step);
    nodes.draw(dice, step, given);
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

}  // namespace vesper::sim
