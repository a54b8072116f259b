#include "sim/run/runner.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "sim/check/liveness/blame.h"
#include "sim/check/liveness/replacement.h"
#include "sim/run/features.h"
#include "sim/run/members_probe.h"
#include "sim/run/progress_probe.h"
#include "sim/run/run.h"
#include "sim/run/sick_or_dead.h"

namespace vesper::sim {

namespace {

// The control of sick_or_dead.h. Its own verdict does not count.
class ControlRun final : public Run {
 public:
  using Run::Run;

  Served measure() {
    run();
    return served_;
  }

 private:
  void judge_end() override {
    script_.stop_crashing();
    world_.retransmit_losses();
    for (const NodeId node : sick_minority(world_)) world_.crash(node);
    served_ = ServiceMeter(world_, crowd_, service_, [this] { return take_event(); }).measure();
  }

  Served served_;
};

// More events of the kind "fault" than the repairs of all machines need.
constexpr std::uint64_t kRepairsMax = 1000;

// At its end, every step must have run, and the cluster must serve again.
class CheckedRun final : public Run {
 public:
  CheckedRun(const Scenario& scenario, FullChecks& checks, const RunOptions& options)
      : Run(scenario, checks, options), full_(checks), of_control_(options.of_control) {
    if (options.make_driver) start_driver(options);
  }

 private:
  std::string with_cause(const std::string& id, std::string detail) const override {
    if (id != "progress") return detail;
    return why_not_formed(world_, faults_).value_or(detail + lasting_hindrances(world_));
  }

  void remark_on_final() {
    const FinalSpec& wanted = scenario_.at_end;
    const auto runs = [&](const raft::Member& each) {
      return world_.is_up(each.id) && !world_.has_stopped(each.id);
    };
    remark_on_final_condition();
    if (wanted.values.empty() || std::ranges::any_of(world_.members().members(), runs)) return;
    result_.remarks.push_back(
        {Remark::kUndefined, wanted.line.value,
         "the values of [final] were never compared, because no member runs"});
  }

  // A step that never ran explains what is missing after it, so it comes first.
  void judge_steps() {
    const Step* const step = script_.first_not_run();
    if (named_ != nullptr && (step == nullptr || script_.is_awaited(*step))) {
      named_->stop();
      check_answers();
    }
    if (step == nullptr) return;
    const std::optional<std::string> unformed = why_not_formed(world_, faults_);
    fail_at_step(*step, unformed ? "; " + *unformed : "");
  }

  // The clients go on until they are served well again, or the deadline for that fails the run.
  void await_recovery() {
    faults_at_end_ = world_.counts().faults;
    while (!is_broken() && (full_.is_recovering(world_) || awaits_mount())) world_.step();
  }

  bool awaits_mount() {
    if (world_.awaits_operator()) {
      if (world_.counts().faults - faults_at_end_ <= kRepairsMax) return true;
      fail("late-mount", "the operator follows the nodes' advice without end");
      return false;
    }
    const std::optional<NodeId> node = node_beneath_mount(world_);
    if (!node) return false;
    if (world_.now() - world_.last_fault_at() <= kTimeToNoticeMount) return true;
    fail("late-mount", name_of(*node) + " does not notice that its volume was mounted");
    return false;
  }

  // The clients have stopped, so their leases must end, or else `lease-late` fails the run.
  void await_leases(Instant stopped_at) {
    full_.on_load_ended(world_.now());
    if (full_.awaits_lease(world_, stopped_at)) result_.marks.hit("leases ended after the load");
    while (full_.awaits_lease(world_, stopped_at) && take_event()) {
    }
  }

  void compare_with_dead() {
    const std::vector<NodeId> sick = sick_minority(world_);
    if (sick.empty()) return;
    if (const auto excuse = why_sick_may_stay(world_)) return result_.marks.hit(*excuse);
    result_.marks.hit("sick minority measured");
    const std::optional<Served> served =
        ServiceMeter(world_, crowd_, service_, [this] { return take_event(); }).measure_if_poor();
    if (!served || failed()) return;
    result_.marks.hit("control run with a dead minority");
    FullChecks checks(scenario_);
    const Served control = ControlRun(scenario_, checks, {.observers = of_control_}).measure();
    if (auto text = worse_than_dead(world_, sick, *served, control, result_.marks))
      worse_than_control_ = {.invariant = "worse-than-dead",
                             .detail = *text + lasting_hindrances(world_)};
  }

