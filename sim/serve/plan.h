// Plans the faults of `vesper-sim serve` from the calls of a run without faults (sim/SERVE.md). A
// site stands for one place in the program: calls of one test with equal method, prefix and form.
#pragma once

#include "sim/serve/recipes.h"

namespace vesper::sim {

// Finds a call of one run in another.
struct CallPlace {
  std::uint64_t site = 0;
  std::uint64_t nth = 0;  // at that site, from 0
  Duration at;
};

class CallPlaces {
 public:
  CallPlace next(const Target& call);

 private:
  std::map<std::uint64_t, std::uint64_t> counts_;           // by site
  std::map<std::string, std::vector<kv::LeaseId>> leases_;  // the first few of each test
};

struct PlannedFault {
  CallPlace place;
  std::uint64_t nth_of_method = 0;  // finds the call if its keys differ from run to run
  CallFault fault;
};

// All faults are of one recipe, because different ones can hide each other.
struct PlannedRun {
  std::vector<PlannedFault> faults;
  bool hits_recovery = false;
  std::uint64_t rank = 0;
};

struct FaultPlan {
  std::vector<PlannedRun> runs;  // seed 1 has the first; after the last, they repeat
  std::vector<CallPlace> calls;

  // Requires: there are runs.
  std::size_t run_of(std::uint64_t seed) const { return (seed - 1) % runs.size(); }
};

class Rehearsal {
 public:
  void add(const Target& call);
  FaultPlan plan(Instant end, Recipe::Harm worst);

 private:
  using Site = std::vector<std::size_t>;  // its calls, in the order in which they are tried
  void look_ahead(Instant end);
  std::vector<Site> sites() const;
  bool has_room(const std::vector<std::size_t>& taken, std::size_t call, Recipe::Harm harm) const;
  void add_runs(std::size_t recipe, const std::vector<Site>& all, FaultPlan& plan) const;

  CallPlaces counter_;
  std::vector<SeenCall> calls_;
  std::vector<CallPlace> places_;
};

// The FaultChooser of one seed.
class PlannedChooser {
 public:
  // Requires: the plan has runs, and outlives this.
  PlannedChooser(const FaultPlan& plan, std::uint64_t seed);
  std::optional<FaultChoice> operator()(const Target& call);
  // The call that each planned fault has hit, if any.
  const std::vector<CallAim>& hits() const { return hits_; }

 private:
  bool is_recovery(const CallPlace& place) const;

  const PlannedRun& run_;
  std::map<std::uint64_t, std::vector<Duration>> rehearsed_;  // the times of each site
  std::vector<CallAim> hits_;
  CallPlaces counter_;
  std::optional<std::string> disturbed_test_;
  Duration shift_;                          // of this run against the rehearsal, at its last fault
  std::set<std::uint64_t> recovery_sites_;  // that were hit since
};

// For clients that cannot be rehearsed: the nth call of its kind meets a fault once in n times.
FaultChooser random_chooser(std::uint64_t seed, Recipe::Harm worst);

}  // namespace vesper::sim
