// Runs a scenario's steps in a world and supplies the values for its conditions. It owns the state
// of each step (waiting, armed, due, done), the names that steps gave to nodes, and the rules that
// hold, drop, duplicate or delay single messages. The runner calls it between events. During an
// event the world asks it about each frame; a step that a frame triggers runs after the event.
#pragma once

#include <bitset>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "sim/faults/stage.h"
#include "sim/scenario/scenario.h"
#include "sim/world/world.h"

namespace vesper::sim {

class ClientMeter;
class KeySource;
class StoreModel;
struct ChosenStep;

class StepWatcher {
 public:
  virtual ~StepWatcher() = default;
  // Before each try of the action of `stage.step`, and after the one that succeeds.
  virtual void before_step(const Stage& stage, const Action& action,
                           const std::vector<NodeId>& nodes) = 0;
  virtual void after_step(const Stage& stage) = 0;
};

class Script : public ConditionContext, public Interceptor, public DiskWatcher {
 public:
  // Requires: the scenario is drawn; all outlive the script. Only steps of named clients need
  // `clients`, and only conditions on keys and leases need `model`.
  Script(const Scenario& scenario, World& world, Crowd& crowd, ScriptedClients* clients = nullptr,
         const StoreModel* model = nullptr, StepWatcher* watcher = nullptr);

  // Instead of the model. They must outlive the script.
  void read_keys_in(const KeySource& keys) { keys_ = &keys; }
  // For conditions on latency and outages. The meter must outlive the script.
  void read_times_in(const ClientMeter& meter) { meter_ = &meter; }
  const ClientMeter& meter() const { return *meter_; }
  // Arms the first steps. Call it once, after the world's start.
  void start();
  // The scenario has got one more step. It follows no other, and yields to a calm.
  void arm_added();
  // When the next timed step or the end of a fault is due; Instant::never() if there is none.
  Instant next_at() const {
    const Instant step = timed_.empty() ? Instant::never() : timed_.begin()->first;
    return stage_.endings.empty() ? step : std::min(step, stage_.next_ending());
  }
  // Runs all steps that are due by time, condition, message or disk operation. Call it after every
  // event and after each advance to next_at().
  void run_due(Instant now) {
    if (settled_roles_ != roles_version() || next_at() <= now || !triggered_.empty()) run_steps();
  }

  // No more steps will run, but the world goes on. Removes the rules that would stop a node in the
  // middle of an operation, because no step could complete the crash. Ends a rolling restart.
  void stop_crashing();

  Operator& admin() { return stage_.admin; }
  // The steps that have run, in that order. A step that `keep_quorum` has skipped is not listed.
  const std::vector<std::size_t>& history() const { return history_; }
  const std::set<std::size_t>& skipped() const { return skipped_; }
  // The steps whose random words have got fewer nodes than they ask for.
  const std::set<std::size_t>& short_of_nodes() const { return short_of_nodes_; }
  // When the last step ran or the last fault ended by itself, or when a fault will yet do so.
  Instant last_change() const;
  // When the last timed step that is not optional is due; nothing if there is none.
  std::optional<Instant> last_required_at() const;
  // The scenario's duration is over, so optional steps with a fixed time will not run any more.
  void drop_optional_times();
  // The first step that is not optional and has not run; nullptr if there is none.
  const Step* first_not_run() const;
  // Whether the step is due, but waits for a node or for the cluster's state.
  bool is_overdue(std::size_t step) const;
  // The steps that have not begun, and are not waiting for a trigger other than a time.
  std::vector<std::uint64_t> steps_to_come() const;
  // What such a step waits for, with the present values.
  std::string why_not_run(const Step& step) const;
  // Whether it has begun, and waits for its client or its node.
  bool is_awaited(const Step& step) const;
  const std::map<OperationId, std::size_t>& requests() const { return stage_.requests; }
  std::optional<Instant> ran_at(std::size_t step) const { return ran_[step]; }
  // Whether the step has changed the fate of a message.
  bool has_decided(std::size_t step) const { return deciders_.contains(step); }
  // The steps that would have counted another message with `same_instant`, and do not have the key.
  const std::set<std::size_t>& passed_over() const { return passed_over_; }

  // The values for a condition that belongs to one round (Step::round).
  class InRound final : public ConditionContext {
   public:
    InRound(const Script& script, std::uint64_t round) : script_(script), round_(round) {}
    std::optional<NodeId> find(const Selector& selector) const override {
      return script_.stage_.find(selector, round_);
    }
    std::optional<std::uint64_t> field(NodeId node, const Field& field) const override {
      return script_.field(node, field);
    }
    std::uint64_t counter(const Counter& counter) const override {
      return script_.counter(counter);
    }
    std::optional<std::uint64_t> past(const ConditionValue& value) const override;
    std::optional<std::uint64_t> stored(Stored what, const std::string& name) const override {
      return script_.stored(what, name);
    }

