// Decides when a cluster must make progress (sim/CHECKERS.md describes the model). After each
// change of the world, Liveness finds the healthy quorums, and tells the other checkers of this
// folder which deadlines apply. Liveness checks one invariant itself:
//   explained-stop  a node stops itself only for a fault, or because it was removed
#pragma once

#include <tuple>

#include "sim/check/liveness/blame.h"
#include "sim/check/liveness/deadlines.h"
#include "sim/check/liveness/load_rules.h"
#include "sim/check/liveness/progress.h"
#include "sim/check/liveness/rate.h"
#include "sim/check/liveness/timeline_groups.h"

namespace vesper::sim {

class Liveness final : public Checker {
 public:
  // `demands_recovery`: see FinalSpec::recovery. `config` and `timelines` must outlive this object.
  Liveness(const WorldConfig& config, const TimelineChecker& timelines, bool demands_recovery,
           Deadlines deadlines = {});

  Observers observers(bool may_have_disaster);
  // Call this after each event. If `owes_progress` is false, the cluster need not make progress.
  // Only two things are then checked: why nodes stop, and how long each request waits for an
  // answer. `under_load` belongs to the only history that runs; nullptr if there is none.
  void observe(const World& world, bool owes_progress, LoadRules* under_load = nullptr);
  // The first violation among the checkers of liveness, or nullptr.
  const Violation* first_violation() const;
  Marks marks() const;

  const FaultLedger& faults() const { return faults_; }
  const RateChecker& rate() const { return rate_; }
  // The groups of nodes in which quorums are counted, as of the last observe().
  const std::vector<Group>& groups() const { return groups_; }
  // The start of the current calm period. In a calm period a quorum is healthy, no fault begins or
  // ends, and no partial fault (reach.h) is active.
  Instant calm_since() const { return calm_since_; }
  // The start of the calm period's part in which no link has lost or replayed a message.
  Instant clear_since() const { return std::max(calm_since_, clear_since_); }
  // How long a healthy quorum may take to elect a leader.
  Duration election_deadline() const;
  // How long a healthy quorum may take to serve again after a fault at `fault_at`.
  Duration deadline(Instant fault_at) const;

  void on_stopped(Instant /*at*/, NodeId node, const Error& /*reason*/) override {
    stopped_.push_back(node);
  }
  void on_node_event(Instant at, const node::NodeEvent& event) override;

 private:
  void survey(const World& world);
  void judge_stops(const World& world);
  void admit(const World& world, const Group& group, RateChecker::Terms& terms);
  void count_time(Instant now);

  const WorldConfig& config_;
  const bool demands_recovery_;
  const Deadlines deadlines_;
  const Capacity capacity_{config_};
  const bool times_progress_ = deadlines_.has(Deadline::kProgress);
  const bool checks_rate_ = times_progress_ || deadlines_.has(Deadline::kServiceRate);
  FaultLedger faults_{config_.all_nodes()};
  TimelineGroups timeline_groups_;
  ProgressChecker progress_{config_.all_nodes(), {.elect = election_deadline()}};
  RateChecker rate_{config_};
  LoadRules* under_load_ = nullptr;

  std::vector<NodeId> stopped_;  // nodes that have stopped since the last survey()
  std::uint64_t changes_of_nodes_ = 0;
  std::tuple<std::uint64_t, bool, bool>
      surveyed_;  // at the last survey(): the count of changes, is_intercepting(), held() > 0
  std::uint64_t surveyed_faults_ = 0;
  Instant next_survey_;
  std::uint64_t delayed_frames_ = 0;  // the world's count of delayed frames at the last observe()
  bool owes_progress_ = true;
  std::vector<Group> groups_;
  Situation situation_;
  bool is_calm_ = false;
  bool has_data_ = true;  // a quorum of nodes still has all data that it acknowledged
  Instant calm_since_;
  Instant clear_since_;
  Duration aftermath_;  // how long after-effects would last if faults ended at the last survey()
  Instant settled_at_;  // when the after-effects of all faults so far are over
  Instant counted_to_;
  Marks marks_;
};

}  // namespace vesper::sim
