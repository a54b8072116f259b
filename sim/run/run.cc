#include "sim/run/run.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "sim/run/failed_check.h"
#include "sim/run/step_settings.h"
#include "sim/scenario/text.h"
#include "sim/service/cluster.h"

namespace vesper::sim {

namespace {

// A normal run has far fewer events in this time. With more, events create new ones without end.
constexpr std::uint64_t kEventsMost = 1'000'000;
constexpr Duration kEventsWithin = Duration::milliseconds(1);
// How many election timeouts the run waits, after its last step or fault, for what has no deadline
// of its own. The invariant `progress` allows as many for an election.
constexpr std::int64_t kPatience = 10;
// A run that is longer than its duration ends within this time once nothing is missing.
constexpr Duration kExtension = Duration::milliseconds(100);
// Ends a run at its stop point in the way that a violation does. No result has this violation.
constexpr std::string_view kAtStopPoint = "stop point";

bool has_time_condition(const Scenario& scenario) {
  return std::ranges::any_of(condition_values(scenario, &Condition::all_values),
                             &ConditionValue::is_time);
}

}  // namespace

Run::Run(const Scenario& scenario, Checks& checks, const RunOptions& options,
         const MakeWorld& make_world)
    : scenario_(scenario),
      checks_(checks),
      marker_(scenario_.cluster.machines()),
      effects_(scenario_),
      recovery_(scenario_.cluster.election_timeout_max.value()),
      own_world_(make_world(world_config_of(scenario_), all_observers(options))),
      service_(scenario_, world_, checks_.histories()),
      crowd_(world_, service_.cluster()),
      script_(scenario_, world_, crowd_, named_, &checks_.calls().model(), this),
      expectations_(scenario_, script_),
      events_most_(options.events_most),
      is_strict_(options.strict),
      tells_story_(options.tells_story),
      stop_(options.stop),
      describe_state_(options.describe_state) {
  result_.skipped = scenario_.at_end.skip;
  script_.read_times_in(meter_);
  result_.seed = scenario_.seed;
  marker_.watch(world_);
  requests_.follow(script_.requests());
  for (const ConditionValue& value : condition_values(scenario_, &Condition::stored_values)) {
    if (value.stored == Stored::kValue) numeric_keys_.insert(value.name);
  }
}

void Run::start_driver(const RunOptions& options) {
  driver_ = options.make_driver(*service_.cluster(), checks_.calls().model());
}

RunResult Run::run() {
  play();
  const Duration open_outage =
      result_.played_until ? Duration() : meter_.value(Measure::kOutage, world_.now());
  meter_.stop(world_.now());
  result_.clients = meter_.figures();
  if (result_.violation == kAtStopPoint) {
    result_.violation.clear();
    result_.remarks.clear();
  } else {
    complete_remarks();
  }
  if (is_strict_ && !result_.remarks.empty())
    fail(kStrict, result_.remarks.front().text, {}, {result_.remarks.front().line});
  if (!failed() && result_.state.empty()) remark_on_idle_rounds();
  result_.passed = !failed();
  if (result_.passed && result_.state.empty()) {
    result_.at = world_.now();
    result_.event = world_.counts().events;
  }
  result_.counts = world_.counts();
  result_.marks.add(marker_.marks(world_));
  result_.marks.add(service_.marks());
  result_.marks.add(checks_.marks());
  result_.recovery = recovery_.recovery();
  for (const auto& [step, how] : requests_.failures())
    result_.failed_requests.push_back(describe_failure(scenario_.steps[step], how));
  result_.hash = world_.hash();
  if (tells_story_) {
    result_.story = story();
    result_.story.has_open_outage = !meter_.outages().empty() &&
                                    !meter_.outages().back().has_ended &&
                                    meter_.outages().back().length() == open_outage;
    result_.steps_to_come = script_.steps_to_come();
  }
  return result_;
}

bool Run::has_effect(std::size_t step) const {
  if (decides_on_messages(scenario_.steps[step].action)) return script_.has_decided(step);
  return !effects_.idle().contains(step) && !script_.skipped().contains(step);
}

Story Run::story() const {
  Story story{.expectations = expectations_.moments(result_.at)};
  for (const std::size_t place : script_.history()) {
    const Step& step = scenario_.steps[place];
    const auto* named = std::get_if<actions::ByClient>(&step.action);
    const auto* partition = std::get_if<actions::Partition>(&step.action);
    const bool has_shape = partition != nullptr && !partition->shapes.empty();
    const OnNodes* const on = nodes_of(step.action);
    const auto targets = targets_.find(place);
    story.steps.push_back(
        {.at = script_.ran_at(place).value(),
         .line = step.line.value,
         .name = step.name,
         .action = std::string(word_of(step.action).name),
         .client = named == nullptr ? "" : named->client,
         .nodes = targets == targets_.end() ? std::vector<NodeId>() : targets->second,
         .as = on == nullptr ? "" : on->as,
         .shape = std::string(
             has_shape ? kNames<PartitionShape>[static_cast<std::size_t>(partition->shapes[0])]
                       : ""),
         .round = step.round,
         .has_effect = has_effect(place),
         .settings = describe_settings(step.action)});
  }
  story.outages = meter_.outages();
  if (!scenario_.clients.empty() || (scenario_.service && !driver_)) story.slices = meter_.slices();
  return story;
}

void Run::play() {
  const PlayedRun played(world_, explainer_, checks_.calls().leases());
  world_.start();
  service_.start_clients();
  script_.start();
  after_change();
  for (std::optional end = Instant() + scenario_.duration; end; end = extended(*end)) {
    while (!failed() && !is_cut() && !ends_early() && go_on(*end)) {
    }
    if (failed() || is_cut()) return;
    if (world_.now() < *end && !ends_early()) world_.advance_to(*end);
  }
  if (is_broken()) return;  // a step at the very end may break an invariant
  result_.played_until = world_.now();
  judge_end();
}

// The run has reached `end`. It goes on as long as a step, an answer or an expectation that is
// still missing has time left. Returns the next moment to ask again; nothing: the run is over.
std::optional<Instant> Run::extended(Instant end) {
  if (driver_) return std::nullopt;  // the user's program decides
  script_.drop_optional_times();
  const Instant patience =
      script_.last_change() + scenario_.cluster.election_timeout_max.value() * kPatience;
  Instant needed = expectations_.missing_until(patience).value_or(end);
  if (script_.first_not_run() != nullptr) needed = std::max(needed, patience);
  if (const auto timeout = named_ ? named_->missing_until() : std::nullopt)
    needed = std::max({needed, patience, *timeout});
  // What follows a late step is a part of the scenario too, such as an `always` after it.
  if (const auto due = script_.last_required_at()) {
    needed = std::max(needed, *due);
    has_late_step_ = true;
  } else if (std::exchange(has_late_step_, false)) {
    aftermath_ = patience;
  }
  needed = std::max(needed, aftermath_);
  if (needed <= end) return std::nullopt;
  return std::min(needed, end + kExtension);
}

void Run::before_step(const Stage& stage, const Action& action, const std::vector<NodeId>& nodes) {
  expectations_.glance(world_.now());
  effects_.before(stage, action, nodes);
  if (tells_story_) targets_[stage.step] = nodes;
  const Condition& when = scenario_.steps[stage.step].when;
  const Script::InRound values = script_.in_round(stage.round);
  undefined_trigger_ = when.judge(values).is_certain ? "" : when.values(values);
}

void Run::after_step(const Stage& stage) {
  effects_.after(stage);
  if (driver_) driver_->on_step(stage.step);
  if (undefined_trigger_.empty()) return;
  remark(Remark::kUndefined, stage.step, world_.now(),
         "was triggered only by undefined values: " + undefined_trigger_);
}

void Run::remark(const char* kind, std::size_t place, Instant at, std::string_view what) {
  const Step& step = scenario_.steps[place];
  const auto is_repeated = [&](const Remark& told) {
    return step.round != 0 && told.line == step.line.value && told.kind == kind;
  };
  if (step.optional || std::ranges::any_of(result_.remarks, is_repeated)) return;
  result_.remarks.push_back({kind, step.line.value,
                             fmt::format("the step {} at {} {}", describe_step(step),
                                         format_duration(at - Instant()), what)});
}

void Run::complete_remarks() {
  for (const auto& [step, at] : effects_.idle())
    remark(Remark::kNoEffect, step, at, "changed nothing");
  for (std::size_t step = 0; step < scenario_.steps.size(); ++step) {
    const std::optional<Instant> at = script_.ran_at(step);
    if (!at) continue;
    if (decides_on_messages(scenario_.steps[step].action) && !script_.has_decided(step))
      remark(Remark::kNoEffect, step, *at, "changed nothing");
    if (script_.short_of_nodes().contains(step))
      remark(Remark::kNoEffect, step, *at, "found too few members for its random words");
    if (!script_.passed_over().contains(step)) continue;
    remark(Remark::kSameInstant, step, *at,
           "did not count a message sent during the previous step: set same_instant to true or "
           "false in its on_message");
  }
  remark_on_skipped_steps();
  const Cluster* const cluster = service_.cluster();
  for (const CallFault& each : cluster ? cluster->faults.unfired() : scenario_.call_faults) {
    if (!failed() && !each.optional)
      result_.remarks.push_back(
          {Remark::kNoEffect, each.line, "the fault " + describe(each) + " never fired"});
  }
  std::erase_if(result_.remarks, [](const Remark& each) { return each.line == 0; });
  std::ranges::stable_sort(result_.remarks, {}, &Remark::line);
}

// One skipped round is what `keep_quorum` is for, but a line whose faults all were skipped has
// tested nothing. Rounds that are written out have a line each, and share their name.
void Run::remark_on_skipped_steps() {
  std::set<std::uint32_t> lines;
  for (const std::size_t index : script_.skipped()) {
    const Step& skipped = scenario_.steps[index];
    const auto is_another_round = [&](std::size_t other) {
      const Step& ran = scenario_.steps[other];
      return ran.keep_quorum && (ran.line.value == skipped.line.value ||
                                 (!ran.name.empty() && ran.name == skipped.name));
    };
    if (std::ranges::none_of(script_.history(), is_another_round)) lines.insert(skipped.line.value);
  }
  for (const std::uint32_t line : lines)
    result_.remarks.push_back({Remark::kNoEffect, line, "keep_quorum has skipped every fault"});
}

// Without `times`, the rounds after the first are optional, so they get no remarks of their own. A
// random fault often meets a node that is already down, and that must not fail a strict run.
void Run::remark_on_idle_rounds() {
  struct Rounds {
    const Step* required = nullptr;
    std::uint64_t due = 0;
    std::uint64_t idle = 0;
  };
  std::map<std::uint32_t, Rounds> of_lines;
  for (std::size_t place = 0; place < scenario_.steps.size(); ++place) {
    const Step& step = scenario_.steps[place];
    if (step.round == 0 || step.line.value == 0 || node::is_any_of<actions::Note>(step.action))
      continue;
    if (!script_.ran_at(place) && !script_.is_overdue(place)) continue;
    Rounds& rounds = of_lines[step.line.value];
    if (!step.optional) rounds.required = &step;
    ++rounds.due;
    if (!script_.ran_at(place) || !has_effect(place)) ++rounds.idle;
  }
  for (const auto& [line, rounds] : of_lines) {
    if (rounds.required == nullptr || rounds.idle == 0 || rounds.due == 1) continue;
    if (rounds.idle == rounds.due && std::ranges::count(result_.remarks, line, &Remark::line) != 0)
      continue;
    result_.remarks.push_back(
        {Remark::kIdleRounds, line,
         fmt::format("the step {} changed nothing in {} of {} rounds",
                     describe_step(*rounds.required), rounds.idle, rounds.due)});
  }
}

Observers Run::all_observers(const RunOptions& options) {
  checks_.calls().set_audience(options.observers);
  Observers observers = checks_.observers();
  observers.add(marker_);
  observers.add(effects_);
  observers.add_all(explainer_.observers());
  if (has_step<actions::Put>(scenario_) || has_step<actions::Get>(scenario_))
    observers.add(requests_);
  if (options.measures || options.tells_story || has_time_condition(scenario_))
    observers.add(meter_);
  observers.add_all(options.observers);
  return observers;
}

void Run::fail(std::string id, std::string detail, std::string found, Line line) {
  if (failed() || SkippedInvariants::has(id)) return;
  detail = with_cause(id, std::move(detail));
  result_.explanation = explain(id);
  result_.found = std::move(found);
  result_.line = line.value;
  result_.violation = std::move(id);
  result_.detail = std::move(detail);
  result_.at = world_.now();
  result_.event = world_.counts().events;
}

void Run::fail(const Violation& violation) {
  if (failed()) return;
  fail(violation.invariant, violation.detail);
  if (failed()) result_.evidence = violation.evidence;
}

void Run::fail(Expectations::Failed expectation) {
  fail("expectation", std::move(expectation.text), std::move(expectation.found), expectation.line);
}

void Run::check_answers() {
  if (named_ == nullptr || !named_->wrong_answer() || failed()) return;
  const WrongAnswer& wrong = *named_->wrong_answer();
  const Step& step = scenario_.steps[wrong.step];
  fail("answer", fmt::format("the step {} expects {}", describe_step(step), wrong.expected),
       wrong.found, step.line);
  result_.evidence.witnesses = {{CallRef{wrong.call}, "expected " + wrong.expected}};
}

// Each comparison with such a value would be false, so a `never` could not fail.
void Run::check_numeric_keys() {
  for (const std::string& key : numeric_keys_) {
    if (script_.stored(Stored::kKey, key) && !script_.stored(Stored::kValue, key))
      fail("expectation",
           fmt::format("a condition uses value({}), which is not a whole number", key));
  }
}

// Runs the next event or step, whichever is first. Returns false if neither comes before the end.
bool Run::go_on(Instant end) {
  const Instant step = script_.next_at();
  const Instant event = world_.next_at();
  if (const Instant* const stop = stop_ ? std::get_if<Instant>(&*stop_) : nullptr;
      stop != nullptr && *stop <= end && *stop < std::min(step, event)) {
    world_.advance_to(*stop);
    after_change();
    return true;
  }
  if (step > end && event > end) return false;
  if (take_input(std::min(step, event))) {
    paced_events_ = world_.counts().events;  // an input explains further events
  } else if (step <= event) {
    world_.advance_to(step);
  } else {
    world_.step();
  }
  if (!is_cut()) after_change();
  return true;
}

void Run::check_pace() {
  const std::uint64_t events = world_.counts().events;
  if (world_.now() - paced_at_ >= kEventsWithin) {
    paced_at_ = world_.now();
    paced_events_ = events;
  } else if (events - paced_events_ > kEventsMost) {
    fail("hang", fmt::format("more than {} events within a simulated millisecond", kEventsMost));
  }
}

// Fails the run if an invariant is broken. Returns whether the run has failed.
bool Run::is_broken() {
  check_pace();
  if (const Violation* violation = checks_.check(world_)) fail(*violation);
  if (service_.violation()) fail(*service_.violation());
  check_answers();
  check_numeric_keys();
  if (stop_ && result_.played_until && !std::holds_alternative<Instant>(*stop_)) check_stop_point();
  return failed();
}

bool Run::take_event() {
  // A probe makes its requests between events, so only now is the time of the next event known.
  if (stop_ && result_.played_until && std::holds_alternative<Instant>(*stop_)) {
    check_stop_point();
    if (failed()) return false;
  }
  world_.step();
  service_.disarm_alarms();
  return !is_broken();
}

void Run::after_change() {
  if (is_broken()) return;
  recovery_.observe(world_, world_.leader().has_value());
  if (const auto broken = driver_ ? driver_->after_event() : std::nullopt) return fail(*broken);
  script_.run_due(world_.now());
  if (expectations_.is_any()) {
    if (auto failed = expectations_.check(world_.now())) fail(std::move(*failed));
  }
  if (stop_) check_stop_point();
}

void Run::check_stop_point() {
  if (failed() || !stop_) return;
  const std::uint64_t events = world_.counts().events;
  const Instant next_step = result_.played_until ? Instant::never() : script_.next_at();
  Instant at = world_.now();
  if (const auto* event = std::get_if<std::uint64_t>(&*stop_)) {
    if (events + 1 == *event && next_step > world_.next_at() &&
        std::exchange(announced_, *event) != *event)
      vesper_run_stop(&world_);
    if (events < *event) return;
  } else {
    if (const auto* time = std::get_if<Instant>(&*stop_)) {
      const Instant next = std::min(next_step, world_.next_at());
      // Until the final checks, go_on() leads the run to that time.
      if (next <= *time || (at < *time && (!result_.played_until || next == Instant::never())))
        return;
      at = std::max(at, *time);
    } else if (std::ranges::none_of(script_.history(), [&](std::size_t step) {
                 return scenario_.steps[step].name == std::get<std::string>(*stop_);
               })) {
      return;
    }
    vesper_run_stop(&world_);
  }
  result_.violation = kAtStopPoint;
  result_.state = describe_state_(world_);
  result_.at = at;
  result_.event = events;
}

void Run::judge_expectations() {
  if (auto failed = expectations_.check_end(world_.now())) return fail(std::move(*failed));
  for (Remark& each : expectations_.remarks()) result_.remarks.push_back(std::move(each));
  meter_.stop(world_.now());
  remark_on_unmeasured();
}

// Until the first success, each latency and the outage are 0.
void Run::remark_on_unmeasured() {
  if (meter_.figures().value_or(ClientFigures()).successes > 0) return;
  const auto add = [&](const Condition& condition, Line line) {
    if (std::ranges::none_of(condition.all_values(), &ConditionValue::is_time)) return;
    result_.remarks.push_back(
        {Remark::kUndefined, line.value,
         fmt::format("{:?} was never measured, because no client's operation has succeeded",
                     condition.text())});
  };
  for (const Expectation& expect : scenario_.expectations) {
    if (!expect.optional &&
        !std::ranges::contains(result_.remarks, expect.line.value, &Remark::line))
      add(expect.that, expect.line);
  }
  if (scenario_.at_end.that) add(*scenario_.at_end.that, scenario_.at_end.line);
}

void Run::judge_final_condition() {
  const FinalSpec& wanted = scenario_.at_end;
  if (wanted.that && !wanted.that->holds(script_))
    fail("final", wanted.that->text(), wanted.that->values(script_), wanted.line);
}

void Run::remark_on_final_condition() {
  const FinalSpec& wanted = scenario_.at_end;
  if (!wanted.that || wanted.that->judge(script_).is_certain) return;
  result_.remarks.push_back(
      {Remark::kUndefined, wanted.line.value,
       "[final] held only on undefined values: " + wanted.that->values(script_)});
}

void Run::fail_at_step(const Step& step, const std::string& cause) {
  fail("step",
       fmt::format("the step {} never {}", describe_step(step),
                   script_.is_awaited(step) ? "ended" : "ran"),
       script_.why_not_run(step) + cause, step.line);
}

std::string Run::describe_failure(const Step& step, const std::string& how) {
  return fmt::format("the {}{} failed with {}", describe_step(step),
                     step.line.value == 0 ? "" : fmt::format(" in line {}", step.line.value), how);
}

std::string Run::describe_step(const Step& step) {
  const auto* named = std::get_if<actions::ByClient>(&step.action);
  return fmt::format("{}{}{}", word_of(step.action).name, named ? " of " + named->client : "",
                     step.name.empty() ? "" : fmt::format(" ({})", step.name));
}

}  // namespace vesper::sim
