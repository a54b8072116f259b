// The invariants of a run. Checks has the part that every kind of run needs. FullChecks adds the
// clients' history and its linearizability, the nodes' invariants, and liveness; live_run.cc has
// the other kind. Most checkers know only one history. At the first disaster they are dismissed,
// and those of lineages take over.
#pragma once

#include <array>
#include <optional>

#include "sim/check/clients/calls.h"
#include "sim/check/clients/history_checker.h"
#include "sim/check/clients/lineage_clients.h"
#include "sim/check/clients/reads.h"
#include "sim/check/clients/revisions.h"
#include "sim/check/liveness/liveness.h"
#include "sim/check/node/checker.h"
#include "sim/check/safety/promotions.h"
#include "sim/check/safety/replacements.h"
#include "sim/check/safety/room.h"
#include "sim/check/safety/safety.h"
#include "sim/check/violation.h"
#include "sim/scenario/scenario.h"
#include "sim/world/observers.h"
#include "sim/world/world.h"

namespace vesper::sim {

class Checks {
 public:
  // Requires: the scenario is drawn and outlives this.
  explicit Checks(const Scenario& scenario);
  virtual ~Checks() = default;

  virtual Observers observers() = 0;
  // Those of them that know only one history.
  virtual Observers of_one_history() { return {&safety_, &calls_}; }
  // Call it after each event. Returns the first invariant broken so far; nullptr if none is.
  virtual const Violation* check(World& world) = 0;
  virtual Marks marks() const { return {}; }
  CallChecker& calls() { return calls_; }

 protected:
  const Scenario& scenario_;
  SafetyChecker safety_;
  CallChecker calls_;
};

class FullChecks final : public Checks {
 public:
  explicit FullChecks(const Scenario& scenario);

  Observers observers() override;
  Observers of_one_history() override;
  const Violation* check(World& world) override {
    liveness_.observe(world, scenario_.at_end.progress);
    const std::array<const Checker*, 10> checkers = {
        &safety_,    &reads_,    &promotions_,      &room_,        &calls_, nodes_.get(),
        &revisions_, &lineages_, &lineage_clients_, &replacements_};
    for (const Checker* const each : checkers) {
      if (each->violation()) return &*each->violation();
    }
    if (scenario_.at_end.linearizable && history_.violation()) return &*history_.violation();
    if (scenario_.at_end.recovery && world.now() >= next_lease_check_ && !late_lease_) {
      next_lease_check_ = world.now() + Duration::milliseconds(250);
      late_lease_ = late_lease(world);
    }
    return late_lease_ ? &*late_lease_ : liveness_.first_violation();
  }
  const Liveness& liveness() const { return liveness_; }
  Marks marks() const override;
  // Whether something is amiss whose deadline has not passed yet.
  bool is_recovering(const World& world) const;
  void on_load_ended(Instant at) { unswamped_at_ = std::min(unswamped_at_, at); }
  // Whether a lease that nobody has renewed since `since` is yet to end or to be found late.
  bool awaits_lease(const World& world, Instant since) const;
  // Checks that need the whole run.
  std::optional<Violation> at_end(const World& world) const;

 private:
  std::optional<Violation> unnoticed_alteration(const World& world) const;
  std::optional<Violation> late_lease(const World& world) const;
  Instant leases_due_since() const;
  bool has_time_for_leases(const World& world, Instant since) const;

  const WorldConfig config_ = world_config_of(scenario_);
  ReadChecker reads_;
  PromotionChecker promotions_;
  ReplacementChecker replacements_{config_};
  RoomChecker room_;
  const std::unique_ptr<NodeChecker> nodes_ = NodeChecker::make(scenario_.cluster.machines());
  HistoryChecker history_;
  RevisionChecker revisions_;
  LineageChecker lineages_{scenario_.cluster.machines()};
  LineageClients lineage_clients_;
  Liveness liveness_{config_, lineages_, scenario_.at_end.recovery, scenario_.at_end.deadlines};
  Instant unswamped_at_;  // leases are due from then on: from the start, or once the load has ended
  Instant next_lease_check_;
  std::optional<Violation> late_lease_;
};

}  // namespace vesper::sim
