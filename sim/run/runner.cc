#include "sim/run/runner.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "sim/check/coverage/marker.h"
#include "sim/check/explain/explainer.h"
#include "sim/check/liveness/blame.h"
#include "sim/faults/scripted.h"
#include "sim/run/checks.h"
#include "sim/run/effects.h"
#include "sim/run/expectations.h"
#include "sim/run/named_keys.h"
#include "sim/run/progress_probe.h"
#include "sim/run/script.h"
#include "sim/run/service_run.h"
#include "sim/run/single_requests.h"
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

class Run final : private StepWatcher, OpenScenario {
 public:
  Run(Scenario scenario, const RunOptions& options)
      : scenario_(std::move(scenario)),
        is_live_(options.is_live),
        checks_(scenario_, is_live_),
        marker_(scenario_.cluster.machines()),
        effects_(scenario_),
        recovery_(scenario_.cluster.election_timeout_max.value()),
        world_(world_config(), all_observers(options)),
        service_(scenario_, world_, checks_.calls()),
        crowd_(world_, service_.cluster()),
        script_(scenario_, world_, crowd_, named_, &checks_.calls().model(), this),
        expectations_(scenario_, script_),
        events_most_(options.events_most),
        is_strict_(options.strict) {
    result_.seed = scenario_.seed;
    world_.dismiss_at_disaster(checks_.of_one_history());
    marker_.watch(world_);
    requests_.follow(script_.requests());
    for (const ConditionValue& value : condition_values(scenario_, &Condition::stored_values)) {
      if (value.stored == Stored::kValue) numeric_keys_.insert(value.name);
    }
    if (is_live_) {
      script_.read_keys_in(named_keys_);
      service_.cluster()->has_rules = false;
    }
    if (options.make_driver)
      driver_ = options.make_driver(*service_.cluster(), checks_.calls().model());
    if (is_live_) driver_->on_live_start(*this);
  }

  // The first of these steps that passes over a message, and then never happens.
  std::optional<std::size_t> rehearse(const std::vector<std::size_t>& steps) {
    const auto is_missed = [&](std::size_t step) {
      return script_.passed_over().contains(step) && !script_.ran_at(step) &&
             !scenario_.steps[step].optional;
    };
    const auto is_settled = [&](std::size_t step) {
      return script_.ran_at(step - 1) && !is_missed(step);
    };
    play([&] { return std::ranges::all_of(steps, is_settled); });
    const auto missed = std::ranges::find_if(steps, is_missed);
    return missed == steps.end() ? std::nullopt : std::optional(*missed);
  }

  void remark_on_earlier_message(std::size_t step) {
    result_.remarks.push_back({Remark::kSameInstant, scenario_.steps[step].line.value,
                               "this step counts a message sent during the previous step, because "
                               "no later one comes: set same_instant = true in its on_message"});
  }

  RunResult run() {
    play([this] { return is_cut(); });
    complete_remarks();
    if (is_strict_ && !result_.remarks.empty())
      fail(kStrict, result_.remarks.front().text, {}, {result_.remarks.front().line});
    if (const auto& shortfall = checks_.liveness().rate().shortfall(); shortfall && !failed())
      result_.remarks.push_back({Remark::kSlowService, 0, shortfall->detail});
    result_.passed = !failed();
    if (result_.passed) {
      result_.at = world_.now();
      result_.event = world_.counts().events;
    }
    result_.counts = world_.counts();
    result_.marks = marker_.marks(world_);
    result_.marks.add(service_.marks());
    result_.marks.add(checks_.marks());
    result_.recovery = recovery_.recovery();
    for (const auto& [step, how] : requests_.failures())
      result_.failed_requests.push_back(describe_failure(scenario_.steps[step], how));
    result_.hash = world_.hash();
    return result_;
  }

 private:
  void play(const auto& is_enough) {
    world_.start();
    service_.start_clients();
    script_.start();
    after_change();
    for (std::optional end = Instant() + scenario_.duration; end; end = extended(*end)) {
      while (!failed() && !is_enough() && !ends_early() && go_on(*end)) {
      }
      if (failed() || is_enough()) return;
      if (world_.now() < *end && !ends_early()) world_.advance_to(*end);
    }
    judge_end();
  }

