// Plans the runs of `vesper-sim serve` (sim/SERVE.md) with the planner that property tests use too
// (sim/search/planner.h). The planner proposes pairs of a site in the program and a fault. Runs
// take real time, so one run tries the same fault at several sites. CallPlanner works in the
// process that starts the runs, and PlannedChooser in the process that simulates the cluster of one
// run.
#pragma once

#include <set>

#include "sim/search/planner.h"
#include "sim/serve/call_log.h"

namespace vesper::sim {

struct PlannedFault {
  CallPlace place;
  std::size_t move = 0;
  CallFault fault;
};

// One pair of a site and a fault. If the site is in recovery code, the fault `first` only makes the
// program recover, and the fault `second` hits the first call of the recovery at that site.
struct PlannedStrike {
  std::size_t pair = 0;
  PlannedFault first;
  std::optional<PlannedFault> second;
};
// All strikes of a run have the same move, because different ones can hide each other.
using PlannedRun = std::vector<PlannedStrike>;

// What a run has shown.
struct RunFindings {
  std::vector<CallPlace> calls;  // only of the run without faults
  std::vector<Sighting> sightings;
  std::vector<std::size_t> landed;  // the strikes whose last fault has had an effect
};

class CallPlanner {
 public:
  // From the run without faults.
  explicit CallPlanner(const RunFindings& rehearsal);

  const std::vector<CallPlace>& rehearsed_calls() const { return calls_; }
  // Empty: no fault fits any call. Once all pairs have had their attempts, they begin again.
  PlannedRun next();
  // Passes over the first runs, for a search that does not begin with seed 1.
  void skip(std::uint64_t runs);
  void learn(const PlannedRun& run, const RunFindings& findings);
  Planner::Coverage coverage() const { return planner_.coverage(); }

 private:
  void offer(const Planner::Group& group, std::uint64_t site, PlannedStrike strike);
  PlannedRun pick_run();

  std::vector<CallPlace> calls_;
  Planner planner_{{}};
  std::vector<PlannedStrike> places_;
};

// The FaultChooser of one planned run.
class PlannedChooser {
 public:
  // `rehearsed` are the calls of the run without faults.
  PlannedChooser(const std::vector<CallPlace>& rehearsed, PlannedRun run, AllowedFaults allowed);

  std::optional<FaultChoice> operator()(const Target& call);
  // `effective`: the calls that a fault has hit with an effect.
  RunFindings findings(Instant end, const std::vector<CallAim>& effective);

 private:
  struct Recovery {
    std::size_t strike = 0;
    std::string test;
    std::uint64_t struck_site = 0;
    Duration shift;                 // of this run against the rehearsal, at the strike
    std::set<std::uint64_t> sites;  // that the recovery has reached
    bool has_new_watcher = false;
  };

  bool is_aimed_at(const PlannedFault& planned, const CallPlace& place, const Target& call) const;
  // Whether this is the first call at its site with which the program recovers.
  bool recovers_with(const CallPlace& place, const Target& call);

  const PlannedRun run_;
  const AllowedFaults allowed_;
  std::map<std::uint64_t, std::vector<Duration>> rehearsed_;  // the times of each site
  CallLog log_;
  std::set<std::size_t> begun_;          // strikes
  std::map<std::size_t, CallAim> hits_;  // of their last faults
  std::optional<Recovery> recovery_;     // from the latest strike
};

// For clients that cannot be rehearsed: the nth call of its kind meets a fault once in n times.
FaultChooser random_chooser(std::uint64_t seed, AllowedFaults allowed);

}  // namespace vesper::sim
