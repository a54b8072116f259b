// What all kinds of runs share: the world with its clients, the loop over events and steps, the
// expectations, the remarks and the result. A subclass brings the checks and judges the end: see
// runner.cc, live_run.cc, and for real processes apps/vesper-sim/real/real_run.cc.
#pragma once

#include "sim/check/coverage/marker.h"
#include "sim/check/explain/explainer.h"
#include "sim/faults/verbs/scripted.h"
#include "sim/run/checks.h"
#include "sim/run/client_meter.h"
#include "sim/run/effects.h"
#include "sim/run/expectations.h"
#include "sim/run/runner.h"
#include "sim/run/script.h"
#include "sim/run/service_run.h"
#include "sim/run/single_requests.h"

namespace vesper::sim {

class Run : private StepWatcher {
 public:
  using MakeWorld = std::function<std::unique_ptr<World>(WorldConfig, Observers)>;
  // Requires: the scenario is drawn. It and the checks must outlive this.
  Run(const Scenario& scenario, Checks& checks, const RunOptions& options,
      const MakeWorld& make_world = std::make_unique<World, WorldConfig, Observers>);

  RunResult run();

 protected:
  // Called once, if no invariant was broken before the end.
  virtual void judge_end() = 0;
  // The detail of a violation, with what this kind of run knows about its cause.
  virtual std::string with_cause(const std::string& /*id*/, std::string detail) const {
    return detail;
  }

  // RunResult::explanation of a violation.
  virtual std::string explain(const std::string& id) {
    return explainer_.explain(id, world_, checks_.calls().leases());
  }
  // Called before each event or step, which is due at `next`. May first deliver an input from
  // outside the simulation, and returns whether it has.
  virtual bool take_input(Instant next) { return driver_ && driver_->take_input(next); }

  void start_driver(const RunOptions& options);
  bool is_broken();
  // Takes an event after the last step. False: the run has failed.
  bool take_event();
  void check_answers();
  void judge_expectations();
  void judge_final_condition();
  void remark_on_final_condition();
  // Fails the run for a step that has not run. `cause` follows what the step waits for.
  void fail_at_step(const Step& step, const std::string& cause = {});
  bool failed() const { return !result_.violation.empty(); }
  void fail(std::string id, std::string detail, std::string found = {}, Line line = {});
  void fail(const Violation& violation);
  static std::string describe_failure(const Step& step, const std::string& how);
  static std::string describe_step(const Step& step);

  const Scenario& scenario_;
  Checks& checks_;
  Marker marker_;
  Explainer explainer_{scenario_.cluster.machines()};
  SingleRequests requests_;
  StepEffects effects_;
  RecoveryWatch recovery_;
  ClientMeter meter_;
  const std::unique_ptr<World> own_world_;
  World& world_ = *own_world_;
  ServiceRun service_;
  ScriptedClients* const named_ = service_.named_clients();
  Crowd crowd_;
  Script script_;
  Expectations expectations_;
  std::unique_ptr<Driver> driver_;
  RunResult result_;

 private:
  void before_step(const Stage& stage, const Action& action,
                   const std::vector<NodeId>& nodes) override;
  void after_step(const Stage& stage) override;
  Observers all_observers(const RunOptions& options);
  void play();
  std::optional<Instant> extended(Instant end);
  bool go_on(Instant end);
  void after_change();
  void check_stop_point();
  void remark_on_unmeasured();
  void check_pace();
  void check_numeric_keys();
  void fail(Expectations::Failed expectation);
  void remark(const char* kind, std::size_t place, Instant at, std::string_view what);
  void complete_remarks();
  void remark_on_skipped_steps();
  void remark_on_idle_rounds();
  // Whether a step that has happened has changed anything.
  bool has_effect(std::size_t step) const;
  Story story() const;
  bool is_cut() const { return world_.counts().events >= events_most_; }
  bool ends_early() const { return driver_ && driver_->is_done(); }

  const std::uint64_t events_most_;
  const bool is_strict_;
  const bool tells_story_;
  const std::optional<StopPoint> stop_;
  std::string (*const describe_state_)(const World&);
  std::uint64_t announced_ = 0;  // the event before which vesper_run_stop was called
  std::map<std::size_t, std::vector<NodeId>> targets_;  // by step, for the story
  bool has_late_step_ = false;                          // one is due after the scenario's duration
  Instant aftermath_;  // the run lasts until then because of such a step
  Instant paced_at_;
  std::uint64_t paced_events_ = 0;
  std::string undefined_trigger_;  // the values in the `when` of the current step; empty: certain
  std::set<std::string> numeric_keys_;
};

}  // namespace vesper::sim