  // The run has reached `end`. It goes on as long as a step, an answer or an expectation that is
  // still missing has time left. Returns the next moment to ask again; nothing: the run is over.
  std::optional<Instant> extended(Instant end) {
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

  const Scenario& scenario() const override { return scenario_; }
  bool has_timed_step() const override { return script_.next_at() != Instant::never(); }
  void add_step(const Step& step) override {
    VESPER_CHECK(scenario_.steps.size() < scenario_.steps.capacity());
    scenario_.steps.push_back(step);
    script_.arm_added();
  }

  void before_step(const Stage& stage, const std::vector<NodeId>& nodes) override {
    expectations_.glance(world_.now());
    effects_.before(stage, nodes);
    const Condition& when = scenario_.steps[stage.step].when;
    const Script::InRound values = script_.in_round(stage.round);
    undefined_trigger_ = when.judge(values).is_certain ? "" : when.values(values);
  }

  void after_step(const Stage& stage) override {
    effects_.after(stage);
    if (driver_) driver_->on_step(stage.step);
    if (undefined_trigger_.empty()) return;
    remark(Remark::kUndefined, stage.step, world_.now(),
           "was triggered only by undefined values: " + undefined_trigger_);
  }

  void remark(const char* kind, std::size_t place, Instant at, std::string_view what) {
    const Step& step = scenario_.steps[place];
    const auto is_repeated = [&](const Remark& told) {
      return step.round != 0 && told.line == step.line.value && told.kind == kind;
    };
    if (step.optional || std::ranges::any_of(result_.remarks, is_repeated)) return;
    result_.remarks.push_back({kind, step.line.value,
                               fmt::format("the step {} at {} {}", describe_step(step),
                                           format_duration(at - Instant()), what)});
  }

  void complete_remarks() {
    for (const auto& [step, at] : effects_.idle())
      remark(Remark::kNoEffect, step, at, "changed nothing");
    for (std::size_t step = 0; step < scenario_.steps.size(); ++step) {
      const std::optional<Instant> at = script_.ran_at(step);
      if (!at) continue;
      if (decides_on_messages(scenario_.steps[step].action) && !script_.has_decided(step))
        remark(Remark::kNoEffect, step, *at, "changed nothing");
      if (!script_.passed_over().contains(step)) continue;
      remark(Remark::kSameInstant, step, *at,
             "did not count a message sent during the previous step: set same_instant to true or "
             "false in its on_message");
    }
    remark_on_skipped_steps();
    const Cluster* const cluster = service_.cluster();
    for (const CallFault& each : cluster ? cluster->faults.unfired() : scenario_.call_faults) {
      if (!failed())
        result_.remarks.push_back(
            {Remark::kNoEffect, each.line, "the fault " + describe(each) + " never fired"});
    }
    std::erase_if(result_.remarks, [](const Remark& each) { return each.line == 0; });
    std::ranges::stable_sort(result_.remarks, {}, &Remark::line);
  }

  // One skipped round is what `keep_quorum` is for, but a line whose faults all were skipped has
  // tested nothing. Rounds that are written out have a line each, and share their name.
  void remark_on_skipped_steps() {
    std::set<std::uint32_t> lines;
    for (const std::size_t index : script_.skipped()) {
      const Step& skipped = scenario_.steps[index];
      const auto is_another_round = [&](std::size_t other) {
        const Step& ran = scenario_.steps[other];
        return ran.keep_quorum && (ran.line.value == skipped.line.value ||
                                   (!ran.name.empty() && ran.name == skipped.name));
      };
      if (std::ranges::none_of(script_.history(), is_another_round))
        lines.insert(skipped.line.value);
    }
    for (const std::uint32_t line : lines)
      result_.remarks.push_back({Remark::kNoEffect, line, "keep_quorum has skipped every fault"});
  }

  void remark_on_final() {
    const FinalSpec& wanted = scenario_.at_end;
    const auto add = [&](const std::string& text) {
      result_.remarks.push_back({Remark::kUndefined, wanted.line.value, text});
    };
    const auto runs = [&](const raft::Member& each) {
      return world_.is_up(each.id) && !world_.has_stopped(each.id);
    };
    if (wanted.that && !wanted.that->judge(script_).is_certain) {
      add("[final] held only on undefined values: " + wanted.that->values(script_));
    } else if (!wanted.values.empty() && std::ranges::none_of(world_.members().members(), runs)) {
      add("the values of [final] were never compared, because no member runs");
    }
  }

  WorldConfig world_config() const {
    WorldConfig config = world_config_of(scenario_);
    Duration& timeout = config.node.store.call_timeout;
    if (is_live_) timeout = std::max(timeout, node::StoreOptions().call_timeout);
    return config;
  }

  Observers all_observers(const RunOptions& options) {
    checks_.calls().set_audience(options.observers);
    Observers observers = checks_.observers();
    if (is_live_) {
      observers.add(named_keys_);
      // Only the model knows leases by name, and what a picture shows of the store.
      if (has_step<actions::ByClient>(scenario_) ||
          options.observers.is_heard<&WorldObserver::on_store_change>())
        observers.add(checks_.calls());
    }
    observers.add(marker_);
    observers.add(effects_);
    observers.add_all(explainer_.observers());
    if (has_step<actions::Put>(scenario_) || has_step<actions::Get>(scenario_))
      observers.add(requests_);
    observers.add_all(options.observers);
    return observers;
  }

  bool failed() const { return !result_.violation.empty(); }
  bool is_cut() const { return world_.counts().events >= events_most_; }
  bool ends_early() const { return driver_ && driver_->is_done(); }

  void fail(std::string id, std::string detail, std::string found = {}, Line line = {}) {
    if (failed()) return;
    if (id == "progress")
      detail = why_not_formed(world_, faults_).value_or(detail + lasting_hindrances(world_));
    result_.explanation = explainer_.explain(id, world_, checks_.calls().leases());
    result_.found = std::move(found);
    result_.line = line.value;
    result_.violation = std::move(id);
    result_.detail = std::move(detail);
    result_.at = world_.now();
    result_.event = world_.counts().events;
  }

  void fail(const Violation& violation) {
    if (failed()) return;
    fail(violation.invariant, violation.detail);
    result_.evidence = violation.evidence;
  }

  void fail(Expectations::Failed expectation) {
    fail("expectation", std::move(expectation.text), std::move(expectation.found),
         expectation.line);
  }

  void check_answers() {
    if (named_ == nullptr || !named_->wrong_answer() || failed()) return;
    const WrongAnswer& wrong = *named_->wrong_answer();
    const Step& step = scenario_.steps[wrong.step];
    fail("answer", fmt::format("the step {} expects {}", describe_step(step), wrong.expected),
         wrong.found, step.line);
    result_.evidence.witnesses = {{CallRef{wrong.call}, "expected " + wrong.expected}};
  }

  // Each comparison with such a value would be false, so a `never` could not fail.
  void check_numeric_keys() {
    for (const std::string& key : numeric_keys_) {
      if (script_.stored(Stored::kKey, key) && !script_.stored(Stored::kValue, key))
        fail("expectation",
             fmt::format("a condition uses value({}), which is not a whole number", key));
    }
  }

  // A step that never ran explains what is missing after it, so it comes first.
  void judge_steps() {
    const Step* const step = script_.first_not_run();
    if (named_ != nullptr && (step == nullptr || script_.is_awaited(*step))) {
      named_->stop();
      check_answers();
    }
    if (step == nullptr) return;
    std::string why = script_.why_not_run(*step);
    if (const auto unformed = why_not_formed(world_, faults_)) why += "; " + *unformed;
    fail("step",
         fmt::format("the step {} never {}", describe_step(*step),
                     script_.is_awaited(*step) ? "ended" : "ran"),
         why, step->line);
  }

  // Runs the next event or step, whichever is first. Returns false if neither comes before the end.
  bool go_on(Instant end) {
    const Instant step = script_.next_at();
    const Instant event = world_.next_at();
    if (step > end && event > end) return false;
    if (driver_ && driver_->take_input(std::min(step, event))) {
      paced_events_ = world_.counts().events;  // an input explains further events
    } else if (step <= event) {
      world_.advance_to(step);
    } else {
      world_.step();
    }
    if (!is_cut()) after_change();
    return true;
  }

  void check_pace() {
    const std::uint64_t events = world_.counts().events;
    if (world_.now() - paced_at_ >= kEventsWithin) {
      paced_at_ = world_.now();
      paced_events_ = events;
    } else if (events - paced_events_ > kEventsMost) {
      fail("hang", fmt::format("more than {} events within a simulated millisecond", kEventsMost));
    }
  }

  // Fails the run if an invariant is broken. Returns whether the run has failed.
  bool is_broken() {
    check_pace();
    if (checks_.gives_up()) world_.dismiss(checks_.observers());
    if (!is_live_) checks_.observe(world_);
    if (const Violation* violation = checks_.violation()) fail(*violation);
    if (service_.violation()) fail(*service_.violation());
    check_answers();
    check_numeric_keys();
    return failed();
  }

  void after_change() {
    if (is_broken()) return;
    recovery_.observe(world_, world_.leader().has_value());
    if (const auto broken = driver_ ? driver_->after_event() : std::nullopt) return fail(*broken);
    script_.run_due(world_.now());
    if (!expectations_.is_any()) return;
    if (auto failed = expectations_.check(world_.now())) fail(std::move(*failed));
  }

  // The clients go on until they are served well again, or the deadline for that fails the run.
  void await_recovery() {
    constexpr Duration kLongest = Duration::seconds(200);
    const Instant end = world_.now() + kLongest;
    while (!is_broken() && (checks_.is_recovering(world_) || awaits_members()) &&
           world_.next_at() < end)
      world_.step();
  }

  // Among healthy members that are not overloaded, an operator's change takes no longer than an
  // election.
  bool awaits_members() {
    const Liveness& liveness = checks_.liveness();
    if (!script_.admin().is_changing_members() || !liveness.are_all_well()) return false;
    if (world_.now() - liveness.calm_since() <= liveness.election_deadline()) return true;
    const auto lags = [&](const raft::Member& each) {
      return world_.is_up(each.id) &&
             world_.view(each.id).last < world_.view(world_.leader().value_or(each.id)).commit;
    };
    if (std::ranges::any_of(world_.members().members(), lags)) return false;  // see `catch-up`
    fail("progress", "all members are healthy, but a change of the members does not complete");
    return false;
  }

  void judge_end() {
    if (is_broken()) return;  // by a step at the very end
    if (!is_live_) judge_steps();
    if (failed()) return;
    if (auto failed = expectations_.check_end(world_.now())) return fail(std::move(*failed));
    for (Remark& each : expectations_.remarks()) result_.remarks.push_back(std::move(each));
    if (is_live_) return judge_values();
    script_.stop_crashing();
    if (scenario_.at_end.recovery) await_recovery();
    if (is_broken()) return;
    service_.stop_clients();
    crowd_.stop_store_clients();
    const auto take_event = [&] {
      world_.step();
      service_.disarm_alarms();
      return !is_broken();
    };
    const ProgressProbe probe{take_event, checks_.liveness().deadline(world_.now()),
                              checks_.liveness()};
    if (scenario_.at_end.progress) {
      Probed probed = probe_progress(world_, crowd_, probe);
      if (probed.missing) fail("progress", std::move(*probed.missing));
      // A leader needs only its own links.
      const std::optional<NodeId> leader = world_.had_disaster() ? std::nullopt : world_.leader();
      if (!leader ||
          !leads_quorum(whole_cluster(world_), at_least(world_, Reach::kImpaired), *leader))
        result_.stuck = std::move(probed.stuck);
    }
    if (!failed()) judge_values();
    if (failed()) return;
    remark_on_final();
    if (const auto violation = checks_.at_end(world_)) return fail(*violation);
    if (!scenario_.at_end.progress || world_.had_disaster()) return;
    service_.probe(probe);
    if (service_.violation()) fail(*service_.violation());
  }

  void judge_values() {
    if (scenario_.at_end.that && !scenario_.at_end.that->holds(script_)) {
      return fail("final", scenario_.at_end.that->text(), scenario_.at_end.that->values(script_),
                  scenario_.at_end.line);
    }
    for (const auto& [key, value] : scenario_.at_end.values) {
      if (is_live_) {
        judge_newest_value(key, value);
        continue;
      }
      for (const raft::Member& member : world_.members().members()) {
        const NodeId node = member.id;
        if (!world_.is_up(node) || world_.has_stopped(node)) continue;
        const kv::StateMachine* const machine = world_.node(node).machine();
        const kv::Record* held = machine == nullptr ? nullptr : machine->store().get(key);
        if (held != nullptr && held->value() == value) continue;
        return fail(
            "final",
            fmt::format("n{} holds {} for \"{}\", not {}", node.value(),
                        held == nullptr ? "nothing" : std::string(held->value()), key, value),
            failure_of_put(key, value), scenario_.at_end.line);
      }
    }
  }

  // A live run may end while a member is behind.
  void judge_newest_value(const std::string& key, const std::string& value) {
    const std::vector<kv::KeyValue> held = named_keys_.find(key);
    if (!held.empty() && (held[0].value == value || fmt::format("\"{}\"", held[0].value) == value))
      return;
    fail("final",
         fmt::format("the cluster holds {} for \"{}\", not {}",
                     held.empty() ? "nothing" : held[0].value, key, value),
         {}, scenario_.at_end.line);
  }

  // Empty: no such put has failed.
  std::string failure_of_put(const std::string& key, const std::string& value) const {
    for (const auto& [step, how] : requests_.failures()) {
      const auto* put = std::get_if<actions::Put>(&scenario_.steps[step].action);
      if (put == nullptr || put->key != key || put->value != value) continue;
      return describe_failure(scenario_.steps[step], how) +
             ". Without the key \"client\", only the leader takes a put";
    }
    return {};
  }

  static std::string describe_failure(const Step& step, const std::string& how) {
    return fmt::format("the {}{} failed with {}", describe_step(step),
                       step.line.value == 0 ? "" : fmt::format(" in line {}", step.line.value),
                       how);
  }

  static std::string describe_step(const Step& step) {
    const auto* named = std::get_if<actions::ByClient>(&step.action);
    return fmt::format("{}{}{}", word_of(step.action).name, named ? " of " + named->client : "",
                       step.name.empty() ? "" : fmt::format(" ({})", step.name));
  }

  Scenario scenario_;
  const bool is_live_;
  Checks checks_;
  NamedKeys named_keys_{scenario_};
  Marker marker_;
  Explainer explainer_{scenario_.cluster.machines()};
  const FaultLedger& faults_ = checks_.liveness().faults();
  SingleRequests requests_;
  StepEffects effects_;
  RecoveryWatch recovery_;
  bool has_late_step_ = false;  // one is due after the scenario's duration
  Instant aftermath_;           // the run lasts until then because of such a step
  Instant paced_at_;
  std::uint64_t paced_events_ = 0;
  World world_;
  ServiceRun service_;
  ScriptedClients* const named_ = service_.named_clients();
  Crowd crowd_;
  Script script_;
  Expectations expectations_;
  const std::uint64_t events_most_;
  const bool is_strict_;
  std::string undefined_trigger_;  // the values in the `when` of the current step; empty: certain
  std::unique_ptr<Driver> driver_;
  std::set<std::string> numeric_keys_;
  RunResult result_;
};

}  // namespace

RunResult run_scenario(const Scenario& scenario, const RunOptions& options) {
  Scenario chosen = drawn(scenario, options.seed);
  std::vector<std::size_t> open;
  for (std::size_t step = 0; step < chosen.steps.size(); ++step) {
    if (follows_sender(chosen, step) && !chosen.steps[step].message.same_instant.has_value())
      open.push_back(step);
  }
  std::vector<std::size_t> early;
  // A driver runs a user's code, which cannot be rehearsed.
  while (!open.empty() && !options.make_driver) {
    Scenario plain = chosen;
    plain.expectations.clear();
    const auto missed = Run(std::move(plain), {.observers = options.of_rehearsal}).rehearse(open);
    if (!missed) break;
    chosen.steps[*missed].message.same_instant = true;
    early.push_back(*missed);
    std::erase(open, *missed);
  }
  // Running actions refer to their steps. Each of the file may get a calm too.
  if (options.is_live) chosen.steps.reserve(2 * chosen.steps.size() + OpenScenario::kAddedStepsMax);
  Run run(std::move(chosen), options);
  for (const std::size_t step : early) run.remark_on_earlier_message(step);
  return run.run();
}

}  // namespace vesper::sim
