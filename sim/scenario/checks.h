// All checks that are on in every run: the safety invariants, the clients' history and its
// linearizability, progress, and the fault budget. The runner calls this class after each event and
// at the end. Most checkers know only one history. At the first disaster they are dismissed, and
// those of lineages and quorums take over.
#pragma once

#include <array>
#include <optional>

#include "sim/check/calls.h"
#include "sim/check/history_checker.h"
#include "sim/check/load.h"
#include "sim/check/node/checker.h"
#include "sim/check/progress.h"
#include "sim/check/promotions.h"
#include "sim/check/quorums.h"
#include "sim/check/reads.h"
#include "sim/check/revisions.h"
#include "sim/check/room.h"
#include "sim/check/safety.h"
#include "sim/check/violation.h"
#include "sim/scenario/budget.h"
#include "sim/scenario/scenario.h"
#include "sim/world/observers.h"
#include "sim/world/world.h"

namespace vesper::sim {

class Checks final : public WorldObserver {
 public:
  // Requires: the scenario is drawn and outlives this. `is_live`: as in RunOptions.
  explicit Checks(const Scenario& scenario, bool is_live = false);

  Observers observers();
  // Those of them that know only one history.
  Observers of_one_history();
  // Checks progress. Call it after each event. `disturbed`: a step still disturbs messages or
  // disks, so no progress is required.
  void observe(const World& world, bool disturbed);
  // From now on the clients send no new requests.
  void on_clients_end() { is_asked_to_put_ = is_asked_to_get_ = false; }
  // The first invariant broken so far; nullptr if none is.
  const Violation* violation() const {
    if (is_live_) return safety_.violation() ? &*safety_.violation() : nullptr;
    const std::array<const Checker*, 12> checkers = {
        &safety_, &reads_,      &promotions_, &room_,     &progress_, &budget_,
        &calls_,  nodes_.get(), &revisions_,  &lineages_, &quorums_,  &load_};
    for (const Checker* const each : checkers) {
      if (each->violation()) return &*each->violation();
    }
    if (scenario_.at_end.linearizable && history_.violation()) return &*history_.violation();
    return nullptr;
  }
  // True once, in a live run: its observers must hear no more. While a member is gone, no entry is
  // settled, and their memory would grow without end.
  bool gives_up() {
    constexpr std::uint64_t kKeptMost = 500'000;
    return is_live_ && safety_.kept() > kKeptMost && !std::exchange(has_given_up_, true);
  }
  const FaultBudget& budget() const { return budget_; }
  const QuorumChecker& quorums() const { return quorums_; }
  Marks marks() const;
  CallChecker& calls() { return calls_; }
  // Checks that need the whole run.
  std::optional<Violation> at_end(const World& world) const;
  // As of the last observe.
  bool has_majority() const { return has_majority_; }
  bool has_leader() const { return has_leader_; }
  // How long a cluster may take to work again after the last fault.
  Duration progress_bound() const;

  void on_start(Instant, NodeId, std::uint64_t) override { is_majority_known_ = false; }
  void on_crash(Instant, NodeId) override { is_majority_known_ = false; }
  void on_stopped(Instant, NodeId, const Error&) override { is_majority_known_ = false; }
  void on_fault(Instant, const Fault&) override {
    is_majority_known_ = false;
    is_degraded_.reset();
  }
  void on_node_event(Instant, const node::NodeEvent& event) override {
    if (is_of_doubt(event)) is_majority_known_ = false;
  }

 private:
  void observe_one_cluster(const World& world);
  void observe_quorums(const World& world);
  std::optional<Violation> unnoticed_alteration(const World& world) const;

  const Scenario& scenario_;
  const bool is_live_;
  bool has_given_up_ = false;
  const WorldConfig config_ = world_config_of(scenario_);
  const Capacity capacity_{config_};
  LoadChecker load_{config_};
  SafetyChecker safety_;
  CallChecker calls_;
  ReadChecker reads_;
  PromotionChecker promotions_;
  RoomChecker room_;
  const std::unique_ptr<NodeChecker> nodes_ = NodeChecker::make(scenario_.cluster.machines());
  HistoryChecker history_;
  ProgressChecker progress_;
  FaultBudget budget_;
  RevisionChecker revisions_;
  LineageChecker lineages_{scenario_.cluster.machines()};
  QuorumChecker quorums_{scenario_.cluster.machines(), lineages_};
  bool is_majority_known_ = false;
  std::optional<bool> is_degraded_;  // nothing: not known
  bool has_majority_ = false;
  bool has_leader_ = false;
  std::uint64_t members_version_ = 0;
  bool is_asked_to_put_ = false;
  bool is_asked_to_get_ = false;
  Instant undisturbed_since_;
};

}  // namespace vesper::sim
