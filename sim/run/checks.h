// All checks that are on in every run: the safety invariants, the clients' history and its
// linearizability, and liveness. The runner calls this class after each event and
// at the end. Most checkers know only one history. At the first disaster they are dismissed, and
// those of lineages take over.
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
#include "sim/check/safety/room.h"
#include "sim/check/safety/safety.h"
#include "sim/check/violation.h"
#include "sim/scenario/scenario.h"
#include "sim/world/observers.h"
#include "sim/world/world.h"

namespace vesper::sim {

class Checks {
 public:
  // Requires: the scenario is drawn and outlives this. `is_live`: as in RunOptions.
  explicit Checks(const Scenario& scenario, bool is_live = false);

  Observers observers();
  // Those of them that know only one history.
  Observers of_one_history();
  // Call it after each event.
  void observe(const World& world) { liveness_.observe(world, scenario_.at_end.progress); }
  // The first invariant broken so far; nullptr if none is.
  const Violation* violation() const {
    if (is_live_) return safety_.violation() ? &*safety_.violation() : nullptr;
    const std::array<const Checker*, 9> checkers = {&safety_,    &reads_,    &promotions_,
                                                    &room_,      &calls_,    nodes_.get(),
                                                    &revisions_, &lineages_, &lineage_clients_};
    for (const Checker* const each : checkers) {
      if (each->violation()) return &*each->violation();
    }
    if (scenario_.at_end.linearizable && history_.violation()) return &*history_.violation();
    return liveness_.first_violation();
  }
  // True once, in a live run: its observers must hear no more. While a member is gone, no entry is
  // settled, and their memory would grow without end.
  bool gives_up() {
    constexpr std::uint64_t kKeptMost = 500'000;
    return is_live_ && safety_.kept() > kKeptMost && !std::exchange(has_given_up_, true);
  }
  const Liveness& liveness() const { return liveness_; }
  Marks marks() const;
  CallChecker& calls() { return calls_; }
  // Whether something is amiss whose deadline has not passed yet.
  bool is_recovering(const World& world) const;
  // Checks that need the whole run.
  std::optional<Violation> at_end(const World& world) const;

 private:
  std::optional<Violation> unnoticed_alteration(const World& world) const;

  const Scenario& scenario_;
  const bool is_live_;
  bool has_given_up_ = false;
  const WorldConfig config_ = world_config_of(scenario_);
  SafetyChecker safety_;
  CallChecker calls_;
  ReadChecker reads_;
  PromotionChecker promotions_;
  RoomChecker room_;
  const std::unique_ptr<NodeChecker> nodes_ = NodeChecker::make(scenario_.cluster.machines());
  HistoryChecker history_;
  RevisionChecker revisions_;
  LineageChecker lineages_{scenario_.cluster.machines()};
  LineageClients lineage_clients_;
  Liveness liveness_{config_, lineages_, scenario_.at_end.recovery};
};

}  // namespace vesper::sim