  // A random hunt only counts the runs that do worse than their control, so that verdict must not
  // hide another violation.
  void judge_end() override {
    judge_demands();
    if (worse_than_control_) fail(*worse_than_control_);
  }

  void judge_convergence(const ProgressProbe& probe) {
    const bool demands_recovery = scenario_.at_end.recovery;
    const Instant stopped_at = world_.now();
    Probed probed = probe_progress(world_, crowd_, probe);
    if (demands_recovery && !probed.missing && probed.stuck.empty() && !failed() &&
        unsettled_members(world_, script_.admin()) != nullptr) {
      result_.marks.hit("members settled after the load");
      if (const char* const missing = probe_members(world_, script_.admin(), probe))
        probed.missing = missing;
      if (!failed() && !probed.missing) probed = probe_progress(world_, crowd_, probe);
    }
    // A member may have stopped at a fork during the probe.
    if (!full_.owes_convergence(world_)) return;
    // The probe's own write may have shown a node that a mount covers its directory.
    if (demands_recovery && !probed.missing && !failed() && world_.awaits_operator()) {
      while (!is_broken() && awaits_mount()) world_.step();
      if (!failed() && !world_.awaits_operator()) judge_convergence(probe);
      return;
    }
    if (probed.stuck.empty() && !failed()) result_.marks.hit("checked: convergence");
    if (probed.missing) return fail("progress", std::move(*probed.missing));
    // A leader needs only its own links.
    const std::optional<NodeId> leader = world_.had_disaster() ? std::nullopt : world_.leader();
    if (!leader ||
        !leads_quorum(whole_cluster(world_), at_least(world_, Reach::kImpaired), *leader))
      result_.stuck = std::move(probed.stuck);
    if (!result_.stuck.empty()) result_.marks.hit("excused: no quorum");
    if (failed() || !demands_recovery) return;
    if (result_.stuck.empty() && are_members_in_flux(world_, script_.admin()))
      result_.marks.hit("excused: unsettled members");
    if (result_.stuck.empty()) await_leases(stopped_at);
  }

  void judge_demands() {
    judge_steps();
    if (!failed()) judge_expectations();
    if (failed()) return;
    script_.stop_crashing();
    const FinalSpec& wanted = scenario_.at_end;
    if (wanted.recovery || wanted.compare_with_dead) world_.retransmit_losses();
    // A driver runs a user's code, which a control cannot repeat.
    if (wanted.compare_with_dead && !world_.had_disaster() && !driver_) compare_with_dead();
    if (wanted.recovery) await_recovery();
    if (is_broken()) return;
    service_.stop_clients();
    crowd_.stop_store_clients();
    const ProgressProbe probe{[this] { return take_event(); },
                              full_.liveness().deadline(world_.now()), full_.liveness()};
    if (scenario_.at_end.progress && full_.owes_convergence(world_)) judge_convergence(probe);
    if (std::ranges::any_of(world_.members().members(), [&](const raft::Member& each) {
          return each.standing == raft::Standing::kLearner && takes_part(world_, each.id);
        }))
      result_.marks.hit("learner stayed to the end");
    if (!failed()) judge_values();
    if (failed()) return;
    remark_on_final();
    if (const auto violation = full_.at_end(world_)) fail(*violation);
    if (failed() || !scenario_.at_end.progress) return;
    if (full_.histories().only_running(world_) == nullptr) return;
    const std::uint64_t served = world_.counts().served;
    service_.probe(probe);
    world_.counts().served = served;  // the probe's calls are not the clients'
    if (service_.violation()) fail(*service_.violation());
  }

  void judge_values() {
    judge_final_condition();
    for (const auto& [key, value] : scenario_.at_end.values) {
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

  FullChecks& full_;
  std::uint64_t faults_at_end_ = 0;
  std::optional<Violation> worse_than_control_;
  const Observers of_control_;
  const FaultLedger& faults_ = full_.liveness().faults();
};

}  // namespace

RunResult run_scenario(const Scenario& scenario, const RunOptions& options) {
  const Scenario chosen = drawn(scenario, options.seed);
  const SkippedInvariants skipped(chosen.at_end.skip);
  FullChecks checks(chosen);
  RunResult result = CheckedRun(chosen, checks, options).run();
  mark_features(chosen, result.marks);
  if (const auto& shortfall = checks.liveness().rate().shortfall(); shortfall && result.passed)
    result.remarks.push_back({Remark::kSlowService, 0, shortfall->detail});
  return result;
}

}  // namespace vesper::sim