   private:
    const Script& script_;
    std::uint64_t round_;
  };
  InRound in_round(std::uint64_t round) const { return {*this, round}; }

  std::optional<NodeId> find(const Selector& selector) const override {
    return in_round(0).find(selector);
  }
  std::optional<std::uint64_t> field(NodeId node, const Field& field) const override;
  std::uint64_t counter(const Counter& counter) const override;
  std::optional<std::uint64_t> past(const ConditionValue& value) const override {
    return in_round(0).past(value);
  }
  std::optional<std::uint64_t> stored(Stored what, const std::string& name) const override;

  Fate on_frame(const node::Frame& frame) override;
  DiskStop on_disk_op(NodeId node, storage::DiskLane lane, const storage::DiskOp& op) override;

 private:
  struct Rule {
    std::size_t step = 0;
    std::bitset<limits::kNodes> from;  // for a disk operation: the disk's owner
    std::bitset<limits::kNodes> to;
    bool is_early = false;  // the previous step is still happening
    std::uint64_t seen = 0;
    bool spent = false;
  };

  std::size_t place_of(const Step& step) const {
    return static_cast<std::size_t>(&step - scenario_.steps.data());
  }
  // Changes whenever a word such as "leader" or "follower[0]" may mean another node.
  std::uint64_t roles_version() const { return world_.roles_version() + world_.members_version(); }
  // The step with its random words replaced by nodes of this moment; nullopt if a node is lacking.
  std::optional<ChosenStep> with_present_nodes(const Step& step) const;
  std::string why_waiting(const Step& step) const;
  void arm(std::size_t step);
  void arm_early(std::size_t step);
  // Removes the rule that arm_early made, and returns it; or a new one.
  Rule take_rule(std::size_t step);
  // The step of a client counts as done only when it has its answer.
  void mark_done(std::size_t step);
  void remember(const Step& step);
  // Returns false if the step cannot run yet.
  bool run(const Step& step);
  bool run(const Step& step, const Action& action);
  // Whether `keep_quorum` forbids the step to strike this frame's link or sender.
  bool must_spare(const Step& step, const node::Frame& frame) const;
  void give_up_optional();
  bool is_optional(std::size_t step) const {
    return step >= listed_ || scenario_.steps[step].optional;
  }
  bool yields_to_calm(std::size_t step) const;
  bool has_disturbing_rule() const override;
  // Whether only a change of roles_version() can let this polled step run.
  bool waits_for_roles(const Step& step) const;
  void run_steps();
  void run_triggered();
  void run_triggered_by_steps();
  void aim(Rule& rule) const;
  void aim_rules();
  // What happens to the message with number `count`, from 0, among those that the step decides on.
  Fate fate_of(std::size_t step, std::uint64_t count) const;

  const Scenario& scenario_;
  const std::size_t listed_ = scenario_.steps.size();  // at the start
  World& world_;
  const StoreModel* const model_;
  const KeySource* keys_ = nullptr;
  const ClientMeter* meter_ = nullptr;
  StepWatcher* const watcher_;
  Stage stage_;
  std::vector<std::optional<Instant>> ran_;  // by step
  std::vector<std::size_t> history_;
  // By step: its action with the nodes of its random words. The end of a fault refers to it.
  std::map<std::size_t, Action> chosen_;
  // For each random word that a step redefines with `as`: the first such step.
  std::map<std::string, std::size_t> redefined_;
  std::set<std::size_t> skipped_;
  std::set<std::size_t> short_of_nodes_;
  Instant changed_at_;  // by the last step or the last end of a fault
  std::set<std::size_t> deciders_;
  std::set<std::size_t> passed_over_;
  std::set<std::pair<Instant, std::size_t>> timed_;  // armed by time
  std::vector<std::size_t> polled_;                  // armed `when` steps and due steps that wait
  std::vector<std::size_t> awaited_;                 // steps that have begun, and take time
  struct Triggered {
    std::size_t step = 0;
    NodeId sender;
    NodeId receiver;
  };
  std::vector<Triggered> triggered_;  // by a message or disk operation in this event
  std::vector<Rule> rules_;
  // No waiting step or rule needs another look while roles_version() is this.
  std::optional<std::uint64_t> settled_roles_;
  bool gives_up_optional_ = false;  // a calm has just run
  // The values at earlier steps that conditions use.
  struct Past {
    ConditionValue value;
    PerRound<std::uint64_t> then;
  };
  std::vector<Past> pasts_;
};

}  // namespace vesper::sim
