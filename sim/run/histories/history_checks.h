// The checkers of one history. A history is one sequence of committed entries. The first history of
// a run begins with an empty store, and each restore or forced new cluster begins another one.
// Within a history, a node's id names one data directory. Histories (histories.h) owns these.
#pragma once

#include <memory>

#include "sim/check/clients/calls.h"
#include "sim/check/clients/history_checker.h"
#include "sim/check/clients/reads.h"
#include "sim/check/liveness/load_rules.h"
#include "sim/check/node/checker.h"
#include "sim/check/safety/promotions.h"
#include "sim/check/safety/replacements.h"
#include "sim/check/safety/room.h"
#include "sim/check/safety/safety.h"
#include "sim/scenario/scenario.h"

namespace vesper::sim {

class HistoryChecks {
 public:
  struct Setup {
    const Scenario& scenario;
    const WorldConfig& config;
    // The clients are a user's program. Only Raft's invariants are then checked, because the other
    // checkers rely on what simulated clients send.
    bool is_live = false;
    bool needs_model = false;  // of the store, whose memory grows with the length of the run
  };

  // What `setup` refers to must outlive this object.
  explicit HistoryChecks(const Setup& setup);

  Observers observers();
  // Takes the node's state as the first state of the history. TimelineChecker compares its live
  // keys, leases and users with the backup; past revisions and sessions are taken on trust.
  // Requires: the node has just loaded a snapshot, and has applied nothing else.
  void begin_with(Instant at, const node::Node& node);

  // The first invariant broken so far; nullptr if none is.
  const Violation* violation() const {
    for (const Checker* const each : judges_) {
      if (each->violation()) return &*each->violation();
    }
    return nullptr;
  }
  // The verdict on all gets and puts, if the run ends now.
  Linearizability judge_operations() const { return operations_.judged(); }
  Marks marks() const;

  SafetyChecker& safety() { return safety_; }
  const SafetyChecker& safety() const { return safety_; }
  CallChecker& calls() { return calls_; }
  const CallChecker& calls() const { return calls_; }
  LoadRules& under_load() { return under_load_; }

 private:
  const Setup setup_;
  const Scenario& scenario_ = setup_.scenario;
  SafetyChecker safety_;
  CallChecker calls_;
  ReadChecker reads_;
  PromotionChecker promotions_;
  ReplacementChecker replacements_{setup_.config};
  RoomChecker room_;
  const std::unique_ptr<NodeChecker> nodes_ = NodeChecker::make(scenario_.cluster.machines());
  HistoryChecker operations_;
  LoadRules under_load_{setup_.config, scenario_.at_end.recovery, scenario_.at_end.deadlines};
  std::vector<const Checker*> judges_;  // the checkers whose violations fail the run
};

}  // namespace vesper::sim
